// Package waiting has the rules for one customer in the waiting room: whether there is time to pay, and when the page polls
// again. The pages, the capacity feed and the simulator share them.
//
// It is pure: it uses no clock, goroutine, file, socket or random number.
package waiting

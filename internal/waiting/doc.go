// Package waiting has the rules of the waiting line: which lane gets the next turn, how fast each lane moves, whether a
// customer may join and stay, and when the page polls again. The leader, the pages, the capacity feed and the simulator
// share them.
//
// It is pure: it uses no clock, goroutine, file, socket or random number.
package waiting

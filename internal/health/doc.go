// Package health has the table of conditions: all that needs an operator's attention, apart from the verdict on payments.
//
//	a part ──> Condition ──> status ──> netbank status, the console, netbank_condition
//	               └───────> a node's warnings ──> the leader ──> the status of every node
//
// A condition is known by the key of its phrase, which says what is wrong and what to do. So it travels between nodes, and
// through the callbacks of the operator port, as a phrase. To add one, write its phrase, add a row to table.go, and return it
// from its part.
//
// The package is pure: it uses no clock, goroutine, file or socket.
package health

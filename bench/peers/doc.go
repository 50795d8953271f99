// Command peers compares netbank's gate with other projects' limiters. It uses the simulation of package bench/sim, in
// virtual time: the same customers, the same core, the same changes of conditions, and the same clairvoyant as the
// reference.
//
//	go run .                    every scenario with one seed, in up to an hour on two cores; prints the tables
//	go run . --seeds 10         with ten seeds
//	go run . --tune             finds the best of each limiter's settings on tuning seeds, and writes tuned.json
//	go run . live --limiter L   runs a proxy with one limiter in front of a real bank, for netbank-lab bench overload --front
//	go test -bench . .          measures accept and release under contention
//
// The command is a separate module, so that the other limiters never become dependencies of the product.
//
// # Arrangements
//
// A limiter is used in up to three ways:
//
//   - bare: it is asked once per call, and if it refuses, so does the bank.
//   - own queue: calls wait in the limiter's queue, if it has one.
//   - behind our queue: our gate keeps its classes, deadlines and feasibility test, and only takes the number of seats
//     from the limiter. This requires a limiter that reveals its number of seats.
//
// With every limiter, a seat is released when the core answers, not when the caller loses patience. Most limiters do
// better this way than in their common use.
//
// # Virtual time
//
// The limiters read the clock of package time. So they run in a bubble of testing/synctest, whose clock advances only
// when all goroutines in it are blocked, and the simulation sleeps from event to event. A bubble needs a *testing.T, so
// the command runs as a test. Sentinel keeps its state in package variables and accepts another clock, so its runs
// follow one another.
//
// Limiters that ask for the processor's load are told zero, because the machines in front of an overloaded core are
// idle.
//
// # In front of a real bank
//
// live is a reverse proxy with one limiter, as an operator would put it in front of a bank without admission control.
// It asks the limiter for a seat for each confirmation, because confirmations reach the core, and releases it when the
// bank has answered.
package main

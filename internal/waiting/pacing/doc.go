// Package pacing decides when new customers have to wait in line, how many are called from it, and how long the others
// will wait. It does not know who waits. Package waiting has the map of the whole waiting room.
//
// A flow is one customer's way from coming in to the confirmation. Work is measured in debits: 1 is what a debit costs the
// core. A Room is closed while new customers have to wait; the manual then calls the line active.
//
// The gate (package gate) hands out seats, one for each request that may be in the core, and searches for their best number.
// Flows, also called the redirect channel, share the seats with express debits, which partners make without a sign-in, and with
// the resolver, which asks the core about payments in doubt.
//
//	in line ──Called──> notices ──Knocked, Came──> signs in, types ──Confirmed──> gate's queue ──> core
//	                       │ no-show                  ▲      │ leaves
//	                       ▼               Entered ───┘      ▼
//	                                    (without a turn)
//
// # How many are called
//
// People take many seconds from their turn to the confirmation, and nobody can predict the core that far ahead. So the room
// controls how many are inside, from the call to the gate's queue, counting those who will confirm. Each tick, Room.Pass does this:
//
//  1. It measures the core's capacity, how long customers take, and how many of them confirm.
//  2. Room.plan, which has the formula, turns that into a rate: more than the core can carry while too few are inside, and
//     less while too many are. Password checks, the identity provider and text messages each cap that rate.
//  3. The rate fills a token bucket. One token is one customer who comes in.
//  4. An open room closes if the core is overloaded (see Room.plan), or a step is: then more come in than the bucket has
//     tokens for. A closed room opens after a second without an overload, in which the tokens sufficed for all who wait.
//
// Due is the number of tokens, raised to make up for no-shows. The leader calls that many, and Called takes the tokens.
//
// # Where things are
//
//	room.go         Room, its events, the token bucket, closing and opening
//	plan.go         the rate at which customers come in
//	capacity.go     the estimate of the core's capacity
//	survival.go     how long customers take to notice their turn and to confirm, and how many do
//	steps.go        the limits of password checks and text messages
//	provider*.go    the limit of the identity provider
//	passkeys.go     who may come in without a turn while the line waits for a step
//	deferrable.go   who may come in without a turn because the payment can be booked later
//	backlog.go      the part of the core that is left to accepted payments, and how long they wait
//	pace_meter.go   how fast the line is expected to move
//	abandonment.go  how many leave the line before their turn
//	forecast.go     the range of time that a customer is shown
//
// Each constant stands in the file of its rule, and was tuned in the simulator (bench/sim) unless it says otherwise. A time
// without a type is in seconds, and so many seconds' worth is what a rate brings in that time. After a change, run
// `make scorecard`, and read the difference.
//
// The package is pure: it uses no clock, goroutine, file, socket or random number. It imports no other package of netbank.
package pacing

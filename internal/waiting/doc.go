// Package waiting has the rules of the waiting line: which lane gets the next turn, how fast each lane moves, whether a
// customer may join and stay, and when the page polls again. The leader, the pages, the capacity feed and the simulator
// share them. It is pure: it uses no clock, goroutine, file, socket or random number.
//
// # The whole waiting room
//
// While the bank has room, the line is open, and every node lets customers in by itself. When more come than the core or the
// sign-in can take, the leader closes the line, which the manual calls active. Then a newcomer takes a place, which is a time,
// in a lane. A fair line has two lanes for each partner, one of them for customers of the better tiers; any other line is a
// single lane. A customer is called once the lane's watermark has passed the place.
//
//	page ──Arrive──> journal: a place     page ──polls──> presence: who is still there?
//	                                                           │
//	gate's load ──> pacing: how many? ──> Scheduler: whose? ──> leader ──MoveLine──> journal: a new watermark
//	                   ▲                                                                │
//	                   └──── comes in, confirms <── journal <──Enter── page <──called───┘
//
// These parts are here:
//
//	pacing/                  when the line closes and opens, how many are called, and the expected wait; begin with plan.go
//	presence/                who is still in line, so that those who have left take no turns
//	scheduler.go             which partners and lanes get the turns
//	lanes.go, max_min.go     each lane's share and expected wait
//	time_to_pay.go           whether a customer may join and stay
//	book_later.go            whether a payment can be booked in time from the backlog of accepted payments
//	throttle.go              how many payments of that backlog are tried at a sick core
//	poll.go                  when a waiting page polls again
//
// The others stay beside the private state that they need:
//
//	cluster/line_controller.go           the leader tells the room what has happened, and moves and publishes the line
//	cluster/line_lanes.go                it calls the lanes, and forecasts their waits
//	cluster/line_presence.go             nodes report polls, and the leader collects the reports
//	cluster/line_steps.go                the nodes' load of password checks, text messages and the identity provider
//	cluster/leader_backlog_forecast.go   what the room is told of the backlog, and which partners are late
//	cluster/line_profile.go              what the room has learned, stored for the next leader
//	cluster/line_waiting_room.go         Line, which is what every node knows; line_encoding.go sends it there
//	cluster/journal/waiting_*.go         places and watermarks, and the commands Arrive, Enter and MoveLine
//	cluster/gate/load.go                 the core's load
//	frontend/customer/waiting_room*.go   the admitted customer's cookie, taking a place and a turn, and the waiting page
//	bench/sim/line*.go                   the same room and scheduler in the simulator
//
// A customer who has confirmed no longer waits here, but in the gate's queue (cluster/gate/queue.go).
// docs/waiting-room.md describes the room for operators, and docs/internals/admission.md gives the reasons for its rules.
package waiting

// Package sim runs the gate in virtual time. It uses the real code of cluster/gate in front of a model of a core, with
// customers who think, lose patience and try again. An hour of a bank's day takes seconds, and the same seed gives the
// same run, event for event.
//
//	customers ──> node ──delay──> Admission ──delay──> node ──> core (congestion.Station)
//	   ▲  think, try again            ▲                           │
//	   └──────────────────────────────┴─────────── answer ────────┘
//
// The package starts no goroutine and reads no clock.
//
// # Customers
//
// There are three kinds of customers. A customer who pays by a flow signs in, sees the payment (view), thinks for 11 s
// on average, and confirms in nine cases of ten. An express debit and an inquiry are one call each. Each call asks the
// core for a lognormal amount of work, whose mean depends on the Operation. Arrivals, thinking times and demands are
// drawn from the seed and the customer's number, so all policies meet the same customers.
//
// A customer who gets no answer gives up after some time, but the core goes on with the call. After a refusal the
// customer may try again, according to Habits. If a confirmation or an express debit is sent again, it joins the first
// try while that is under way, or finds its answer, as at a real bank's node. Calls that only read are sent to the core
// anew. Each customer ends in one Outcome.
//
// # Value
//
// An answer in time has a value: 2 for a sign-in, 10 for a confirmation, 8 for an express debit and 1 for an inquiry. A
// view and all late answers are worth nothing. In time means within 3, 2, 5 and 1 seconds (2 for a view) of the start
// of the try that was answered. A sign-in's time begins when the customer is called from the line or, without a line,
// on arrival.
//
// A policy with a line puts the real pacing.Room in front of its gate. Orders live longer than runs, so nobody loses
// patience in the line, and the clairvoyant may keep a flow waiting there for any time.
//
// In a rush, payments may have a bookBy. They are then accepted and booked from a backlog (backlog.go), under one leader.
//
// The value of the whole run, including its first seconds, is compared with the most that a clairvoyant could have had:
// see the method clairvoyant.
//
// # Seeds
//
// Seeds up to SeedsApart are for tuning constants. Higher ones are for tables in documents; nothing is tuned on them.
package sim

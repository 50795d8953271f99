// Package load is a load generator whose customers, like real ones, do not wait for each other.
//
// There are two ways to load a server, and they answer different questions. Confusing them often hides stalls.
//
//   - Closed measures how much a server can do: every connection sends its next request when the last is answered. A
//     server that stalls simply gets fewer requests, so the latencies of a closed run say little about customers. Busy
//     does the same with whole flows.
//
//   - Open measures what customers experience at a given rate: requests come by a Schedule that is drawn from a seed,
//     however the server is doing. Latency counts from the intended start of a request (Gil Tene, "How NOT to Measure
//     Latency"; wrk2), so it includes the wait behind a stall. Crowd does the same with flows: customers who make several
//     requests and think between them.
//
// An open run of requests:
//
//	schedule ──> pacer ──> backlog ──> connections ──> server
//	(seed)        │          │             │
//	             lag      dropped       latency, from the intended start
//
// An open run of flows. Each flow has its own goroutine and holds a connection only during a request:
//
//	schedule ──> pacer ──> flow: step, think, step, think, step ──> verdict
//	(seed)        │         │     │ ↑    │                             │
//	             lag     dropped  ↓ │   lag                         latency of the flow
//	                              lines ──> server
//	                              latency of the step, from the end of the thinking
//
// The generator also measures itself: how late its pacer and its timers were (Result.Lag), and how many requests or
// flows it dropped because it had no room for them (Result.Dropped). If the share of dropped ones exceeds DroppedMax,
// the run is void (Result.Void).
//
// Several processes can act as one generator. Each draws the same Schedule and takes its Share, and their Results are
// sent as JSON and merged. Together they offer exactly the requests that one process would. Bursts are part of the
// Curve, and are also drawn in advance.
//
// Requests use kept-alive connections, one request at a time on each. The package has its own HTTP client, which
// supports only as much of HTTP/1.1 as the measured servers use, so that thousands of connections need little memory.
// In Lines, an idle connection needs less than 2 KiB, and one with a waiting request less than 6 KiB; with TLS, 8 and
// 13 KiB. The client is strict: an answer that it does not understand is a failure.
//
// Random numbers never come from the clock or from an unseeded source. The same seed and curve give exactly the same
// requests at the same offsets, and the same random numbers for each visit.
package load

// Package generator runs jobs of package people in one process or in several.
//
// One process is enough until it becomes the bottleneck: then its garbage collection and its single pacer distort the
// latencies that it reports. Several processes divide the arrivals of each job by their numbers (load.Schedule.Share),
// so that together they make exactly the requests that one process would make. Their results are merged
// (people.Outcome.Merge).
//
//	Processes ──order: jobs, share k of n──> Serve      one line of JSON each way, over the child's standard input and output
//	          <──ready───────────────────────           connections open, customers signed in
//	          ──start at a common moment────>
//	          ──end─────────────────────────>           to end the load early; otherwise after the outcomes
//	          <──outcomes────────────────────
package generator

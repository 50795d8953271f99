// Package expansion decides when a bank adds workers automatically, and when it removes them again.
//
// It responds to pressure on the front end: passwords that wait to be checked, busy processors, and connections. It
// never responds to a slow core. A slow core makes everything wait at the gate, and more workers would only add to the
// waiting calls. So the core is checked first. While the core is the bottleneck, no workers are added, however busy the
// nodes are, and operators are told that more workers would not help. The exception is a line in which only password checks
// keep customers whose payments can be booked later. They do not wait for the core, so workers help even while it is away.
//
//	nodes ── Reading ──> Meter ── Pressure, smoothed, a few bytes ──┐
//	gate ── Core ───────────────────────────────────────────────────┼──> Expansion.Look ──> Finding: what limits, and perhaps a Move
//	journal ── the target in force; provider ── what runs ──────────┘                                  │
//	                                                        committed as a target, with its reason <───┘
//
// # Rules
//
//   - Workers are added when the mean of the nodes has been above Out for OutAfter. One is removed when every part of
//     the front end has been below In for InAfter. In is at most half of Out, so that removing one of two workers does
//     not bring it straight back.
//   - After any change of the target, whoever made it, nothing changes for OutPause or InPause. A new leader also starts
//     with this pause, because it does not know what its predecessor observed.
//   - At most Step workers are added at a time, and one is removed at a time. No workers are added until those
//     requested last are serving, or ten minutes have passed. A worker that is drained, or fails after it has served, delays nothing.
//     Steps are needed because a queue of sign-ins hides how large the overload is.
//   - The number stays between Min and Max, and never goes below an operator's target without an end.
//   - While an operator's target with an end is in force, or a target waits for a second operator, nothing changes. When the
//     former ends in the middle of a load peak, the workers that are still needed are kept, unless targets need a second
//     operator. So are those of a plan or a campaign.
//   - Only its own targets are taken back. They end by themselves after Lease, and are renewed while they are needed. So
//     if automatic expansion is turned off or fails, it leaves nothing behind for ever.
//   - If targets need a second operator, its target for more workers is a proposal that one operator must approve
//     (docs/internals/decisions.md#0012-the-autoscaler-uses-the-operators-command).
//
// The package has no goroutines, clocks or files: Expansion is a state machine that processes samples. The files
// testdata/*.txt explain it by examples.
package expansion

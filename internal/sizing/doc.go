// Package sizing fits a gate to its core. It measures the core's unloaded latency. From that and the capacity that operators
// have stated, it derives the gate's ceilings and the limit that the gate should expect. The leader and the simulator share it.
//
// It is pure: it uses no clock, goroutine, file, socket or random number.
package sizing

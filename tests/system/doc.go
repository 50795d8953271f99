// Package system holds tests of the whole: banks and clusters that are reached through their real listeners, and then
// audited. It has no code of its own.
//
// Files without a build tag test business rules in process and in virtual time (inProcess, on internal/banktest). Those with
// the tag system run the real programs, to kill, starve and attack them. Both use the same rig. So `go test -tags system -run NAME`
// also runs a test of the first kind with the real programs.
//
//	a simulation, or processes  ──> rig: core and bank, seeded through the operator's port
//	                                 │
//	     load: shoppers, a third of whom click twice ──> kill, fault, attack ──> await the resolver ──> audit
//
// Every random choice comes from a seed, which a test prints. The normal run is short; NETBANK_KILLS and
// NETBANK_CORE_KILLS set how often bank and core are killed, and NETBANK_SEED repeats a run's choices. Times depend on
// the machine, so a seed repeats the choices, not the interleaving. Tests that mostly wait are marked as parallel, and run
// after the others.
//
// The tests in host_*_test.go put tests/testhost, which shares no code with netbank, in place of the simulated core.
// NETBANK_PAYMENTS=10000 makes their load a full one.
//
// The wrong clock is the bank's own, shifted by a flag that only netbank-lab has. The full disk needs a mount, so the
// superuser; without it that test says so and is skipped.
package system

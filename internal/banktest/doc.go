// Package banktest runs a whole bank inside a test, in virtual time: the product's own agent and commands, the simulated core
// and a scripted message gateway. Connections are in memory; files are real.
//
//	banktest.Run(t, func(b *banktest.Bank) {
//		mandate := b.Link(b.Customer(0), "key-1")
//		backup := b.Backup()
//		time.Sleep(time.Minute) // virtual
//		b.Restore(backup)
//		b.Operate(0, []string{"mandates", "show", mandate}, "in-force")
//	})
//
// A Bank has the settings that `netbank init` installs: an archive in Dev.Archive, and seats that follow from the capacity. A test
// that must do without one says why, and changes Dev, calls SetSeats, or gives a flag such as --archive=.
//
// To set a bank up in another way, such as with UseProvider, call Simulate, Prepare and Open. A Bank runs on any Machine, so
// tests/system takes the same steps with processes. It also has clusters, loads and the audit, for both kinds of machine.
//
// The rules of testing/synctest apply: no t.Run, t.Parallel, socket or process. Time stands still while any goroutine computes
// or waits for a mutex, so hashes and disks take no time, and a mutex that is held while time must pass hangs the test.
package banktest

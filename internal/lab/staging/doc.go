// Package staging has the commands that test an installed bank from outside: pay, rehearse and drive. The last two enrol test
// customers, run a load, audit it, and remove the customers again. It never starts a bank.
package staging

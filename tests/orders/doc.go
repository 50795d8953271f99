// Package orders searches for ordinary acts that break a security rule when they come in an unlucky order. It has only tests.
//
// A seed gives a sequence of acts for one customer and one partner. The acts use the real commands, pages and partner API of a
// bank in virtual time, and tell an oracle what the bank has acknowledged. The oracle knows what must not succeed, and only four
// things that must: an approved value applies, a code is sent and can be entered, an accepted payment is booked unless something
// stops it, and the customer pays in the end, after the steps that netbank prints. Many sequences share a bank, and take one act
// each in every round.
//
// To add an act, add a row to the table in acts_test.go. CONTRIBUTING.md says how to run and replay sequences.
package orders

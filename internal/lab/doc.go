// Package lab runs a whole demo bank on one machine. It has what the bank does not: a certificate authority, demo
// customers, a phone that shows their one-time codes, a shop that is a real partner, and a supervisor for the processes.
// The product does not link it.
package lab

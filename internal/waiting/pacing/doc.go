// Package pacing decides when new customers have to wait in line, how many are called from it, and how long the others
// will wait.
package pacing

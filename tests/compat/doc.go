// Package compat tests backward compatibility: that the code still offers the interface of the previous release, apart from
// the breaks that it lists, and still opens the data that every release wrote.
//
// Each release has a folder in testdata, written by that release's own code. The tests need no git history. Never
// change such a folder to make a test pass. testdata/README.md says how to add the next one.
package compat

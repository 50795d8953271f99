// Package smoke holds the one test of the real programs that `make test` runs. It needs Go alone, and has no code of its own.
package smoke

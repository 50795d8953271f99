// Package host reads what the machine or container gives this process (processors, memory, open files), and tunes Go's runtime to it.
package host

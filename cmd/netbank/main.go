// Netbank is a bank's net-banking front end: the login and confirmation pages to which shops send paying customers.
package main

import (
	"os"

	"netbank/internal/commands"
)

// program is the grammar, under the name by which the compatibility guard reads it.
//
//lint:ignore U1000 the guard adds the file that uses it
type program = commands.Program

func main() { os.Exit(commands.Main(os.Args[1:])) }

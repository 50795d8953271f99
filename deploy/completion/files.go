// Package completion embeds the scripts for shell completion. They know no command or flag: each runs the program with
// the line so far in COMP_LINE, and offers file names if that prints nothing.
package completion

import (
	"bytes"
	"embed"
	"fmt"
)

//go:embed netbank.bash netbank.zsh netbank.fish
var scripts embed.FS

// Script returns the script of a shell (bash, zsh or fish) for a program.
func Script(shell, program string) ([]byte, error) {
	script, err := scripts.ReadFile("netbank." + shell)
	if err != nil {
		return nil, fmt.Errorf("completion: %w", err)
	}
	return bytes.ReplaceAll(script, []byte("netbank"), []byte(program)), nil
}

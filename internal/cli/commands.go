package cli

import (
	"os"
	"path/filepath"
	"strings"
)

// Program returns how netbank or netbank-lab is written in a suggested command. The two are installed side by side, so
// it is called as this program was: by its name, or with a directory.
func Program(name string) string {
	return Quoted(os.Args[0][:strings.LastIndex(os.Args[0], "/")+1] + name)
}

// Relative returns a path as short as a command in the working directory can take it.
func Relative(path string) string {
	if here, err := os.Getwd(); err == nil {
		if short, err := filepath.Rel(here, path); err == nil && filepath.IsLocal(short) && short[0] != '-' {
			return short
		}
	}
	return path
}

package commands

import (
	"io"
	"os"

	"netbank/internal/exit"
	"netbank/session/breached"
)

type breachedCommand struct {
	Build breachedBuild `cmd:"" help:"Create the file for 'netbank serve --breached-file' from a list of leaked passwords."`
}

type breachedBuild struct {
	List  string `arg:"" help:"List to read; - is standard input. Each line has one SHA-1 hash of 40 hexadecimal digits, in ascending order; a colon and anything after it are ignored." type:"existingfile"`
	Out   string `arg:"" help:"File to write." type:"path"`
	Plain bool   `help:"The list has plain passwords, in any order, instead of hashes."`
}

// Help is what `netbank breached build --help` says first.
func (*breachedBuild) Help() string {
	return `Examples:
  netbank breached build pwned-passwords-sha1-ordered-by-hash.txt /var/lib/netbank-breached
  cat passwords.txt | netbank breached build --plain - /var/lib/netbank-breached

Customers cannot choose a password from this list. Start every node with --breached-file FILE.`
}

// Run writes the file.
func (b *breachedBuild) Run(t *terminal) error {
	var list io.Reader = t.in
	if b.List != "-" {
		opened, err := os.Open(b.List)
		if err != nil {
			return &exit.Error{Code: exit.CodeUsage, Err: err}
		}
		defer opened.Close()
		list = opened
	}
	count, err := breached.Build(b.Out, list, b.Plain)
	if err != nil {
		return err
	}
	t.say("wrote %d passwords to %s", count, b.Out)
	return nil
}

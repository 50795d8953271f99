package commands

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"netbank/internal/cli"
	"netbank/internal/exit"
)

// terminal has the input and output of a command.
type terminal struct {
	in       io.Reader
	out, err io.Writer
	person   bool // somebody can be asked
	live     bool // standard error is a terminal, where a line can be changed
	dial     Dial
}

// openTerminal reads from in, and writes to standard output and standard error.
func openTerminal(in *os.File) *terminal {
	// Not every character device is a terminal: /dev/null is one.
	return &terminal{in: in, out: os.Stdout, err: os.Stderr, person: term.IsTerminal(int(in.Fd())), live: term.IsTerminal(int(os.Stderr.Fd()))}
}

// open opens a file that the operator has named; - is standard input.
func (t *terminal) open(name string) (io.ReadCloser, error) {
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return nil, usage("%w", err)
		}
		return file, nil
	}
	if file, ok := t.in.(*os.File); ok { // a regular one is not copied
		return file, nil
	}
	return io.NopCloser(t.in), nil
}

// print writes the JSON as the node sent it, or lines for people.
func (t *terminal) print(asJSON bool, text []byte, lines func()) error {
	if asJSON {
		_, err := t.out.Write(text)
		return err
	}
	lines()
	return nil
}

func (t *terminal) say(format string, args ...any) { fmt.Fprintf(t.out, format+"\n", args...) }

// agree asks for confirmation. Questions go to standard error, so that --json output stays clean.
func (t *terminal) agree(question string) error {
	if !t.person {
		return usage("cannot ask for confirmation, because standard input is not a terminal; add --yes to do it, or --dry-run to see what would happen")
	}
	fmt.Fprintf(t.err, "%s [y/N] ", question)
	line, err := bufio.NewReader(io.LimitReader(t.in, 64)).ReadString('\n')
	if answer := strings.ToLower(strings.TrimSpace(line)); (err == nil || err == io.EOF) && (answer == "y" || answer == "yes") {
		return nil
	}
	return &exit.Error{Code: cli.ExitFailure, Err: fmt.Errorf("not confirmed; nothing was changed")}
}

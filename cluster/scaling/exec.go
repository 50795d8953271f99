package scaling

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unicode"

	"netbank/cluster/phrase"
)

// Bounds of the exec provider.
const (
	// ExecOutputMax is the greatest size of a command's output.
	ExecOutputMax = 64 << 10
	// ExecWordsMax is the greatest number of words in a command.
	ExecWordsMax = 64
	// execPatience is how long after a command was killed its output may stay open.
	execPatience = time.Second
)

// Exec runs workers with an operator's command. This suits standby machines that have already joined, the command line
// tools of a cloud, and anything else.
//
// The command is a list of words, not a shell command. In each word, {verb} is replaced by scale or status, {workers}
// by the wanted number (0 for status), and {fence} by the target's fence. The command must exit with 0. For status, it
// must print one JSON object: {"wanted": 5, "running": 4}, without running if it does not know that.
type Exec struct {
	Words []string
}

var _ Provider = (*Exec)(nil)

// ParseExec splits a command at white space. There is no quoting; a path that contains blanks needs a script.
func ParseExec(line string) (*Exec, error) {
	words := strings.Fields(line)
	switch {
	case len(words) == 0:
		return nil, errors.New("scaling: the command is empty; write the program and its arguments, such as /usr/local/bin/standby {verb} {workers} {fence}")
	case len(words) > ExecWordsMax:
		return nil, fmt.Errorf("scaling: the command has %d words; at most %d are allowed. Call a script instead", len(words), ExecWordsMax)
	case strings.ContainsAny(line, "'\"\\`|&;<>$"):
		return nil, errors.New("scaling: the command has a character that only a shell understands, but it is run without a shell; put it into a script")
	case !slices.ContainsFunc(words, func(w string) bool { return strings.Contains(w, "{verb}") }):
		return nil, errors.New("scaling: the command does not contain {verb}, which becomes scale or status; add it")
	case !slices.ContainsFunc(words, func(w string) bool { return strings.Contains(w, "{workers}") }):
		return nil, errors.New("scaling: the command does not contain {workers}, which becomes the number of workers; add it")
	}
	return &Exec{Words: words}, nil
}

// Name implements Provider.
func (*Exec) Name() string { return "exec" }

// Scale implements Provider.
func (e *Exec) Scale(ctx context.Context, o Order) error {
	if err := o.check(); err != nil {
		return err
	}
	_, err := e.run(ctx, "scale", o)
	return err
}

// Status implements Provider.
func (e *Exec) Status(ctx context.Context) (Standing, error) {
	out, err := e.run(ctx, "status", Order{})
	if err != nil {
		return Standing{}, err
	}
	return parseStatus(out)
}

// parseStatus parses the output of the command's status.
func parseStatus(out []byte) (Standing, error) {
	var said struct {
		Wanted  *int `json:"wanted"`
		Running *int `json:"running"`
	}
	d := json.NewDecoder(bytes.NewReader(out))
	d.DisallowUnknownFields()
	remedy := phrase.New("scaling.do.print-status", "example", `{"wanted": 5, "running": 4}`)
	if err := d.Decode(&said); err != nil {
		return Standing{}, fault(err, phrase.New("scaling.exec.unreadable", "error", err), remedy)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return Standing{}, fault(nil, phrase.New("scaling.exec.objects"), remedy)
	}
	s := Standing{Running: -1}
	if said.Wanted == nil || *said.Wanted < 0 || *said.Wanted > WorkersMax {
		return Standing{}, fault(nil, phrase.New("scaling.exec.wanted", "max", WorkersMax), remedy)
	}
	s.Wanted = *said.Wanted
	if said.Running != nil {
		if s.Running = *said.Running; s.Running < 0 || s.Running > WorkersMax {
			return Standing{}, fault(nil, phrase.New("scaling.exec.running", "n", s.Running, "max", WorkersMax), remedy)
		}
	}
	return s, nil
}

func (e *Exec) run(ctx context.Context, verb string, o Order) ([]byte, error) {
	replaced := strings.NewReplacer("{verb}", verb, "{workers}", strconv.Itoa(o.Workers), "{fence}", strconv.FormatUint(o.Fence, 10))
	words := make([]string, len(e.Words))
	for i, w := range e.Words {
		words[i] = replaced.Replace(w)
	}
	return execute(ctx, phrase.New("scaling.exec.command", "verb", verb), words, nil)
}

// execute runs a program without a shell, and returns its output.
func execute(ctx context.Context, what *phrase.Phrase, words []string, in io.Reader) ([]byte, error) {
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Stdin = in
	out, said := &bounded{room: ExecOutputMax}, &bounded{room: ExecOutputMax}
	cmd.Stdout, cmd.Stderr = out, said
	// Run it in a process group, so that its children are killed with it.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = execPatience
	err := cmd.Run()
	var exit *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return nil, fault(ctx.Err(), phrase.New("scaling.exec.timeout", "what", what), phrase.New("scaling.do.return-early"))
	case errors.As(err, &exit):
		why := err.Error()
		if last := lastLine(said.text); last != "" {
			why += ": " + last
		}
		return nil, fault(err, phrase.New("scaling.exec.failed", "what", what, "error", why),
			phrase.New("scaling.do.run-by-hand", "command", strings.Join(words, " ")))
	case err != nil:
		return nil, fault(err, phrase.New("scaling.exec.cannot-run", "what", what, "error", err), phrase.New("scaling.do.check-program"))
	case out.more:
		return nil, fault(nil, phrase.New("scaling.exec.too-long", "what", what, "max", ExecOutputMax), phrase.New("scaling.do.print-less"))
	}
	return out.text, nil
}

// bounded keeps the beginning of an output.
type bounded struct {
	text []byte
	room int
	more bool
}

func (b *bounded) Write(text []byte) (int, error) {
	n := min(len(text), b.room-len(b.text))
	b.text = append(b.text, text[:n]...)
	b.more = b.more || n < len(text)
	return len(text), nil
}

// lineMax is how many characters of a line are quoted. A worker's last line must fit, because its cause and remedy come last.
const lineMax = 500

// lastLine returns the last line of a program's output, shortened for a message.
func lastLine(text []byte) string {
	lines := strings.Split(strings.TrimSpace(strings.ToValidUTF8(string(text), "?")), "\n")
	last := strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, lines[len(lines)-1])
	if r := []rune(last); len(r) > lineMax {
		last = string(r[:lineMax-1]) + "…"
	}
	return last
}

package cli

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"
	"syscall"
)

// StartNotifier returns the function that tells systemd, once, that this process has started (sd_notify(3)); nil: systemd
// does not wait for that. Child processes no longer inherit the socket's name.
func StartNotifier(logger *slog.Logger) func() {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		return nil
	}
	os.Unsetenv("NOTIFY_SOCKET")
	return sync.OnceFunc(func() {
		conn, err := net.Dial("unixgram", socket)
		if err == nil {
			defer conn.Close()
			_, err = conn.Write([]byte("READY=1"))
		}
		if err != nil {
			logger.Error("systemd cannot be told that the start has succeeded; let the unit use AF_UNIX", "error", err)
		}
	})
}

// withPriorities returns w itself unless it leads to journald. JOURNAL_STREAM alone does not tell, because a process whose
// output is redirected inherits it too (systemd.exec(5)).
func withPriorities(w io.Writer) io.Writer {
	file, ok := w.(*os.File)
	if !ok {
		return w
	}
	info, err := file.Stat()
	if err != nil {
		return w
	}
	if stat := info.Sys().(*syscall.Stat_t); fmt.Sprintf("%d:%d", stat.Dev, stat.Ino) != os.Getenv("JOURNAL_STREAM") {
		return w
	}
	return priorityWriter{w}
}

// priorities are the prefixes of sd-daemon(3) for the log's levels.
var priorities = map[string]string{"DEBUG": "<7>", "INFO": "<6>", "WARN": "<4>", "ERROR": "<3>"}

// priorityWriter begins each line with its priority. Plain text is an error: a process writes it only when it fails.
type priorityWriter struct{ out io.Writer }

func (w priorityWriter) Write(text []byte) (int, error) {
	var prefixed []byte
	for line := range bytes.Lines(text) {
		_, rest, _ := bytes.Cut(line, []byte(`"level":"`))
		level, _, _ := bytes.Cut(rest, []byte(`"`))
		prefixed = append(prefixed, cmp.Or(priorities[string(level)], priorities["ERROR"])...)
		prefixed = append(prefixed, line...)
	}
	if _, err := w.out.Write(prefixed); err != nil {
		return 0, err
	}
	return len(text), nil
}

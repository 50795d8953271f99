//go:build compat

package compat

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/cluster/kek"
	"netbank/cluster/replica"
	"netbank/internal/archive"
	"netbank/tests/programs"
)

// The amounts of two debits. The release has sent the customer's notice of the first, and its cursor stands before the second.
const noticeSent, noticeWaiting = "66.66", "77.77"

// hasArchive reports whether a release had an archive and a feed of events.
func hasArchive(fixtures string) bool {
	version := filepath.Base(fixtures)
	return version != "0.1.0" && version != "0.2.0"
}

// restoreArchive is restoreBackup for the archive.
func restoreArchive(t *testing.T, fixtures string) string {
	t.Helper()
	dir := unpackData(t, fixtures)
	key, err := kek.New([]byte(testKEK))
	check(t, err)
	a, err := archive.Open(filepath.Join(dir, archiveDir), archive.S3{}, key)
	check(t, err)
	plan, err := a.Plan(t.Context(), "", time.Time{})
	check(t, err)
	snapshot := plan.Snapshot(t.Context())
	defer snapshot.Close()
	var backup bytes.Buffer
	_, err = replica.Replay(t.Context(), replica.ReplayConfig{Scratch: t.TempDir()}, snapshot, plan.Entries(t.Context()), &backup)
	check(t, err)
	return restore(t, dir, backup.Bytes())
}

// feed returns what `netbank events` prints, once the node is up.
func (n *node) feed(t *testing.T, args ...string) []byte {
	t.Helper()
	n.get(t, n.partnerURL+"/v1/notification-keys")
	return output(t, ".", programs.Bank, append([]string{"events", "--operator", n.operatorURL, "--operator-token-file", n.tokenFile}, args...)...)
}

// events returns the lines of the feed in the node's directory, of that feed after a reader's cursor, and of the feed in the archive.
// Events are numbered, so that a lost, repeated or reordered one changes the lines.
func (n *node) events(t *testing.T, dir string, extra index) (lines []string) {
	t.Helper()
	for name, text := range map[string][]byte{
		"feed":     n.feed(t),
		"resumed":  n.feed(t, "--after", extra.Cursor),
		"archived": output(t, dir, programs.Bank, "events", "--from", archiveDir, "--kek-file", n.kekFile),
	} {
		for i, event := range bytes.Split(bytes.TrimSpace(text), []byte("\n")) {
			if lines = append(lines, flatten(t, fmt.Sprintf("%s[%03d]", name, i), event)...); cursorOf(t, event) == extra.LastCursor {
				break
			}
		}
	}
	return lines
}

// cursorOf returns the cursor of the last of some events.
func cursorOf(t *testing.T, events []byte) string {
	t.Helper()
	var last struct{ Cursor string }
	for line := range bytes.Lines(events) {
		check(t, json.Unmarshal(line, &last))
	}
	return last.Cursor
}

// awaitArchived waits until the archive in dir has an event with the text.
func (n *node) awaitArchived(t *testing.T, dir, text string) {
	t.Helper()
	eventually(t, func() error {
		events, err := exec.Command(programs.Bank, "events", "--from", filepath.Join(dir, archiveDir), "--kek-file", n.kekFile).CombinedOutput()
		if !bytes.Contains(events, []byte(text)) {
			return fmt.Errorf("the archive has no event with %s (%v):\n%s", text, err, events)
		}
		return nil
	})
}

func TestReleasedFeedAndArchiveAreContinued(t *testing.T) {
	t.Parallel()
	forEachRelease(t, func(*testing.T, string) {}, func(t *testing.T, fixtures string) {
		if !hasArchive(fixtures) {
			return
		}
		dir, messages := unpackData(t, fixtures), startGateway(t)
		n := openData(t, dir, silentAddr(t), "--message-gateway", messages.URL)
		awaitLines(t, readLines(t, fixtures, "events.txt"), func() []string { return n.events(t, dir, readIndex(t, dir, "directory")) })
		if messages.await(t, noticeWaiting); messages.has(noticeSent) {
			t.Error("a notice from before the cursor was sent again")
		}
		n.kill()

		dir = unpackData(t, fixtures)
		n = openData(t, dir, silentAddr(t), "--archive", filepath.Join(dir, archiveDir))
		eventually(t, func() error { return n.operate("customers", "unlock", "settles", "--reason", "cleared") })
		n.awaitArchived(t, dir, "customer.unlocked")
		n.kill()
		output(t, dir, programs.Bank, "archive", "verify", archiveDir, "--kek-file", n.kekFile)
		output(t, dir, programs.Bank, "restore", "--from", archiveDir, "--kek-file", n.kekFile, "--data-dir", "new", "--accept-clock", "--dry-run")
	})
}

// gateway is a message gateway that accepts everything.
type gateway struct {
	*httptest.Server
	mu       sync.Mutex
	received strings.Builder
}

func startGateway(t *testing.T) *gateway {
	g := new(gateway)
	g.Server = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		g.mu.Lock()
		defer g.mu.Unlock()
		_, _ = io.Copy(&g.received, r.Body)
	}))
	t.Cleanup(g.Close)
	return g
}

func (g *gateway) has(text string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return strings.Contains(g.received.String(), text)
}

func (g *gateway) await(t *testing.T, text string) {
	t.Helper()
	eventually(t, func() error {
		if !g.has(text) {
			return fmt.Errorf("no message has %q", text)
		}
		return nil
	})
}

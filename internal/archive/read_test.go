package archive

import (
	"flag"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/replica"
)

var record = flag.Bool("record", false, "write the fixture of the format, if it does not exist")

// The first fixture is from version 0.3.0; the second has heads that are written once. Every later version must read both.
func TestFormat1StillOpens(t *testing.T) { fixtureOpens(t, "testdata/format-1") }
func TestFormat2StillOpens(t *testing.T) { fixtureOpens(t, "testdata/format-2") }

func fixtureOpens(t *testing.T, dir string) {
	a := must(Open(dir, S3{}, testKey()))
	if _, err := os.Stat(a.location); *record && err != nil {
		os.MkdirAll("testdata", 0o755)
		c := newBank(t).start(t, a, true)
		c.parts(t, 3)
		c.stop()
	}
	_, entries, err := replay(a, "", time.Time{})
	if err != nil || len(entries) != 6 {
		t.Fatalf("%d entries: %v", len(entries), err)
	}
	if h := must(a.Plan(t.Context(), "", time.Time{})).head; h.Index != entries[5].Index || h.Sum != sumOf(entries[5]) {
		t.Errorf("the head is %+v", h)
	}
	for _, e := range entries {
		var batch journal.Batch
		if err := batch.UnmarshalVT(e.Data); err != nil || batch.Commands[0].GetNoteBackup() == nil || journal.Millis(batch.StampMs) != stampOf(e.Data) {
			t.Errorf("entry %d is %v: %v", e.Index, &batch, err)
		}
	}
	if r := must(a.Inspect(t.Context(), "", true)).Generations[0]; r.Problems != nil {
		t.Errorf("%+v", r)
	}
}

func TestDamageIsNamed(t *testing.T) {
	edit := func(f func([]byte) []byte) func(string, []string) {
		return func(path string, _ []string) { os.WriteFile(path, f(must(os.ReadFile(path))), 0o600) }
	}
	flip := func(at int) func(string, []string) {
		return edit(func(b []byte) []byte { b[(at+len(b))%len(b)] ^= 1; return b })
	}
	remove := func(path string, _ []string) { os.Remove(path) }
	for name, c := range map[string]struct {
		pattern string
		at      int // from the end
		harm    func(path string, all []string)
		want    string // empty: the path
	}{
		"a bit of the line":       {"log/*/*", 2, flip(3), ""},
		"a bit of the key":        {"log/*/*", 2, flip(lineBytes + 20), ""},
		"a bit of the body":       {"log/*/*", 1, flip(-20), ""},
		"cut short":               {"log/*/*", 1, edit(func(b []byte) []byte { return b[:len(b)-1] }), ""},
		"cut after the key":       {"log/*/*", 1, edit(func(b []byte) []byte { return b[:lineBytes+sealedKeyBytes] }), ""},
		"empty":                   {"log/*/*", 1, edit(func([]byte) []byte { return nil }), ""},
		"longer":                  {"log/*/*", 1, edit(func(b []byte) []byte { return append(b, 0) }), ""},
		"another part":            {"log/*/*", 1, func(path string, all []string) { os.WriteFile(path, must(os.ReadFile(all[0])), 0o600) }, ""},
		"the first part is gone":  {"log/*/*", 3, remove, "are missing"},
		"a part is gone":          {"log/*/*", 2, remove, "are missing"},
		"the last part is gone":   {"log/*/*", 1, remove, "are missing"},
		"a bit of the snapshot":   {"snapshots/*", 1, flip(-100), ""},
		"the snapshot is cut off": {"snapshots/*", 1, edit(func(b []byte) []byte { return b[:lineBytes+sealedKeyBytes] }), ""},
		"the snapshot is gone":    {"snapshots/*", 1, remove, "has no snapshot"},
		"a bit of the head":       {"head", 1, flip(20), ""},
	} {
		t.Run(name, func(t *testing.T) {
			a := inDirectory(t)
			if err := os.CopyFS(a.location, os.DirFS("testdata/format-1")); err != nil {
				t.Fatal(err)
			}
			whole := must(a.Inspect(t.Context(), "", true)).Generations[0]
			all := files(a, c.pattern)
			path := all[len(all)-c.at]
			c.harm(path, all)
			if c.want == "" {
				c.want = path
			}
			_, before, err := replay(a, "", time.Time{})
			wantError(t, err, c.want)
			r := must(a.Inspect(t.Context(), "", true)).Generations[0]
			if len(r.Problems) != 1 || !strings.Contains(r.Problems[0], c.want) || !r.Reaches.Before(whole.Reaches) {
				t.Errorf("verify says %+v", r)
			}
			if !strings.HasPrefix(c.pattern, "log") {
				return
			}
			until := must(time.Parse(time.RFC3339, regexp.MustCompile(`--until (\S+)`).FindStringSubmatch(err.Error())[1]))
			if _, got, err := replay(a, "", until); err != nil || len(got) != len(before) {
				t.Errorf("the advised --until gives %d entries, want %d: %v", len(got), len(before), err)
			}
		})
	}
}

func TestEarlierSnapshotStandsInForADamagedOne(t *testing.T) {
	a, b := inDirectory(t), newBank(t)
	c := b.start(t, a, true)
	c.parts(t, 1)
	c.age(t, a)
	c.stop()
	os.Truncate(files(a, "snapshots/*")[1], 100)
	_, _, err := replay(a, "", time.Time{})
	wantError(t, err, "--skip-snapshots 1")
	p := must(must(a.Plan(t.Context(), "", time.Time{})).Earlier(t.Context()))
	snapshot := p.Snapshot(t.Context())
	defer snapshot.Close()
	got, err := replica.Replay(t.Context(), replica.ReplayConfig{Scratch: t.TempDir()}, snapshot, p.Entries(t.Context()), io.Discard)
	if want := b.Stats().AppliedIndex; err != nil || got.Header.Index != want {
		t.Errorf("the replay ends at entry %d, want %d: %v", got.Header.Index, want, err)
	}
	_, err = p.Earlier(t.Context())
	wantError(t, err, "no snapshot before")
}

func TestStrangersFilesAreIgnored(t *testing.T) {
	a := inDirectory(t)
	if err := os.CopyFS(a.location, os.DirFS("testdata/format-1")); err != nil {
		t.Fatal(err)
	}
	part := files(a, "log/*/*")[0]
	snapshot := files(a, "snapshots/*")[0]
	for _, path := range []string{a.path("lost+found"), a.path("1-2"), part + ".bak", part + " (1)", filepath.Dir(part) + ".tar", snapshot + ".bak"} {
		os.WriteFile(path, []byte("x"), 0o600)
	}
	if r := must(a.Inspect(t.Context(), "", true)); len(r.Generations) != 1 || r.Generations[0].Problems != nil {
		t.Errorf("%+v", r)
	}
}

func TestSourceThatEndsEarlyLeavesNoPart(t *testing.T) {
	a := inDirectory(t)
	if err := a.store.prepare(true); err != nil {
		t.Fatal(err)
	}
	err := a.store.put(t.Context(), "part", strings.NewReader("short"), 6, func() {})
	if left := append(must(a.list(t.Context(), "")), must(a.list(t.Context(), unfinishedName))...); err == nil || len(left) != 2 {
		t.Errorf("the archive has %v: %v", left, err)
	}
}

func TestWrongLocationsAreRefused(t *testing.T) {
	for _, name := range []string{"AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "AWS_SHARED_CREDENTIALS_FILE", "AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY"} {
		t.Setenv(name, "")
	}
	open := filepath.Join(t.TempDir(), "credentials")
	os.WriteFile(open, nil, 0o600)
	os.Chmod(open, 0o644)
	f := func(location string, s3 S3, want string) {
		t.Helper()
		_, err := Open(location, s3, nil) // which calls nobody
		if wantError(t, err, want); strings.Contains(err.Error(), "hunter2") {
			t.Errorf("the error shows the secret: %v", err)
		}
	}
	const endpoint = "https://s3.bank.example"
	f("", S3{}, "must be a directory")
	f("s3:/bank", S3{}, "must be a directory")
	f(endpoint+"/bank", S3{}, "--archive-endpoint")
	f("s3://", S3{}, "s3://bucket/prefix")
	f("s3://key:hunter2@host/bank", S3{}, "s3://bucket/prefix")
	f("s3://bank", S3{}, "--archive-endpoint")
	f("s3://bank", S3{Endpoint: "s3.bank.example:9000"}, "--archive-endpoint")
	f("s3://bank", S3{Endpoint: "https://key:hunter2@s3.bank.example"}, "--archive-endpoint")
	f("s3://bank", S3{Endpoint: endpoint}, "no keys")
	f("s3://bank", S3{Endpoint: endpoint, Credentials: open}, "chmod 600")
}

func FuzzParseEntries(f *testing.F) {
	f.Add(appendEntry(appendEntry(nil, replica.LogEntry{Term: 1}), replica.LogEntry{Term: 2, Data: []byte{8, 1, 24, 9}}), uint64(2))
	f.Fuzz(func(t *testing.T, body []byte, last uint64) {
		entries, err := parseEntries(body, 1, last)
		if err == nil && uint64(len(entries)) != last {
			t.Errorf("%d entries, want %d", len(entries), last)
		}
		for _, e := range entries {
			stampOf(e.Data)
		}
	})
}

package commands

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"netbank/frontend/ops"
	"netbank/frontend/record"
)

func TestProgress_SaysHowLongTheRestWillTake(t *testing.T) {
	f := func(live bool, lines int, want string, tell func(at func(seconds, good, rejected int))) {
		t.Helper()
		var out bytes.Buffer
		p := progress{to: &out, live: live, verb: "imported", lines: lines}
		began := time.Unix(1_000_000, 0)
		p.begin(began)
		tell(func(seconds, good, rejected int) {
			p.show(began.Add(time.Duration(seconds)*time.Second), good, rejected)
		})
		if out.String() != want {
			t.Errorf("%q, want %q", out.String(), want)
		}
	}
	f(true, 3000, "imported 0 of 3000\rimported 9 of 3000\x1b[K\rimported 50 of 3000, about 5 min left\x1b[K", func(at func(int, int, int)) {
		at(1, 9, 0)
		at(5, 50, 0)
	})
	// The speed is that of the last half minute, and rejected lines are done, too.
	f(false, 3000, "imported 98 of 3000, rejected 2, about 5 min left\nimported 598 of 3000, rejected 2, about 2 min left\n", func(at func(int, int, int)) {
		at(9, 50, 0)
		at(10, 98, 2)
		at(19, 98, 2)
		at(40, 598, 2)
	})
	f(false, 1_000_000, "imported 100 of 1000000, about 28 h left\n", func(at func(int, int, int)) { at(10, 100, 0) })
	f(false, 0, "imported 100\n", func(at func(int, int, int)) { at(10, 100, 0) }) // from a pipe
}

// impatient is a terminal whose operator interrupts the command when it has shown a word.
type impatient struct {
	bytes.Buffer
	word string
}

func (i *impatient) Write(text []byte) (int, error) {
	if i.word != "" && bytes.Contains(text, []byte(i.word)) {
		i.word = ""
		_ = syscall.Kill(os.Getpid(), syscall.SIGINT)
	}
	return i.Buffer.Write(text)
}

func TestImportThatIsInterruptedSaysWhatWasDone(t *testing.T) {
	dir := t.TempDir()
	file, token := filepath.Join(dir, "customers"), filepath.Join(dir, "token")
	for name, text := range map[string]string{file: "{}\n\n{}\n{}", token: secret} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	f := func(code int, want, interrupt string, then func(http.ResponseWriter, *http.Request), more ...string) {
		t.Helper()
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			if r.URL.Query().Get("progress") != "1" {
				t.Errorf("asked %s", r.URL)
			}
			w.Header().Set(ops.HeaderImported, "2")
			w.WriteHeader(http.StatusProcessing)
			then(w, r)
		}))
		defer server.Close()
		args := append([]string{"customers", "import", file, "--operator=" + server.URL, "--operator-token-file=" + token}, more...)
		var out bytes.Buffer
		said := &impatient{word: interrupt}
		if got := run(args, &terminal{out: &out, err: said, live: true}); got != code || !strings.Contains(out.String()+said.String(), want+"\n") {
			t.Errorf("%v: %d %s%s, want %d %q", more, got, &out, said, code, want)
		}
	}
	const again = "at least 2 of 3 lines were imported. Repeat the command: importing a line twice does no harm"
	wait := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	f(0, "imported 3", "", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{"imported":3}`) })
	f(1, "interrupted; "+again, "imported 2 of 3", wait)
	f(1, "interrupted; nothing was changed", "checked 2 of 3", wait, "--dry-run")
	f(69, again, "", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
}

func TestImportNamesLinesOfTheFileAndStrictChangesNothing(t *testing.T) {
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte(secret), 0o600); err != nil {
		t.Fatal(err)
	}
	var changes atomic.Int32
	// This node rejects the customers called bad.
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var out ops.Imported
		for lines, n := record.Lines(r.Body, ops.LineBytesMax), 1; lines.Scan(); n++ {
			if !strings.Contains(lines.Text(), `"bad`) {
				out.Imported++
				continue
			}
			out.Failed, out.Errors = out.Failed+1, append(out.Errors, fmt.Sprintf("line %d: bad", n))
		}
		if !r.URL.Query().Has("dryRun") {
			changes.Add(int32(out.Imported))
		}
		if out.Failed > 0 {
			w.WriteHeader(http.StatusUnprocessableEntity)
		}
		_ = json.NewEncoder(w).Encode(out)
	}))
	defer server.Close()
	f := func(file string, code int, changed int32, want string, more ...string) {
		t.Helper()
		var out bytes.Buffer
		args := append([]string{"customers", "import", "--operator=" + server.URL, "--operator-token-file=" + token}, more...)
		got := run(args, &terminal{in: strings.NewReader(file), out: &out, err: &out})
		if done := changes.Swap(0); got != code || done != changed || !strings.Contains(out.String(), want) {
			t.Errorf("%v: exit %d, %d changes: %s\nwant %d, %d: %s", more, got, done, &out, code, changed, want)
		}
	}
	const good = "Title\nid;username\n1;a\n"
	const mixed = good + "2;bad\nx;c\n4;bad too\n2;bad\n"
	const lines = ":\n  line 4: bad\n  line 5: id is not a whole number from 0 to 18446744073709551615; check that the row's cells are in their columns\n  line 6: bad\n"
	f(mixed, 1, 1, "imported 1, rejected 3"+lines, "-")
	f(mixed, 1, 0, "1 lines can be imported, rejected 3; nothing was changed"+lines, "-", "--dry-run")
	f(mixed, 1, 0, "nothing was changed, because of --strict"+lines, "-", "--strict")
	f(mixed, 1, 0, `{"imported":0,"failed":3,`, "-", "--strict", "--json")
	f(good, 0, 1, "imported 1\n", "-", "--strict")
	f("", 0, 0, "warning: the file is empty", "-")
	f(good+"2;\"b\n3;c\n", 64, 0, "standard input: line 4: a quotation mark is not closed", "-")
	f("id,username,phnoe\n1,a,b\n", 64, 0, "--ignore-unknown-columns", "-")
	f("", 0, 0, "id,username,password,", "--template")
	f("", 64, 0, "name a file")
}

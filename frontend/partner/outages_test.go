package partner

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"netbank/frontend/edge"
)

const outageLine = `{"start":"2010-11-12T02:00:00Z","end":"2010-11-12T12:00:00+08:00","summary":"a new core"}` + "\n"

func TestOutagesAreReadOrTheLineValueAndRemedyAreNamed(t *testing.T) {
	from := time.Date(2010, 11, 12, 2, 0, 0, 0, time.UTC)
	list, err := readOutages(strings.NewReader(outageLine + "\r\n" + strings.Repeat(outageLine, OutagesMax-1)))
	if err != nil || len(list) != OutagesMax || !list[0].Start.Equal(from) || !list[0].End.Equal(from.Add(2*time.Hour)) || list[0].Summary != "a new core" {
		t.Fatalf("%d outages, %+v, %v", len(list), list, err)
	}
	for _, c := range []struct{ old, new, want string }{
		{`"start"`, `"from"`, `unknown field "from"); write {"start":`},
		{`02:00:00Z`, `02:00`, `start is "2010-11-12T02:00"; write a time with its zone`},
		{`"end":"2010-11-12T12:00:00+08:00",`, ``, `end is ""; write`},
		{`+08:00`, `+10:00`, `end is 2010-11-12T12:00:00+10:00; it must be later than start`},
		{`a new core`, ``, `summary is "", 0 characters; write 1 to 140`},
		{`a new core`, strings.Repeat("新", 141), `141 characters; write 1 to 140`},
		{`a new core`, "M\xfcller", `line 2: the text is not UTF-8`},
		{`}`, `} {}`, `more than one JSON object`},
		{`a new core`, strings.Repeat("x", 1<<16), `write one record per line`},
	} {
		_, err := readOutages(strings.NewReader(outageLine + strings.Replace(outageLine, c.old, c.new, 1)))
		if err == nil || !strings.HasPrefix(err.Error(), "line 2") || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with %.40q for %q: %v, want %q", c.new, c.old, err, c.want)
		}
	}
	if _, err := readOutages(strings.NewReader(strings.Repeat(outageLine, OutagesMax+1))); err == nil || !strings.Contains(err.Error(), "remove those that are past") {
		t.Errorf("%d outages: %v", OutagesMax+1, err)
	}
}

func TestOutagesInGBKAreRefused(t *testing.T) {
	_, err := readOutages(strings.NewReader(outageLine + strings.Replace(outageLine, "a new core", "\xd0\xc2", 1)))
	if err == nil || err.Error() != "line 2: the text is not UTF-8; save the file in UTF-8" {
		t.Error(err)
	}
}

func TestOutagesAreReadInEveryForm(t *testing.T) {
	for _, text := range []string{
		"\ufeff[\r\n" + strings.Replace(outageLine, "a new core", "新", 1) + "]",
		"Outages\nSummary;Start;End;Ticket\n新;2010-11-12 10:00+08:00;2010-11-12 12:00:00 +0800;4711\n",
	} {
		list, err := readOutages(strings.NewReader(text))
		if err != nil || len(list) != 1 || list[0].Summary != "新" || list[0].Start.UTC().Hour() != 2 || list[0].End.UTC().Hour() != 4 {
			t.Errorf("%q gives %+v, %v", text, list, err)
		}
	}
}

func TestOutagesFollowTheirFileAndABadOneChangesNothing(t *testing.T) {
	path := filepath.Join(t.TempDir(), "outages")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("")
	var log bytes.Buffer
	o, err := OpenOutages(path, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	h := newFixture(t, newBank(t), func(c *Config) { c.Outages = o.Planned }, edge.Limits{})
	expectAfter := func(wait time.Duration, status string, errors int) {
		t.Helper()
		o.reading.Lock()
		o.read = o.read.Add(-wait)
		o.reading.Unlock()
		if r := h.call("GET", "/discovery/status", ""); r.json(t)["status"] != status {
			t.Errorf("%s, want %s", r.body, status)
		}
		if n := strings.Count(log.String(), "level=ERROR"); n != errors {
			t.Errorf("%d errors were logged, want %d:\n%s", n, errors, log.String())
		}
	}
	expectAfter(0, "OK", 0)
	now := time.Now()
	write(fmt.Sprintf(`{"start":%q,"end":%q,"summary":"a new core"}`, now.Add(-time.Hour).Format(time.RFC3339), now.Add(time.Hour).Format(time.RFC3339)))
	expectAfter(0, "OK", 0) // not due yet
	expectAfter(OutagesReadEvery, "SCHEDULED_OUTAGE", 0)
	write("tonight")
	expectAfter(OutagesReadEvery, "SCHEDULED_OUTAGE", 1)
	expectAfter(OutagesReadEvery, "SCHEDULED_OUTAGE", 1)
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	expectAfter(OutagesReadEvery, "SCHEDULED_OUTAGE", 2)
	write("")
	expectAfter(OutagesReadEvery, "OK", 2)
}

func FuzzReadOutages(f *testing.F) {
	f.Add([]byte(outageLine + "\n" + outageLine))
	f.Add([]byte(`{"start":"2010-11-12T02:00:00Z","end":"2010-11-12T01:00:00Z","summary":"\ud83d"}`))
	f.Add([]byte(`null`))
	f.Fuzz(func(t *testing.T, text []byte) {
		list, err := readOutages(bytes.NewReader(text))
		if err != nil && list != nil || len(list) > OutagesMax {
			t.Fatalf("%d outages, %v", len(list), err)
		}
		for _, o := range list {
			if !o.End.After(o.Start) || o.Summary == "" || utf8.RuneCountInString(o.Summary) > summaryMax || !utf8.ValidString(o.Summary) {
				t.Errorf("%+v", o)
			}
		}
	})
}

package partner

import (
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"netbank/frontend/record"
)

const (
	// OutagesMax is how many planned outages a file may list.
	OutagesMax = 64
	// OutagesReadEvery is the shortest time between two checks of the file of planned outages.
	OutagesReadEvery = 10 * time.Second
	// summaryMax is the length of an outage's longest summary, in characters.
	summaryMax = 140
	// outageGapMax is the longest gap within what counts as one outage. Operators write whole seconds, and plans end between them.
	outageGapMax = time.Second
)

// Outage is a planned interruption of the service, announced at /discovery/outages.
type Outage struct {
	Start, End time.Time
	Summary    string // for people
}

// NextOutage returns the outage that is in progress, or else the next one. Those that overlap it or follow at once prolong it,
// so that its End is when the bank is really back.
func NextOutage(all []Outage, now time.Time) (next Outage, ok bool) {
	byStart := slices.SortedFunc(slices.Values(all), func(a, b Outage) int { return a.Start.Compare(b.Start) })
	for _, o := range byStart {
		switch {
		case !o.End.After(now):
		case !ok:
			next = o
			ok = true
		case o.Start.Sub(next.End) <= outageGapMax && o.End.After(next.End):
			next.End = o.End
		}
	}
	return next, ok
}

// Outages are the planned outages in a file that operators may change at any time.
type Outages struct {
	path   string
	logger *slog.Logger
	last   atomic.Pointer[[]Outage] // the last good list

	reading sync.Mutex // guards the fields below
	read    time.Time
	told    string // the error that was logged; empty: the file was good
}

// OpenOutages reads the file, which must be good now. If it is bad later, the last good list stays in use.
func OpenOutages(path string, logger *slog.Logger) (*Outages, error) {
	list, err := openOutages(path)
	if err != nil {
		return nil, err
	}
	o := &Outages{path: path, logger: logger, read: time.Now()}
	o.last.Store(&list)
	return o, nil
}

// Planned returns the outages, and checks the file first if that is due. Only one caller does: a slow disk does not
// keep the others waiting.
func (o *Outages) Planned() []Outage {
	if o.reading.TryLock() {
		if time.Since(o.read) >= OutagesReadEvery {
			o.readAgain()
			o.read = time.Now()
		}
		o.reading.Unlock()
	}
	return *o.last.Load()
}

func (o *Outages) readAgain() {
	list, err := openOutages(o.path)
	if err == nil {
		o.last.Store(&list)
		o.told = ""
	} else if text := err.Error(); text != o.told {
		o.told = text
		o.logger.Error("partner: the file of planned outages is bad; partners are still told the last good list", "error", err)
	}
}

func openOutages(path string) ([]Outage, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("%w; the file must be there and readable, but may be empty", err)
	}
	defer f.Close()
	list, err := readOutages(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return list, nil
}

// outageRecord is an outage as its file has it.
type outageRecord struct {
	Start   string `json:"start"`
	End     string `json:"end"`
	Summary string `json:"summary"`
}

// readOutages reads a file of any form. All columns are required, so one that is not known is no misspelt one.
func readOutages(from io.Reader) (list []Outage, err error) {
	layout := record.LayoutOf[outageRecord](record.Rules{Required: []string{"start", "end", "summary"}})
	records, err := record.OpenRecords(from, layout, record.Options{IgnoreUnknown: true})
	if err != nil {
		return nil, err
	}
	defer records.Close()
	for {
		r, err := records.Next()
		if err == io.EOF {
			return list, nil
		}
		if err != nil {
			return nil, err
		}
		o, err := readOutage(r.JSON)
		if len(list) == OutagesMax {
			err = fmt.Errorf("only %d outages are allowed; remove those that are past", OutagesMax)
		}
		if err = cmp.Or(r.Err, err); err != nil {
			return nil, &record.LineError{Place: r.Place, Err: err}
		}
		list = append(list, o)
	}
}

func readOutage(line []byte) (o Outage, err error) {
	var in outageRecord
	if err := record.Read(line, &in); err != nil {
		return o, fmt.Errorf(`%.80q is not an outage (%w); write {"start":"2010-11-12T02:00:00Z","end":"2010-11-12T04:00:00Z","summary":"…"}`, line, err)
	}
	if o.Start, err = readOutageTime("start", in.Start); err != nil {
		return o, err
	}
	if o.End, err = readOutageTime("end", in.End); err != nil {
		return o, err
	}
	if !o.End.After(o.Start) {
		return o, fmt.Errorf("end is %s; it must be later than start, %s", in.End, in.Start)
	}
	if n := utf8.RuneCountInString(in.Summary); n == 0 || n > summaryMax {
		return o, fmt.Errorf("summary is %.80q, %d characters; write 1 to %d", in.Summary, n, summaryMax)
	}
	o.Summary = in.Summary
	return o, nil
}

func readOutageTime(field, text string) (time.Time, error) {
	compact := strings.ReplaceAll(strings.Replace(strings.ToUpper(text), " ", "T", 1), " ", "")
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07"} {
		if t, err := time.Parse(layout, compact); err == nil {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf("%s is %.40q; write a time with its zone, such as 2010-11-12T02:00:00Z or 2010-11-12T10:00:00+08:00", field, text)
}

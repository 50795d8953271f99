package ops

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/ops/internal/api"
)

// Bounds of reading the feed of events.
const (
	// EventReadersMax is how many requests for events a node answers at once.
	EventReadersMax = 32
	// EventsWaitMax is how long a request may wait for the next event. With an endless response, readers could not tell a quiet
	// bank from a dead node, and their token would be checked only once.
	EventsWaitMax = 20 * time.Second

	eventsPollEvery = 50 * time.Millisecond
)

// Headers of a page of events.
const (
	// HeaderCursor has the cursor after which to read on.
	HeaderCursor = "Netbank-Cursor"
	// HeaderMore is "true" if the node has further events already.
	HeaderMore = "Netbank-More"
)

// EventPage is what the feed has after a cursor.
type EventPage struct {
	Lines []byte // of JSON
	Next  journal.Cursor
	More  bool
	// Gap says that the events up to Next cannot be read: because the journal was Restored, because the coordinators that
	// may have them are Silent, or else because they are too old.
	Gap, Restored bool
	Silent        []journal.NodeID
	Unknown       bool // the journal never had the cursor
}

// events sends one page of the feed. A page is sent whole, so that a reader who is cut off knows where it stands.
func (p *port) events(w http.ResponseWriter, r *http.Request) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(AnswerTimeout))
	if p.Events == nil {
		fail(w, p.noJournal("subject.events"))
		return
	}
	defer p.eventReaders.Add(-1)
	if p.eventReaders.Add(1) > EventReadersMax {
		failWith(w, api.NewProblem(http.StatusServiceUnavailable, "unavailable", "problem.events-readers", "max", EventReadersMax))
		return
	}
	page, err := p.awaitEvents(r)
	if err != nil {
		failWith(w, err)
		return
	}
	h := w.Header()
	h.Set("Content-Type", "application/x-ndjson")
	h.Set("Content-Length", strconv.Itoa(len(page.Lines)))
	h.Set(HeaderCursor, page.Next.String())
	h.Set(HeaderMore, strconv.FormatBool(page.More))
	_, _ = w.Write(page.Lines)
}

func (p *port) awaitEvents(r *http.Request) (page EventPage, err error) {
	query := r.URL.Query()
	oldest := !query.Has("after")
	if !oldest {
		if page.Next, err = journal.ParseCursor(query.Get("after")); err != nil {
			return page, api.Invalid("problem.events-cursor", "value", api.Quote(query.Get("after")))
		}
	}
	seconds, err := strconv.ParseUint(query.Get("wait"), 10, 16)
	wait := time.Duration(seconds) * time.Second
	if query.Has("wait") && err != nil || wait > EventsWaitMax {
		return page, api.Invalid("problem.events-wait", "value", api.Quote(query.Get("wait")), "max", int(EventsWaitMax.Seconds()))
	}
	waiting, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	for {
		after := page.Next
		page, err = p.Events(r.Context(), after)
		switch {
		case err != nil:
			return page, readFailed(err)
		case page.Unknown:
			return page, api.Invalid("problem.events-unknown", "after", after.String())
		case page.Gap && oldest:
			continue
		case page.Gap:
			return page, gapProblem(after, &page)
		case len(page.Lines) > 0:
			return page, nil
		}
		select {
		case <-time.After(eventsPollEvery):
		case <-waiting.Done():
			return page, nil
		case <-shuttingDown(r.Context()):
			return page, nil
		}
	}
}

func gapProblem(after journal.Cursor, page *EventPage) (gap *problem) {
	from, next := after.String(), page.Next.String()
	switch {
	case page.Restored:
		gap = api.NewProblem(http.StatusGone, "restored", "problem.events-restored", "after", from, "next", next, "time", timeOf(page.Next.Generation))
	case len(page.Silent) > 0:
		nodes := strings.ReplaceAll(strings.Trim(fmt.Sprint(page.Silent), "[]"), " ", ", ")
		gap = api.NewProblem(http.StatusServiceUnavailable, "unavailable", "problem.events-silent", "after", from, "next", next, "nodes", nodes)
	default:
		gap = api.NewProblem(http.StatusGone, "too-old", "problem.events-old", "after", from, "next", next)
	}
	gap.Next = next
	return gap
}

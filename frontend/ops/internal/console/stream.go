package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

// Bounds of the console's live updates.
const (
	// StreamsMax is how many browsers get a stream of updates at once, well below ConnectionsMax. Others get one update
	// for each request.
	StreamsMax = 32
	// UpdateEvery is the time between two updates of a stream.
	UpdateEvery = time.Second
	// PollEvery is the time between two requests of a browser that has no stream.
	PollEvery = 3 * time.Second
	// UpdateTimeout is how long a browser may take to read an update.
	UpdateTimeout = 5 * time.Second
)

// update is one server-sent event.
type update struct {
	HTML   string       `json:"html"` // the page's template "live"
	Title  string       `json:"title"`
	Clock  string       `json:"clock"`
	Last   bool         `json:"last,omitempty"` // the stream ends on purpose
	Charts *chartUpdate `json:"charts,omitempty"`
}

// stream sends a page's updates as server-sent events, until the browser leaves or the port shuts down.
func (p *Console) stream(w http.ResponseWriter, r *http.Request, page string, next func() (view any, u update)) {
	last := p.streams.Add(1) > StreamsMax || r.Method == http.MethodHead
	defer p.streams.Add(-1)
	l, control := p.locale(r), http.NewResponseController(w)
	w.Header().Set("Content-Type", "text/event-stream")
	tick := time.NewTicker(UpdateEvery)
	defer tick.Stop()
	for {
		view, u := next()
		html, err := p.fragment(l, page, "live", view)
		if err != nil {
			p.Logger.Error("ops: a page cannot be rendered", "page", page, "error", err)
			return
		}
		u.HTML, u.Clock, u.Last = string(html), time.Now().In(l.zone).Format(time.TimeOnly), last
		_ = control.SetWriteDeadline(time.Now().Add(UpdateTimeout))
		fmt.Fprintf(w, "retry: %d\ndata: ", PollEvery.Milliseconds())
		event := json.NewEncoder(w) // one line
		event.SetEscapeHTML(false)
		_ = event.Encode(u)
		if _, err := fmt.Fprintln(w); err != nil || control.Flush() != nil || last {
			return
		}
		select {
		case <-tick.C:
		case <-r.Context().Done():
			return
		case <-p.ShuttingDown(r.Context()):
			return
		}
	}
}

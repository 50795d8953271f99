package console

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"

	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

// callBytesMax bounds the answer of a call that a page makes.
const callBytesMax = 16 << 20

// get is call with the method GET.
func (p *Console) get(visit *http.Request, path string, into any) *api.Problem {
	return p.call(visit, http.MethodGet, path, nil, into)
}

// call makes a call of /api/v1 in this process, as the visitor of a page, so that authentication, forwarding, approval
// and audit are those of the netbank command. The caller escapes what it puts into path. A request that is not nil is
// sent as JSON. The answer is decoded into into, or copied if that is a *recorder. The call ends with the context of visit.
func (p *Console) call(visit *http.Request, method, path string, request, into any) *api.Problem {
	var sent bytes.Buffer
	if request != nil {
		if err := json.NewEncoder(&sent).Encode(request); err != nil {
			return failed(err)
		}
	}
	r, err := http.NewRequestWithContext(visit.Context(), method, path, &sent)
	if err != nil {
		return failed(err)
	}
	r.Host, r.RemoteAddr, r.TLS, r.RequestURI = visit.Host, visit.RemoteAddr, visit.TLS, path
	r.Header.Set("Authorization", visit.Header.Get("Authorization"))
	r.Header.Set("Content-Type", "application/json")
	w := &recorder{header: http.Header{}}
	p.API.ServeHTTP(w, r)
	if why, mark := api.StaleOf(w.header), staleMarkOf(visit); why != nil && mark != nil {
		mark.Store(why)
	}
	switch raw, wantsRaw := into.(*recorder); {
	case w.err != nil:
		return failed(w.err)
	case w.status >= http.StatusMultipleChoices:
		wrong := &api.Problem{Status: w.status, Code: "failed"}
		if json.Unmarshal(w.body.Bytes(), wrong) != nil {
			wrong.Detail = cmp.Or(strings.TrimSpace(w.body.String()), http.StatusText(w.status))
		}
		return wrong
	case wantsRaw:
		*raw = *w
	case into != nil:
		if err := json.Unmarshal(w.body.Bytes(), into); err != nil {
			return failed(err)
		}
	}
	return nil
}

// failed is the problem of a call that the console could not make or read.
func failed(err error) *api.Problem {
	return api.ProblemOf(http.StatusInternalServerError, "failed", phrase.Of(err), phrase.New("remedy.command"))
}

// segment escapes a part of a path. Dots alone would be another path.
func segment(text string) string { return strings.ReplaceAll(url.PathEscape(text), ".", "%2E") }

// staleMark says why one of a page's calls was not answered by the leader; nil: all were.
type staleMark = atomic.Pointer[phrase.Phrase]

type staleMarkKey struct{}

// withStaleMark lets the frame of a page learn of its stale calls.
func withStaleMark(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), staleMarkKey{}, new(staleMark))))
	}
}

func staleMarkOf(visit *http.Request) *staleMark {
	mark, _ := visit.Context().Value(staleMarkKey{}).(*staleMark)
	return mark
}

// statusCode returns the status of a page that shows a problem; 200 if there is none.
func statusCode(p *api.Problem) int {
	if p == nil {
		return http.StatusOK
	}
	return p.Status
}

// recorder keeps the answer of a call.
type recorder struct {
	header http.Header
	status int
	body   bytes.Buffer
	err    error
}

func (w *recorder) Header() http.Header { return w.header }

func (w *recorder) WriteHeader(status int) {
	if w.status < http.StatusOK { // an interim answer is followed by another
		w.status = status
	}
}

func (w *recorder) Write(text []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if w.body.Len()+len(text) > callBytesMax {
		w.err = phrase.Error("error.answer-too-long", "size", api.Megabytes(callBytesMax))
		return 0, w.err
	}
	return w.body.Write(text)
}

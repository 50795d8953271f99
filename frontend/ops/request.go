package ops

import (
	"cmp"
	"io"
	"net/http"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/record"
)

// body reads a request that consists of one JSON object.
func body(w http.ResponseWriter, r *http.Request, into any) bool {
	text, err := io.ReadAll(http.MaxBytesReader(w, r.Body, LineBytesMax))
	if err == nil {
		err = record.Read(text, into)
	}
	if err != nil {
		failWith(w, badBody(phrase.Of(err), LineBytesMax))
	}
	return err == nil
}

func badBody(why *phrase.Phrase, bytesMax int) error {
	return api.Invalid("problem.body", "error", why, "max", bytesMax)
}

func dryRun(r *http.Request) (bool, error) { return boolParameter(r, "dryRun") }

// boolParameter reads a parameter that is 1 or 0.
func boolParameter(r *http.Request, name string) (bool, error) {
	q := r.URL.Query()
	switch v := q.Get(name); {
	case !q.Has(name), v == "0", v == "false":
		return false, nil
	case v == "1", v == "true":
		return true, nil
	default:
		return false, api.Invalid("problem.boolean", "name", name, "value", api.Quote(v))
	}
}

// timeParameter reads a parameter that is a time; 0 means that it is missing.
func timeParameter(r *http.Request, name string) (journal.Millis, error) {
	q := r.URL.Query()
	if !q.Has(name) {
		return 0, nil
	}
	t, err := time.Parse(time.RFC3339, q.Get(name))
	if err != nil {
		return 0, api.Invalid("problem.time", "name", name, "value", api.Quote(q.Get(name)))
	}
	return max(journal.MillisOf(t), 1), nil
}

// optionalReason reads ?reason= for the routes that do not require one.
func optionalReason(r *http.Request) string { return cmp.Or(r.URL.Query().Get("reason"), api.NoReason) }

// checkRequest validates what all actions have in common, and reports whether the request is a dry run.
func checkRequest(r *http.Request, reason string) (dry bool, err error) {
	if dry, err = dryRun(r); err != nil {
		return false, err
	}
	return dry, api.CheckReason(reason)
}

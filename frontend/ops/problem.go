package ops

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"regexp"
	"strings"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

// unavailable is the problem of a node that cannot reach the journal at the moment.
func unavailable(err error, remedy *phrase.Phrase) *problem {
	return api.ProblemOf(http.StatusServiceUnavailable, "unavailable", explainError(err), remedy)
}

// readFailed is the problem of a read from the journal that failed.
func readFailed(err error) *problem { return unavailable(err, phrase.New("remedy.again-or-elsewhere")) }

// unresponsive is the problem of a node that does not report its state, perhaps because its disk hangs.
func unresponsive(remedy *phrase.Phrase) *problem {
	return api.ProblemOf(http.StatusServiceUnavailable, "silent", phrase.New("error.silent", "timeout", GlanceTimeout), remedy)
}

var errSilent = phrase.Error("error.silent-unchanged", "timeout", GlanceTimeout)

// fail answers with a problem.
func fail(w http.ResponseWriter, p *problem) {
	if leaderless, ok := w.(*leaderlessWriter); ok {
		p = leaderless.explain(p)
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(p.Status)
	_ = json.NewEncoder(w).Encode(p)
}

// failWith answers with the problem of an error.
func failWith(w http.ResponseWriter, err error) {
	p, _ := problemOf(err)
	if p.Status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
	fail(w, p)
}

// problemOf converts the error of a change to an answer, and to an outcome for the audit log.
func problemOf(err error) (p *problem, outcome string) {
	with := func(status int, code, remedy string) *problem {
		return api.ProblemOf(status, code, explainError(err), phrase.New(remedy))
	}
	var elsewhere *NotLeader
	switch {
	case errors.As(err, &p) && p.Status >= http.StatusInternalServerError:
		return p, "failed"
	case p != nil:
	case errors.As(err, &elsewhere):
		p = api.ProblemOf(http.StatusConflict, "not-leader", explainError(err), elsewhere.remedy())
		p.Leader, p.Operator = uint32(elsewhere.Leader), elsewhere.Operator
	case errors.Is(err, ErrAlone):
		p = with(http.StatusConflict, "alone", "remedy.peer-addr")
	case errors.Is(err, ErrUnknownNode):
		p = with(http.StatusNotFound, "unknown-node", "problem.no-node.remedy")
	case errors.Is(err, ErrNotAllowed):
		p = with(http.StatusConflict, "not-allowed", "remedy.dry-run")
	case errors.Is(err, cluster.ErrNoLeader):
		p = with(http.StatusServiceUnavailable, "unavailable", "remedy.leaderless")
	case errors.Is(err, errBusy), errors.Is(err, cluster.ErrOverloaded), errors.Is(err, cluster.ErrClosed):
		p = with(http.StatusServiceUnavailable, "unavailable", "remedy.in-a-moment")
	case errors.Is(err, ErrOutcomeUnknown), errors.Is(err, cluster.ErrUnknown), errors.Is(err, context.DeadlineExceeded):
		return with(http.StatusGatewayTimeout, "unknown", "remedy.check-audit"), "unknown"
	default:
		return with(http.StatusInternalServerError, "failed", "remedy.read-log"), "failed"
	}
	return p, "refused"
}

// packages are the names of packages in an error's text. After another word, "cluster: " is part of a sentence.
var packages = regexp.MustCompile(`(^|[:;\n(] ?)((ops|bank|replica|cluster|peer|traffic|scaling): )+`)

// explainError returns the phrase of an error, or else its text without package names.
func explainError(err error) *phrase.Phrase {
	if p := phrase.Of(err); !p.Is(phrase.KeyUntranslated) {
		return p
	}
	return phrase.Untranslated(strings.ReplaceAll(packages.ReplaceAllString(err.Error(), "$1"), "\n", "; "))
}

// noJournal is the answer of a worker to a request that needs a journal. It names a coordinator to ask for the subject, which is
// the key of a phrase.
func (p *port) noJournal(subject string) *problem {
	var (
		leader   journal.NodeID
		operator string
	)
	if p.Cluster != nil {
		leader, operator = p.Cluster.Leader()
	}
	remedy := phrase.New("remedy.coordinator", "what", phrase.New(subject))
	if operator != "" {
		remedy = phrase.New("remedy.coordinator-at", "what", phrase.New(subject), "n", leader, "address", operator)
	}
	t := api.ProblemOf(http.StatusNotFound, "no-journal", phrase.New("error.worker"), remedy)
	t.Leader, t.Operator = uint32(leader), operator
	return t
}

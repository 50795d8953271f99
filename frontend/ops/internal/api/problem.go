package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"unicode"
	"unicode/utf8"

	"netbank/cluster/phrase"
)

// Problem is an error of the API, in the form of RFC 9457.
type Problem struct {
	Status   int       `json:"status"`
	Code     string    `json:"code"`
	Detail   string    `json:"detail"`
	Remedy   string    `json:"remedy,omitempty"`
	Leader   uint32    `json:"leader,omitempty"`   // the node that can do it
	Operator string    `json:"operator,omitempty"` // where that is
	Missing  []Missing `json:"missing,omitempty"`  // while there is no leader
	Next     string    `json:"next,omitempty"`     // the cursor at which the feed of events continues

	DetailPhrase *phrase.Phrase `json:"detailPhrase,omitempty"`
	RemedyPhrase *phrase.Phrase `json:"remedyPhrase,omitempty"`
}

func (p *Problem) Error() string {
	return phrase.Join("join.clauses", p.DetailPhrase, p.RemedyPhrase).String()
}

// ProblemOf returns a problem; remedy may be nil.
func ProblemOf(status int, code string, detail, remedy *phrase.Phrase) *Problem {
	return &Problem{Status: status, Code: code, Detail: detail.String(), Remedy: remedy.String(), DetailPhrase: detail, RemedyPhrase: remedy}
}

// NewProblem returns a problem with the phrases KEY and KEY.remedy, which share their arguments.
func NewProblem(status int, code, key string, args ...any) *Problem {
	return ProblemOf(status, code, phrase.New(key, args...), phrase.New(key+".remedy", args...))
}

// Invalid is NewProblem for a request that is wrong in itself.
func Invalid(key string, args ...any) *Problem {
	return NewProblem(http.StatusBadRequest, "invalid", key, args...)
}

// NotFound is NewProblem for a request about something that does not exist.
func NotFound(key string, args ...any) *Problem {
	return NewProblem(http.StatusNotFound, "not-found", key, args...)
}

// Refuse is NewProblem for a change that cannot be made in the present state.
func Refuse(key string, args ...any) *Problem {
	return NewProblem(http.StatusConflict, "not-allowed", key, args...)
}

// Quote shows the beginning of what a client has sent.
func Quote(value string) string { return fmt.Sprintf("%.40q", value) }

// CheckReason requires a reason, because the next operator reads it in the audit log.
func CheckReason(reason string) error {
	switch n := utf8.RuneCountInString(reason); {
	case strings.TrimSpace(reason) == "":
		return Invalid("problem.no-reason")
	case n > ReasonRunesMax:
		return Invalid("problem.long-reason", "n", n, "max", ReasonRunesMax)
	case !utf8.ValidString(reason), strings.ContainsFunc(reason, unicode.IsControl):
		return Invalid("problem.bad-reason")
	}
	return nil
}

// HeaderStale says in a sentence why the node that answers is not the leader. The answer may then be out of date or incomplete.
const HeaderStale = "Netbank-Stale"

// headerStalePhrase has the JSON of the phrase of HeaderStale.
const headerStalePhrase = "Netbank-Stale-Phrase"

// MarkStale sets HeaderStale.
func MarkStale(h http.Header, why *phrase.Phrase) {
	text, _ := json.Marshal(why) // strings only
	h.Set(HeaderStale, why.Text)
	h.Set(headerStalePhrase, string(text))
}

// StaleOf is the reverse of MarkStale; nil: the leader has answered.
func StaleOf(h http.Header) (why *phrase.Phrase) {
	_ = json.Unmarshal([]byte(h.Get(headerStalePhrase)), &why)
	return why.Or(h.Get(HeaderStale))
}

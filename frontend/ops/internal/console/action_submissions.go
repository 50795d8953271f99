package console

import (
	"net/url"
	"regexp"
	"sync"

	"netbank/frontend/ops/internal/api"
)

// ActionResultsMax is how many results of the console's actions a node remembers. An older preview that is sent again
// counts only if everything is as it showed.
const ActionResultsMax = 256

// submissionID matches what rand.Text returns.
var submissionID = regexp.MustCompile(`^[A-Z2-7]{26,64}$`)

// actionResult is an action for which the API has been called.
type actionResult struct {
	action  *action
	values  url.Values
	plan    *actionPlan
	reason  string
	problem *api.Problem
	owner   string // the CSRF token of the session that has asked; no other sees the result, which may have a code
}

// submissions lets each preview be confirmed once. The zero value is ready.
type submissions struct {
	mu      sync.Mutex
	running map[string]chan struct{} // at most one for each request
	results map[string]*actionResult
	order   []string // of results, oldest first
}

// claim waits while another request has the submission. It returns false if there is a result; otherwise the caller must
// call finish.
func (s *submissions) claim(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.running[id] != nil {
		finished := s.running[id]
		s.mu.Unlock()
		<-finished
		s.mu.Lock()
	}
	if s.results[id] != nil {
		return false
	}
	if s.running == nil {
		s.running, s.results = map[string]chan struct{}{}, map[string]*actionResult{}
	}
	s.running[id] = make(chan struct{})
	return true
}

// finish ends a claim. With a nil result, the submission can be claimed again.
func (s *submissions) finish(id string, result *actionResult) {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.running[id])
	delete(s.running, id)
	if result == nil {
		return
	}
	s.results[id], s.order = result, append(s.order, id)
	if len(s.order) > ActionResultsMax {
		delete(s.results, s.order[0])
		s.order = s.order[1:]
	}
}

// result returns the result of a submission; nil: there is none, or it has been forgotten.
func (s *submissions) result(id string) *actionResult {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.results[id]
}

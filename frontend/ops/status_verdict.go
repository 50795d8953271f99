package ops

import (
	"slices"

	"netbank/cluster/gate"
	"netbank/cluster/phrase"
	"netbank/cluster/verdict"
	"netbank/frontend/ops/internal/api"
	"netbank/internal/health"
)

// judge joins the verdict on the cluster with this node's checks. The console and the commands only print the result.
func (s *nodeStatus) judge() {
	whole, headline := s.clusterVerdict()
	own, ownHeadline := s.nodeVerdict()
	rank := []verdict.Level{verdict.Good, verdict.Degraded, verdict.Unknown, verdict.Failing}
	s.VerdictLevel = whole
	s.VerdictScope = health.Cluster
	switch {
	case slices.Index(rank, own) > slices.Index(rank, whole):
		s.VerdictLevel = own
		s.VerdictScope = health.Node
		headline = ownHeadline
	case own == whole:
		headline = ownHeadline // Health has the other one
	case s.onlyNodesDown():
		s.VerdictLevel = verdict.Good // "Payments are getting through, but …"
	}
	if s.Health == nil {
		s.VerdictScope = health.Node
	}
	s.VerdictPhrase = headline
	s.Verdict = headline.String()
}

func (s *nodeStatus) onlyNodesDown() bool {
	return s.Health != nil && s.Health.Cause == verdict.NodeDown && s.refusal() == nil
}

// clusterVerdict returns the monitor's level. Without a monitor, a refusal makes it degraded.
func (s *nodeStatus) clusterVerdict() (verdict.Level, *phrase.Phrase) {
	switch refusal := s.refusal(); {
	case s.Health != nil:
		return s.Health.Level, refusal.Or(s.Health.Text.Headline) // Health has its cause, from which it is translated
	case refusal != nil:
		return verdict.Degraded, refusal
	}
	return verdict.Good, nil
}

// nodeVerdict judges what only this node knows: its checks, and whether it has a leader.
func (s *nodeStatus) nodeVerdict() (verdict.Level, *phrase.Phrase) {
	leaderless := s.Cluster != nil && !s.Cluster.Alone && s.Cluster.Leader == 0
	switch failing := slices.ContainsFunc(s.Checks, s.stopsPayments); {
	case failing && leaderless: // the others may have a leader
		return verdict.Failing, phrase.New("verdict.failing-here")
	case failing:
		return verdict.Failing, phrase.New("verdict.failing")
	case leaderless, s.electing: // the verdict on the cluster is the last leader's
		return verdict.Unknown, phrase.New("verdict.electing")
	case len(s.onlyHere) > 0:
		return verdict.Degraded, phrase.New("verdict.others-serve")
	}
	return verdict.Good, phrase.New("verdict.well")
}

// stopsPayments reports whether a check has failed, and no other node can take this one's customers.
func (s *nodeStatus) stopsPayments(c Checked) bool {
	switch {
	case c.OK:
		return false
	case !slices.Contains(s.onlyHere, c.Name):
		return true
	case s.Cluster == nil:
		return false
	}
	others, _ := api.Without(s.Cluster, s.Cluster.Self)
	return others == 0
}

// refusal returns the headline of what is being refused; nil: nothing that payments need.
func (s *nodeStatus) refusal() *phrase.Phrase {
	plan := gate.Plan.String()
	switch confirm := s.refused(gate.Confirm); {
	case confirm != "" && s.accepts:
		return phrase.New("verdict.only-book-by", "code", phrase.Word("word.refusal", confirm))
	case confirm != "":
		return phrase.New("verdict.confirmations", "code", phrase.Word("word.refusal", confirm))
	case s.refused(gate.SignIn) == plan:
		return phrase.New("verdict.sign-in-closed", "code", phrase.Word("word.refusal", plan))
	case s.Storage.Full():
		return phrase.New("verdict.bank-full")
	case s.Restored != nil:
		return phrase.New("verdict.held")
	}
	return nil
}

// refused returns why a class is refused; empty: it is not.
func (s *nodeStatus) refused(class gate.Class) string {
	for _, c := range s.Classes {
		if c.Class == class.String() {
			return c.Refused
		}
	}
	return ""
}

func (s *nodeStatus) local() *verdict.Local {
	l := &verdict.Local{Held: s.Restored != nil}
	for _, c := range s.Classes {
		if c.Refused == gate.Plan.String() {
			l.Closed = append(l.Closed, c.Class)
		}
	}
	return l
}

package ops

import (
	"net/http"
	"time"

	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

func findNode(m *Members, node uint32) (Node, error) {
	for _, n := range m.Nodes {
		if n.Node == node {
			return n, nil
		}
	}
	return Node{}, api.NewProblem(http.StatusNotFound, "unknown-node", "problem.no-node", "n", node)
}

// leading reports whether the node that was asked is the leader, and can therefore foresee a change.
func leading(m *Members) bool { return m.Leader != 0 && m.Leader == m.Self }

// elsewhere is the first line of a dry run on a node that does not lead.
func elsewhere(m *Members) sentences {
	switch {
	case leading(m):
		return nil
	case m.Leader == 0:
		return sentences{phrase.New("effect.no-leader")}
	}
	return sentences{phrase.New("effect.not-leader", "n", m.Leader)}
}

// previewRemove describes the effect of removing a node, or returns why it is refused.
func previewRemove(m *Members, node uint32, force, joinByKey bool) (sentences, error) {
	n, err := findNode(m, node)
	if err != nil {
		return nil, err
	}
	if n.Leader && n.Self {
		return nil, api.Refuse("problem.remove-leader", "n", node)
	}
	what := phrase.Word("word.role", n.Role)
	if n.Address != "" {
		what = phrase.New("effect.role-at", "role", what, "address", n.Address)
	}
	effect := append(elsewhere(m), phrase.New("effect.remove", "n", node, "what", what))
	if joinByKey && n.Role == RoleWorker {
		effect = append(effect, phrase.New("effect.remove-rejoins"))
	}
	if n.State == NodeUp && n.Draining == nil {
		effect = append(effect, phrase.New("effect.remove-serving", "n", node))
	}
	if !n.Voter {
		return append(effect, phrase.New("effect.remove-no-vote")), nil
	}
	left, majority, up := m.Voters-1, (m.Voters-1)/2+1, m.VotersUp
	if n.State == NodeUp {
		up--
	}
	effect = append(effect, phrase.New("effect.voters-left", "left", left, "majority", majority))
	if !leading(m) {
		return effect, nil
	}
	effect = append(effect, phrase.New("effect.voters-up", "up", up))
	if up < majority {
		if !force {
			return nil, api.Refuse("problem.remove-majority", "n", node, "up", up, "left", left, "needed", majority)
		}
		effect = append(effect, phrase.New("effect.forced-stop"))
	}
	return effect, nil
}

// previewPromote describes the effect of promoting a node, or returns why it is refused.
func previewPromote(m *Members, node uint32) (sentences, error) {
	n, err := findNode(m, node)
	switch {
	case err != nil:
		return nil, err
	case n.Role == RoleWorker:
		return nil, api.Refuse("problem.promote-worker", "n", node)
	case n.Voter:
		return append(elsewhere(m), phrase.New("effect.has-vote", "n", node)), nil
	}
	effect := append(elsewhere(m), phrase.New("effect.promote", "n", node))
	return append(effect, phrase.New("effect.voters", "voters", m.Voters+1, "majority", (m.Voters+1)/2+1)), nil
}

// previewDrain describes the effect of draining a node, or returns why it is refused.
func previewDrain(m *Members, node uint32, force bool) (sentences, error) {
	n, err := findNode(m, node)
	if err != nil {
		return nil, err
	}
	effect := elsewhere(m)
	if risk := m.QuorumRisk(node); risk != nil {
		effect = append(effect, phrase.Warning(risk))
	}
	serve, lead := api.Without(m, node)
	switch {
	case n.Draining != nil:
		return append(effect, phrase.New("effect.drained-already", "n", node, "time", *n.Draining)), nil
	case serve == 0 && !force:
		return nil, api.Refuse("problem.last-node", "n", node)
	case serve == 0:
		return append(effect, phrase.New("effect.drain-last", "n", node)), nil
	}
	effect = append(effect, phrase.New("effect.drain", "n", node))
	switch {
	case n.Leader && lead > 0:
		effect = append(effect, phrase.New("effect.hands-over"))
	case n.Leader && m.Voters > 1 && m.VotersUp != 1:
		effect = append(effect, phrase.New("effect.stays-leader"))
	case n.Leader:
		effect = append(effect, phrase.New("effect.only-leader"))
	}
	return append(effect, phrase.New("effect.others-take", "n", serve, "node", node)), nil
}

// previewUndrain describes the effect of undraining a node.
func previewUndrain(m *Members, node uint32) (sentences, error) {
	n, err := findNode(m, node)
	switch {
	case err != nil:
		return nil, err
	case n.Draining == nil && m.Leader != 0:
		return append(elsewhere(m), phrase.New("effect.not-drained", "n", node)), nil
	}
	return append(elsewhere(m), phrase.New("effect.undrain", "n", node)), nil
}

// previewLead describes the effect of changing the leader, or returns why it is refused.
func previewLead(m *Members, to uint32) (sentences, error) {
	who := phrase.New("effect.best-coordinator")
	if to != 0 {
		n, err := findNode(m, to)
		switch {
		case err != nil:
			return nil, err
		case !n.Voter:
			return nil, api.Refuse("problem.lead-no-vote", "n", to)
		case n.Leader:
			return append(elsewhere(m), phrase.New("effect.leads-already", "n", to)), nil
		case n.State == NodeDown:
			return nil, api.Refuse("problem.lead-down", "n", to)
		}
		who = phrase.New("node", "n", to)
	}
	if m.Voters < 2 {
		return nil, api.Refuse("problem.lead-alone")
	}
	from := phrase.New("effect.the-leader")
	if m.Leader != 0 {
		from = phrase.New("node", "n", m.Leader)
	}
	return append(elsewhere(m), phrase.New("effect.lead", "from", from, "to", who),
		phrase.New("effect.lead-waits")), nil
}

// previewRotate describes the effect of rotating the certificate authority.
func previewRotate(m *Members) sentences {
	effect := elsewhere(m)
	if m.Authority != nil && m.Authority.Rotation != "" {
		return append(effect, phrase.New("effect.rotating"))
	}
	effect = append(effect,
		phrase.New("effect.rotate"),
		phrase.New("effect.rotate-seconds"),
		phrase.New("effect.rotate-tokens"))
	for _, n := range m.Nodes {
		if n.State == NodeDown {
			effect = append(effect, phrase.New("effect.rotate-waits", "n", n.Node))
		}
	}
	return effect
}

// previewToken describes what a join token allows.
func previewToken(m *Members, t TokenTerms, now time.Time) sentences {
	effect := append(elsewhere(m), phrase.New("effect.token", "n", t.Uses, "role", phrase.Word("word.role", t.Role), "time", now.Add(t.Lifetime)))
	if t.Role == RoleCoordinator {
		return append(effect, phrase.New("effect.token-coordinator"))
	}
	return append(effect, phrase.New("effect.token-worker"))
}

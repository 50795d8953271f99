package ops

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"

	"netbank/internal/health"
)

// leaderViewBytesMax bounds the leader's status or list of members, which has up to about a thousand nodes.
const leaderViewBytesMax = 8 << 20

// askLeader returns the leader's answer to a read about itself; nil: this node leads, or got none within ReadDialTimeout.
func askLeader[T Status | Members](p *port, r *http.Request) *T {
	if p.Peers == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), ReadDialTimeout)
	defer cancel()
	_, conn, err := p.connectForRead(ctx)
	if err != nil {
		return nil
	}
	defer conn.Close()
	out, err := http.NewRequestWithContext(ctx, http.MethodGet, r.URL.Path, nil)
	if err != nil {
		return nil
	}
	address(out, r)
	resp, err := over(conn).RoundTrip(out)
	if err != nil {
		return nil
	}
	defer resp.Body.Close()
	view := new(T)
	if resp.StatusCode != http.StatusOK || json.NewDecoder(io.LimitReader(resp.Body, leaderViewBytesMax)).Decode(view) != nil {
		return nil
	}
	return view
}

// adoptMembers replaces what this node knows of the members with what the leader knows. Self stays the node that was asked.
func adoptMembers(m, theirs *Members) {
	if theirs == nil || !leading(theirs) || !m.Well { // trouble that only this node knows of must not be hidden
		return
	}
	own := *m
	*m = *theirs
	m.Self = own.Self
	for i := range m.Nodes {
		m.Nodes[i].Self = m.Nodes[i].Node == own.Self
	}
	// The leader leaves its own warnings out of the list.
	for _, a := range own.Advice {
		if health.Of(a.Phrase).Node == m.Leader && !slices.ContainsFunc(m.Advice, func(b Advice) bool { return b.Text == a.Text }) {
			m.Advice = append(m.Advice, a)
		}
	}
}

// adopt adds the figures that only the leader has.
func (s *nodeStatus) adopt(theirs *Status) {
	if theirs == nil || theirs.Role != "leader" {
		return
	}
	s.FiguresFrom, s.LeaderAdvice, s.Archive = theirs.Node, theirs.LeaderAdvice, theirs.Archive
	s.Seats, s.Limit, s.Stalled, s.Obstacle, s.Bottleneck = theirs.Seats, theirs.Limit, theirs.Stalled, theirs.Obstacle, theirs.Bottleneck
	s.LeaderAdvicePhrases, s.ObstaclePhrase = theirs.LeaderAdvicePhrases, theirs.ObstaclePhrase
	s.CutOff = slices.DeleteFunc(theirs.CutOff, func(node uint32) bool { return node == s.Node })
	s.NoLimits, s.ReferenceRange, s.OutboxLagSeconds = theirs.NoLimits, theirs.ReferenceRange, theirs.OutboxLagSeconds
	s.LimitReason = theirs.LimitReason
	s.Backlog = theirs.Backlog
	s.NoImportApproval = theirs.NoImportApproval
	s.NoNewRecordApproval = theirs.NoNewRecordApproval
	if theirs.Upgrade != nil {
		s.Upgrade = theirs.Upgrade
	}
	s.Classes = slices.Clone(s.Classes) // concurrent requests share them, and the line
	for i := range min(len(s.Classes), len(theirs.Classes)) {
		own, leaders := &s.Classes[i], &theirs.Classes[i]
		own.Queued, own.Inside, own.WaitMillis = leaders.Queued, leaders.Inside, leaders.WaitMillis
	}
	if s.Line != nil && theirs.Line != nil {
		s.Line = new(*s.Line)
		s.Line.There, s.Line.Carried, s.Line.NoShows = theirs.Line.There, theirs.Line.Carried, theirs.Line.NoShows
	}
	if s.Cluster != nil {
		adoptMembers(s.Cluster, theirs.Cluster)
	}
}

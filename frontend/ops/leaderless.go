package ops

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/cluster/replica"
	"netbank/frontend/ops/internal/api"
)

// Bounds of the search for missing coordinators, which a node makes while it knows no leader.
const (
	// MissingAfter is how long a coordinator may take to accept a connection before it counts as missing.
	MissingAfter = 500 * time.Millisecond
	// missingKeptFor is how long the result is used again.
	missingKeptFor = time.Second
)

// LeaderlessReadTimeout is how long a short read takes in all while the leader cannot be asked. Otherwise some would wait for
// the next leader.
const LeaderlessReadTimeout = 950 * time.Millisecond

// quorumCheck is the result of a search for missing coordinators.
type quorumCheck struct {
	voters  int
	missing []Missing
	removed bool // this node is no member, so the others refuse it and are not missing
	at      time.Time
}

// checkQuorum connects to all other voters, because without a leader no node knows which of them run.
func (p *port) checkQuorum() quorumCheck {
	if last := p.lastQuorum.Load(); last != nil && time.Since(last.at) < missingKeptFor {
		return *last
	}
	quorum, _, _ := p.quorumProbe.call(func() (quorum quorumCheck) {
		nodes, err := p.Cluster.Nodes() // the list is valid with an error too
		if errors.Is(err, replica.ErrNotMember) {
			return quorumCheck{removed: true}
		}
		ctx, cancel := context.WithTimeout(context.Background(), MissingAfter)
		defer cancel()
		silent := make([]bool, len(nodes))
		var dials sync.WaitGroup
		for i := range nodes {
			if !nodes[i].Voter {
				continue
			}
			if quorum.voters++; nodes[i].Self {
				continue
			}
			dials.Go(func() {
				conn, err := p.Peers.DialOperator(ctx, nodes[i].Node)
				if err == nil {
					conn.Close()
				}
				silent[i] = err != nil
			})
		}
		dials.Wait()
		for i := range nodes {
			if silent[i] {
				quorum.missing = append(quorum.missing, Missing{Node: uint32(nodes[i].Node), Address: nodes[i].Address})
			}
		}
		slices.SortFunc(quorum.missing, func(a, b Missing) int { return int(a.Node) - int(b.Node) })
		quorum.at = time.Now()
		p.lastQuorum.Store(&quorum)
		return quorum
	})
	return quorum
}

// missingForQuorum returns verdict.Local.Missing.
func (p *port) missingForQuorum() (nodes []uint32) {
	if p.Peers == nil {
		return nil
	}
	if quorum := p.checkQuorum(); quorum.needed() > 0 {
		for _, m := range quorum.missing {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// needed returns how many of the missing coordinators must come back for a quorum.
func (c quorumCheck) needed() int { return c.voters/2 + 1 - (c.voters - len(c.missing)) }

// finding says why there is no leader.
func (c quorumCheck) finding() *phrase.Phrase {
	if c.removed {
		return phrase.New("quorum.removed")
	}
	text := phrase.New("quorum.reached", "up", c.voters-len(c.missing), "voters", c.voters, "majority", c.voters/2+1)
	var names []*phrase.Phrase
	for _, m := range c.missing {
		names = append(names, phrase.New("node-at", "n", m.Node, "address", m.Address))
	}
	if names != nil {
		text = phrase.New("quorum.missing", "reached", text, "nodes", phrase.Join("join.items", names...))
	}
	if c.needed() > 0 {
		return phrase.New("quorum.lost", "text", text)
	}
	return phrase.New("quorum.electing", "text", text)
}

// remedy says what to do first.
func (c quorumCheck) remedy() *phrase.Phrase {
	if c.removed {
		return phrase.New("remedy.removed")
	}
	if c.needed() <= 0 {
		return phrase.New("remedy.election")
	}
	return phrase.New("remedy.start-missing", "n", c.needed())
}

// addMissing tells which coordinators are missing, if there is no leader.
func (p *port) addMissing(m *Members) {
	if p.Peers == nil || m.Leader != 0 || m.Voters == 0 {
		return
	}
	quorum := p.checkQuorum()
	if quorum.voters == 0 {
		return
	}
	m.Missing = quorum.missing
	for i := range m.Nodes {
		switch n := &m.Nodes[i]; {
		case slices.ContainsFunc(quorum.missing, func(gone Missing) bool { return gone.Node == n.Node }):
			n.State, n.Ready = NodeDown, false
		case n.Voter:
			n.State = NodeUp
		}
	}
	if len(m.Advice) > 0 { // the first is that of judgeQuorum
		advice := phrase.Join("join.sentences", phrase.Sentence(quorum.finding()), phrase.Sentence(quorum.remedy()))
		m.Advice[0].Text, m.Advice[0].Phrase = advice.Text, advice
	}
}

// explainingNoLeader is for a route that this node always answers itself, but that may need the leader to do so.
func (p *port) explainingNoLeader(asked route, local http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if leader, _ := p.Cluster.Leader(); leader != 0 {
			local(w, r)
			return
		}
		p.answerWithoutLeader(w, r, asked, local, attempt{began: time.Now(), err: errNoLeader})
	}
}

// attempt is an attempt to reach the leader that has failed.
type attempt struct {
	began  time.Time
	leader journal.NodeID // 0: none is known
	err    error
}

// answerWithoutLeader lets this node answer a call that was meant for the leader.
func (p *port) answerWithoutLeader(w http.ResponseWriter, r *http.Request, asked route, local http.HandlerFunc, tried attempt) {
	leader, err := tried.leader, tried.err
	out := &leaderlessWriter{ResponseWriter: w}
	switch {
	case errors.Is(err, errSecondHop):
		api.MarkStale(w.Header(), phrase.New("quorum.leader-new", "n", leader))
		local(w, r)
		return
	case leader != 0:
		out.finding = phrase.New("quorum.leader-silent", "n", leader)
		out.remedy = phrase.New("remedy.leader-silent")
	default:
		quorum := p.checkQuorum()
		out.finding, out.remedy, out.missing = quorum.finding(), quorum.remedy(), quorum.missing
	}
	api.MarkStale(w.Header(), out.finding)
	switch dry, _ := dryRun(r); {
	case !asked.long && isRead(r):
		out.serveWithin(max(LeaderlessReadTimeout-time.Since(tried.began), LeaderlessReadTimeout-ReadDialTimeout), local, r)
	case asked.long && !isRead(r) && !dry && leader == 0: // each line of an import would fail by itself
		failWith(out, unavailable(phrase.Error("error.not-imported"), nil))
	default:
		local(out, r)
	}
}

// leaderlessWriter is the ResponseWriter of a call that could not reach the leader. fail lets it explain that.
type leaderlessWriter struct {
	http.ResponseWriter
	finding, remedy *phrase.Phrase
	missing         []Missing
}

// Unwrap is for http.ResponseController.
func (w *leaderlessWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// serveWithin answers with a problem if local takes too long.
func (w *leaderlessWriter) serveWithin(limit time.Duration, local http.HandlerFunc, r *http.Request) {
	text, _ := json.Marshal(w.explain(unavailable(phrase.Error("error.needs-leader"), nil)))
	w.Header().Set("Content-Type", "application/problem+json") // an answer in time replaces it
	http.TimeoutHandler(http.HandlerFunc(func(buffer http.ResponseWriter, r *http.Request) {
		buffered := *w
		buffered.ResponseWriter = buffer
		local(&buffered, r)
	}), limit, string(text)).ServeHTTP(w, r)
}

// explain adds the cause and the first remedy to the problems that the lack of a leader causes.
func (w *leaderlessWriter) explain(p *problem) *problem {
	remedy := w.remedy
	switch p.Code {
	case "no-journal":
		p = &problem{Status: http.StatusServiceUnavailable, Code: "unavailable", DetailPhrase: p.DetailPhrase}
	case "unknown":
		remedy = phrase.New("remedy.then", "first", remedy, "second", p.RemedyPhrase)
	case "unavailable", "not-leader":
	default:
		return p
	}
	out := api.ProblemOf(p.Status, p.Code, phrase.Join("join.clauses", p.DetailPhrase, w.finding), remedy)
	out.Leader, out.Operator, out.Missing = p.Leader, p.Operator, w.missing
	return out
}

package ops

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

func (p *port) clusterRoutes() []route {
	return []route{
		{pattern: "GET /api/v1/cluster", handle: p.cluster, token: true, local: true},
		{pattern: "POST /api/v1/cluster/tokens", handle: p.newToken, token: true},
		{pattern: "POST /api/v1/cluster/nodes/{node}/remove", handle: p.removeNode, token: true},
		{pattern: "POST /api/v1/cluster/nodes/{node}/promote", handle: p.promoteNode, token: true},
		{pattern: "POST /api/v1/cluster/nodes/{node}/drain", handle: p.drainNode, token: true},
		{pattern: "POST /api/v1/cluster/nodes/{node}/undrain", handle: p.undrainNode, token: true},
		{pattern: "POST /api/v1/cluster/lead", handle: p.lead, token: true},
		{pattern: "POST /api/v1/cluster/authority/rotate", handle: p.rotateAuthority, token: true},
	}
}

func (p *port) cluster(w http.ResponseWriter, r *http.Request) {
	leader := askLeader[Members](p, r)
	m, ok := p.membersNow(p.readiness())
	if !ok {
		fail(w, unresponsive(phrase.New("remedy.other-node")))
		return
	}
	adoptMembers(&m, leader)
	answer(w, http.StatusOK, m)
}

func (p *port) newToken(w http.ResponseWriter, r *http.Request) {
	in := TokenRequest{Uses: 1, LifetimeSeconds: int64(TokenLifetimeDefault / time.Second)}
	if !body(w, r, &in) {
		return
	}
	terms := TokenTerms{Role: in.Role, Uses: in.Uses, Reason: in.Reason}
	if err := checkTokenRequest(&in, &terms); err != nil {
		failWith(w, err)
		return
	}
	var end time.Time
	p.perform(w, r, action{
		name: "token", reason: in.Reason, attributes: []any{"role", terms.Role, "uses", terms.Uses, "lifetime", terms.Lifetime.String()},
		preview: func(m *Members) (sentences, error) { return previewToken(m, terms, time.Now()), nil },
		do: func(ctx context.Context, done *Change) (err error) {
			end = time.Now().Add(terms.Lifetime).UTC().Truncate(time.Second)
			done.Token, err = p.Cluster.NewToken(ctx, terms)
			done.Expires = &end
			return err
		},
	})
}

func checkTokenRequest(in *TokenRequest, terms *TokenTerms) error {
	switch {
	case in.Role != RoleWorker && in.Role != RoleCoordinator:
		return api.Invalid("problem.role", "value", api.Quote(in.Role))
	case in.Uses < 1 || in.Uses > TokenUsesMax:
		return api.Invalid("problem.uses", "n", in.Uses, "max", TokenUsesMax)
	case in.LifetimeSeconds < 1 || in.LifetimeSeconds > int64(TokenLifetimeMax/time.Second):
		return api.Invalid("problem.lifetime", "n", in.LifetimeSeconds, "max", int64(TokenLifetimeMax/time.Second))
	}
	terms.Lifetime = time.Duration(in.LifetimeSeconds) * time.Second
	return nil
}

func (p *port) removeNode(w http.ResponseWriter, r *http.Request) {
	node, in, ok := nodeRequest(w, r)
	if !ok {
		return
	}
	p.perform(w, r, action{
		name: "remove", reason: in.Reason, attributes: []any{"node", node, "force", in.Force},
		preview: func(m *Members) (sentences, error) { return previewRemove(m, node, in.Force, p.JoinByKey) },
		do: func(ctx context.Context, _ *Change) error {
			return p.Cluster.RemoveNode(ctx, journal.NodeID(node), in.Force, in.Reason)
		},
	})
}

func (p *port) promoteNode(w http.ResponseWriter, r *http.Request) {
	node, in, ok := nodeRequest(w, r)
	if !ok {
		return
	}
	if in.Force {
		failWith(w, api.Invalid("problem.force-promotion"))
		return
	}
	p.perform(w, r, action{
		name: "promote", reason: in.Reason, attributes: []any{"node", node},
		preview: func(m *Members) (sentences, error) { return previewPromote(m, node) },
		do: func(ctx context.Context, _ *Change) error {
			return p.Cluster.PromoteNode(ctx, journal.NodeID(node), in.Reason)
		},
	})
}

func (p *port) drainNode(w http.ResponseWriter, r *http.Request) { p.drain(w, r, true) }

func (p *port) undrainNode(w http.ResponseWriter, r *http.Request) { p.drain(w, r, false) }

// errDrainAlone refuses to drain or undrain a node that runs alone.
var errDrainAlone = api.Refuse("problem.drain-alone")

func (p *port) drain(w http.ResponseWriter, r *http.Request, on bool) {
	node, in, ok := nodeRequest(w, r)
	if !ok {
		return
	}
	name := "undrain"
	if on {
		name = "drain"
	}
	p.perform(w, r, action{
		name: name, reason: in.Reason, standalone: true, selfAudited: true, attributes: []any{"node", node, "force", in.Force},
		preview: func(m *Members) (sentences, error) {
			switch {
			case m.Alone:
				return nil, errDrainAlone
			case on:
				return previewDrain(m, node, in.Force)
			}
			return previewUndrain(m, node)
		},
		do: func(ctx context.Context, _ *Change) error {
			return p.Cluster.DrainNode(ctx, journal.NodeID(node), on, caller(r), in.Reason)
		},
	})
}

func (p *port) lead(w http.ResponseWriter, r *http.Request) {
	var in LeadRequest
	if !body(w, r, &in) {
		return
	}
	heir := any(in.Node)
	if in.Node == 0 {
		heir = "the one that is most up to date"
	}
	p.perform(w, r, action{
		name: "lead", reason: in.Reason, attributes: []any{"node", heir},
		preview: func(m *Members) (sentences, error) { return previewLead(m, in.Node) },
		do: func(ctx context.Context, _ *Change) error {
			return p.Cluster.TransferLeadership(ctx, journal.NodeID(in.Node), in.Reason)
		},
	})
}

func (p *port) rotateAuthority(w http.ResponseWriter, r *http.Request) {
	var in RotateRequest
	if !body(w, r, &in) {
		return
	}
	p.perform(w, r, action{
		name: "rotate-authority", reason: in.Reason,
		preview: func(m *Members) (sentences, error) { return previewRotate(m), nil },
		do:      func(ctx context.Context, _ *Change) error { return p.Cluster.RotateAuthority(ctx, in.Reason) },
	})
}

func nodeRequest(w http.ResponseWriter, r *http.Request) (node uint32, in NodeRequest, ok bool) {
	n, err := strconv.ParseUint(r.PathValue("node"), 10, 32)
	if err != nil || n == 0 {
		failWith(w, api.Invalid("problem.node-number", "value", api.Quote(r.PathValue("node"))))
		return 0, in, false
	}
	return uint32(n), in, body(w, r, &in)
}

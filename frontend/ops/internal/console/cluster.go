package console

import (
	"net/http"

	"netbank/frontend/ops/internal/api"
)

type clusterView struct {
	Banner  *banner
	Members *api.Members // nil: the node did not answer in time
	Title   string
	MayAct  bool
}

func (p *Console) clusterView(r *http.Request, patient bool) *clusterView {
	l, s := p.locale(r), p.status(patient)
	v := &clusterView{Banner: p.bannerOf(l, &s), Members: s.Cluster}
	v.MayAct = v.Members != nil && !v.Members.Alone && p.visitor(r).MayAct
	if v.Title = v.Banner.Title; v.Banner.Tone() == "good" && v.Members != nil && !v.Members.Well {
		v.Title = l.plain(v.Members.VerdictPhrase.Or(v.Members.Verdict))
	}
	return v
}

func (p *Console) clusterPage(w http.ResponseWriter, r *http.Request) {
	p.render(w, r, http.StatusOK, "cluster", p.clusterView(r, false))
}

func (p *Console) clusterUpdates(w http.ResponseWriter, r *http.Request) {
	p.stream(w, r, "cluster", func() (any, update) {
		v := p.clusterView(r, true)
		return v, update{Title: v.Title}
	})
}

// Behind returns how many journal entries a node is behind the leader; 0 if that is not known.
func (*clusterView) Behind(n api.Node) uint64 {
	if n.Lag == nil {
		return 0
	}
	return *n.Lag
}

// Lags reports whether a node is far enough behind for a warning.
func (v *clusterView) Lags(n api.Node) bool { return v.Behind(n) > api.LagWarnEntries }

package ops

import (
	"maps"
	"net/http"
	"slices"

	"netbank/frontend/ops/internal/console"
)

// consoleRoutes returns the routes of the console, whose pages call the API at mux.
func (p *port) consoleRoutes(mux http.Handler) (all []route) {
	c := console.Config{
		API: mux, Authenticate: p.authenticate, Refused: p.refused, ShuttingDown: shuttingDown, Monitor: p.Monitor, Logger: p.Logger,
		HolderOf: p.holderOf, SignOut: p.signOut,
		OwnStatus: func() (Status, bool) { return p.statusWith(nil) }, FollowsAnother: p.followsAnother,
		Tokens:   func() (operator, support string) { now := p.Tokens(); return now.Operator, now.Support },
		BankName: p.BankName, ChineseBankName: p.ChineseBankName, Version: p.Version, Location: p.Location, Extra: slices.Sorted(maps.Keys(p.Extra)),
	}
	if p.Levers != nil {
		c.OwnActs = p.acts
	}
	pages := console.New(c)
	for _, r := range p.routes() {
		if r.form != nil {
			pages.Offer(r.pattern, r.form, r.staff)
		}
	}
	for _, r := range pages.Routes() {
		all = append(all, route{pattern: r.Pattern, handle: r.Handle, long: r.Long})
	}
	return all
}

// followsAnother reports whether another node is known to lead.
func (p *port) followsAnother() bool {
	if p.Peers == nil {
		return false
	}
	leader, _ := p.Cluster.Leader()
	return leader != 0 && leader != p.Peers.ID()
}

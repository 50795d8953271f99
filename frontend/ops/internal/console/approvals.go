package console

import (
	"net/http"

	"netbank/frontend/ops/internal/api"
)

type approvalsView struct {
	Problem *api.Problem
	MayAct  bool
	api.Approvals
	api.Operators
}

// approvalsPage shows the requests that wait for a second operator, and who has a personal token.
func (p *Console) approvalsPage(w http.ResponseWriter, r *http.Request) {
	v := approvalsView{MayAct: p.visitor(r).MayAct}
	if v.Problem = p.get(r, "/api/v1/approvals", &v.Approvals); v.Problem == nil {
		v.Problem = p.get(r, "/api/v1/operators", &v.Operators)
	}
	p.render(w, r, statusCode(v.Problem), "approvals", &v)
}

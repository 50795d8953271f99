package console

import (
	"net/http"
	"strconv"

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

// approving makes a plan the approval of one request.
func (a *actionPlan) approving(request uint64) *actionPlan {
	number := strconv.FormatUint(request, 10)
	a.path, a.command = "/api/v1/approvals/"+number+"/approve", []string{"approvals", "approve", number}
	a.body = func(reason string) any { return api.ReasonRequest{Reason: reason} }
	return a
}

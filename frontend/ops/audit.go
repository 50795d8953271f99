package ops

import (
	"fmt"
	"net/http"
	"strings"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/ops/internal/api"
)

func (p *port) auditEvents(w http.ResponseWriter, _ *http.Request) {
	if !p.requireSettings(w) {
		return
	}
	acts, err := p.acts()
	if err != nil {
		failWith(w, err)
		return
	}
	answer(w, http.StatusOK, api.Audit{Acts: acts})
}

// acts returns the newest audit events in this node's journal.
func (p *port) acts() ([]Act, error) {
	stored, err := p.Levers.Acts(ActsMax)
	all := make([]Act, len(stored))
	for i, a := range stored {
		all[i] = Act{
			Number: a.Number, At: timeOf(a.At), Verb: a.Verb, Operator: a.Operator, Approver: a.Approver, Reason: a.Reason, Detail: a.Detail,
			Node: uint32(a.Node), From: a.From, To: a.To, Until: timeOrNil(a.Until),
		}
	}
	return all, err
}

// audit logs the beginning or the end of a command. No attribute may be a secret.
func (p *port) audit(r *http.Request, verb, outcome string, attributes ...any) {
	p.metrics.actions.WithLabelValues(verb, outcome).Inc()
	all := append([]any{"verb", verb, "outcome", outcome, "who", caller(r), "from", r.RemoteAddr}, attributes...)
	p.Logger.Info("ops: audit", all...)
}

// commitAuditEvent writes an operator's change to the audit log in the journal. If that fails, the change is still in the node's
// log.
func (p *port) commitAuditEvent(r *http.Request, verb, reason string, attributes []any) {
	var detail []string
	for i := 0; i+1 < len(attributes); i += 2 {
		detail = append(detail, fmt.Sprintf("%v %v", attributes[i], attributes[i+1]))
	}
	text := []rune(strings.Join(detail, ", "))
	note := &command.Note{Verb: verb, Operator: caller(r), Reason: reason, Detail: string(text[:min(len(text), ReasonRunesMax)])}
	if result, err := p.submit(&journal.Command{Body: &command.Command_Note{Note: note}}, nil); err != nil {
		p.Logger.Warn("ops: a change was made but could not be recorded in the audit log", "verb", verb, "verdict", result.Verdict.String(), "error", err)
	}
}

package report

import "fmt"

// Webhooks are those that the partner received during a phase, warm-up included.
type Webhooks struct {
	Received  int64   `json:"received"`
	PerSecond float64 `json:"perSecond"`
	Backlog   *int64  `json:"backlog,omitempty"` // notices in the bank's outbox at the end; nil: the bank did not say
}

// Left describes the backlog.
func (w *Webhooks) Left() string {
	if w.Backlog == nil {
		return "backlog at the end not known"
	}
	return "backlog at the end " + grouped(*w.Backlog)
}

// webhookSetting describes the partner's receiver, and the webhooks of each phase.
func (r *Result) webhookSetting() string {
	if !r.Setting.Webhooks {
		return "off: payments have no notification address"
	}
	text := fmt.Sprintf("on, answered after %g ms", 1e3*r.Setting.WebhookSeconds)
	if r.Setting.RecommendedWebhooks {
		text += ", final states only, symmetric signature only"
	}
	for i := range r.Phases {
		if p := &r.Phases[i]; p.Webhooks != nil {
			text += fmt.Sprintf("; %s: %s a second, %s", p.Name, grouped(int64(p.Webhooks.PerSecond)), p.Webhooks.Left())
		}
	}
	return text
}

package ops

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/ops/internal/console"
)

func (p *port) backlogRoutes() []route {
	return []route{{
		pattern: "POST /api/v1/backlog/release", handle: p.releaseBacklog, token: true,
		form: &console.Form{Name: journal.VerbReleaseBacklog, Page: "/", Command: "backlog release", Danger: true, Inline: true},
	}}
}

var errBacklogNotHeld = api.Refuse("problem.backlog-not-held")

func (p *port) releaseBacklog(w http.ResponseWriter, r *http.Request) {
	var in ReleaseRequest
	if !body(w, r, &in) {
		return
	}
	release := &command.ReleaseBacklog{Reason: in.Reason, Operator: caller(r), Alone: in.Alone}
	p.perform(w, r, action{
		name: journal.VerbReleaseBacklog, reason: in.Reason, selfAudited: true, concurrent: true, approval: !in.Alone,
		preview: func(*Members) (sentences, error) {
			effect, err := p.previewBacklogRelease()
			if err != nil {
				return nil, err
			}
			return p.withAlone(effect, r, in.Alone, phrase.New("effect.backlog-if-alone"))
		},
		command:  &journal.Command{Body: &command.Command_ReleaseBacklog{ReleaseBacklog: release}},
		refusals: refusals{journal.NotFound: errBacklogNotHeld, journal.NotAllowed: errNotAlone},
	})
}

func (p *port) previewBacklogRelease() (sentences, error) {
	if err := p.catchUp(); err != nil {
		return nil, err
	}
	var b journal.Backlog
	if err := p.view(func(m *journal.Machine) { b = m.Backlog() }); err != nil {
		return nil, err
	}
	if b.Guard.Held == 0 {
		return nil, errBacklogNotHeld
	}
	return sentences{phrase.Warning(phrase.New("effect.backlog-vouch", "n", b.Length)), phrase.New("effect.backlog-release")}, nil
}

// backlogOf returns nil if no payment waits, and the archive does not keep confirmations from being accepted.
func (p *port) backlogOf(s *cluster.BacklogStatus) *BacklogStatus {
	stop := s.Stop
	waitsForArchive := stop == cluster.BacklogArchive || stop == cluster.BacklogUnchecked
	switch {
	case s.Guard.Held != 0: // which a follower knows too
		stop = cluster.BacklogHeld
	case waitsForArchive && !p.archiveStaysAway():
		stop = cluster.BacklogMoves
	}
	if s.Length == 0 && stop != cluster.BacklogArchive {
		return nil
	}
	b := &BacklogStatus{Length: s.Length, Stop: string(stop)}
	if s.Length > 0 {
		b.OldestSeconds = int(max(p.Bank.Now()-s.Oldest, 0) / 1000)
		b.ForecastSeconds = int(s.Forecast.Seconds())
	}
	for _, partner := range s.Late {
		b.Late = append(b.Late, uint32(partner))
	}
	for _, partner := range s.Paused {
		b.Paused = append(b.Paused, uint32(partner))
	}
	return b
}

// archiveStaysAway tells a fault from the seconds that every new leader needs to check the archive.
func (p *port) archiveStaysAway() bool {
	if time.Since(p.opened) < cluster.ArchiveAgeMax {
		return false
	}
	if p.ArchiveStatus == nil {
		return true
	}
	a := p.ArchiveStatus()
	return a == nil || a.Problem != "" || a.LagMillis >= cluster.ArchiveAgeMax.Milliseconds()
}

// adviseBacklog says why accepted payments are not booked, or none is accepted, and whose may come too late.
func (s *nodeStatus) adviseBacklog() {
	b := s.Backlog
	if b == nil {
		return
	}
	if len(b.Late) > 0 {
		s.advise(phrase.New("advice.backlog-late", "partners", partnerList(b.Late)))
	}
	switch {
	case b.Length == 0:
		s.advise(phrase.New("advice.backlog-not-accepting"))
	case b.Stop != "":
		s.advise(phrase.Word("advice.backlog", b.Stop))
	case len(b.Paused) > 0: // a sick core pauses partners too
		s.advise(phrase.New("advice.backlog-paused", "partners", partnerList(b.Paused)))
	}
}

func partnerList(ids []uint32) string {
	var partners []string
	for _, id := range ids {
		partners = append(partners, fmt.Sprint(id))
	}
	return strings.Join(partners, ", ")
}

// stoppedOfCustomer says what the end of a customer's access does to that customer's accepted payments, if there are any. It names
// no number, because the console asks again whenever a preview has changed.
func (p *port) stoppedOfCustomer(id journal.CustomerID) (effect sentences) {
	_ = p.view(func(m *journal.Machine) { // a worker cannot tell
		switch {
		case len(m.AcceptedOf(id)) == 0:
		case m.BacklogGuard().Active():
			effect = sentences{phrase.New("effect.accepted-in-doubt")}
		default:
			effect = sentences{phrase.New("effect.accepted-rejected")}
		}
	})
	return effect
}

// stoppedOfPartner is stoppedOfCustomer for a partner's lock.
func (p *port) stoppedOfPartner(id journal.PartnerID) (effect sentences) {
	_ = p.view(func(m *journal.Machine) { // a worker cannot tell
		for partner := range m.Backlogs {
			if partner == id {
				effect = sentences{phrase.New("effect.lock-accepted")}
			}
		}
	})
	return effect
}

// acceptedOf returns a customer's payments in the backlog, newest first.
func (p *port) acceptedOf(customer journal.CustomerID) (all []journal.Payment) {
	_ = p.view(func(m *journal.Machine) { // a Bank without View has none
		for _, id := range m.AcceptedOf(customer) {
			payment, _ := m.Payment(id)
			all = append(all, payment)
		}
	})
	return all
}

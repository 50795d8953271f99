package ops

import (
	"fmt"
	"net/http"
	"strings"
	"unicode/utf8"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/internal/showable"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/ops/internal/console"
)

// The bounds of the time for which a notice is published, in seconds.
const (
	noticeSecondsMin = 60
	noticeSecondsMax = int64(journal.WaitingNoticeForMax / 1000)
)

func (p *port) waitingNoticeRoutes() []route {
	return []route{
		{pattern: "GET /api/v1/notice", handle: p.waitingNotice, token: true},
		{pattern: "POST /api/v1/notice", handle: p.publishNotice, token: true},
		{
			pattern: "POST /api/v1/notice/withdraw", handle: p.withdrawNotice, token: true,
			form: &console.Form{Name: journal.VerbNoticeWithdraw, Page: "/plans", Command: "notice withdraw", Inline: true},
		},
	}
}

func (p *port) waitingNotice(w http.ResponseWriter, _ *http.Request) {
	if p.requirePlans(w) {
		answer(w, http.StatusOK, noticeInForce(p.Plans.Schedule(), p.Bank.Now()))
	}
}

func noticeInForce(s *journal.Schedule, now journal.Millis) WaitingNotice {
	shown := s.NoticeAt(now)
	if shown.End == 0 {
		return WaitingNotice{}
	}
	out := WaitingNotice{English: shown.English, Chinese: shown.Chinese, End: timeOf(shown.End)}
	if shown != s.Notice {
		a := s.Overlapping(now, now+1)
		out.Plan = a.Plan.Name
		out.End = timeOf(prolongedEnd(s, a))
	}
	return out
}

func (p *port) publishNotice(w http.ResponseWriter, r *http.Request) {
	var in WaitingNoticeRequest
	if !body(w, r, &in) || !p.requirePlans(w) {
		return
	}
	notice, err := checkedNotice(in.English, in.Chinese)
	if err != nil {
		failWith(w, err)
		return
	}
	if in.ForSeconds < noticeSecondsMin || in.ForSeconds > noticeSecondsMax {
		fail(w, api.Invalid("problem.notice-for", "n", in.ForSeconds, "min", noticeSecondsMin, "max", noticeSecondsMax))
		return
	}
	now := p.Bank.Now()
	effect := sentences{noticeEffect(notice), phrase.New("effect.notice-ends", "minutes", (in.ForSeconds+30)/60)}
	if p.Plans.Schedule().NoticeAt(now).End != 0 {
		effect = append(effect, phrase.New("effect.notice-replaces"))
	}
	put := &command.PutWaitingNotice{Notice: notice.Message(), EndMs: int64(now) + 1000*in.ForSeconds, Reason: in.Reason, Operator: caller(r)}
	p.perform(w, r, action{
		name: journal.VerbNoticePublish, reason: in.Reason, attributes: []any{"seconds", in.ForSeconds}, selfAudited: true, concurrent: true, idempotent: true,
		preview: says(effect...),
		command: &journal.Command{Body: &command.Command_PutWaitingNotice{PutWaitingNotice: put}},
	})
}

func (p *port) withdrawNotice(w http.ResponseWriter, r *http.Request) {
	var in ReasonRequest
	if !body(w, r, &in) || !p.requirePlans(w) {
		return
	}
	put := &command.PutWaitingNotice{Reason: in.Reason, Operator: caller(r)}
	p.perform(w, r, action{
		name: journal.VerbNoticeWithdraw, reason: in.Reason, selfAudited: true, concurrent: true, idempotent: true,
		preview: says(withdrawalEffect(*p.Plans.Schedule(), p.Bank.Now())...),
		command: &journal.Command{Body: &command.Command_PutWaitingNotice{PutWaitingNotice: put}},
	})
}

func withdrawalEffect(s journal.Schedule, now journal.Millis) sentences {
	effect := sentences{phrase.New("effect.notice-none")}
	if s.Notice.End > now {
		effect = sentences{phrase.New("effect.notice-withdrawn")}
	}
	s.Notice = journal.PublishedNotice{}
	if plan := noticeInForce(&s, now).Plan; plan != "" {
		effect = append(effect, phrase.New("effect.notice-of-plan", "plan", plan))
	}
	return effect
}

func noticeEffect(n journal.WaitingNotice) *phrase.Phrase {
	return phrase.New("effect.notice", "en", n.English, "zh", n.Chinese)
}

// checkedNotice returns the notice without the spaces around its texts, or what is wrong with it.
func checkedNotice(english, chinese string) (journal.WaitingNotice, error) {
	n := journal.WaitingNotice{English: strings.TrimSpace(english), Chinese: strings.TrimSpace(chinese)}
	if err := checkNoticeText(phrase.New("word.notice.en"), n.English); err != nil {
		return n, err
	}
	return n, checkNoticeText(phrase.New("word.notice.zh"), n.Chinese)
}

func checkNoticeText(language *phrase.Phrase, text string) error {
	hidden, hasHidden := showable.FirstHidden(text)
	switch length := utf8.RuneCountInString(text); {
	case showable.Blank(text):
		return api.Invalid("problem.notice-missing", "language", language)
	case length > journal.WaitingNoticeRunes:
		return api.Invalid("problem.notice-long", "language", language, "n", length, "max", journal.WaitingNoticeRunes)
	case hasHidden:
		return api.Invalid("problem.notice-hidden", "language", language, "character", fmt.Sprintf("%U", hidden))
	}
	return nil
}

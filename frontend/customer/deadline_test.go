package customer

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
)

var timerText = regexp.MustCompile(`<span role="timer"[^>]*>([^<]*)<`)

// wantDeadline wants a deadline that begins with a text, and the script that counts it down.
func (p page) wantDeadline(t *testing.T, want string) {
	t.Helper()
	m := timerText.FindStringSubmatch(strings.ReplaceAll(p.body, "\u00a0", " "))
	if m == nil || !strings.HasPrefix(m[1], want) || !scriptTag.MatchString(p.body) {
		t.Errorf("%s has the deadline %q, want %q and the script", p.address, m, want)
	}
}

func TestDeadline_StandsOnEveryStepButNotOnTheReceipt(t *testing.T) {
	withBank(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		h.bank.Skip(10 * time.Second)
		v.open(link).wantDeadline(t, "Payment expires in 14 min, at ")
		h.bank.Skip(790*time.Second - 500*time.Millisecond)
		h.browser().open(link+"&lang=zh-CN").wantDeadline(t, "付款时限还剩 100 秒")
		confirm := v.signIn(link, "anna")
		code := v.choose(confirm)
		for _, p := range []page{confirm, code, v.open(stepOf(link, "busy"))} {
			p.wantDeadline(t, "Payment expires in 100 s, at ")
		}
		receipt := v.follow(v.submit(code, "code", "code", h.code(0)))
		receipt.want(t, 200, h.says("settled-title"))
		receipt.wantNot(t, "data-deadline", "<script")
	})
}

func TestDeadline_StandsInLineIfThereIsAPayment(t *testing.T) {
	withWaitingRoom(t, func(t *testing.T, h *fixture, v *browser) {
		_, link := h.pay()
		h.bank.Skip(10 * time.Second)
		p := v.open(link)
		p.want(t, 200, h.says("line-title"))
		p.wantDeadline(t, "Payment expires in 14 min")
		h.browser().open("/sign-in").wantNot(t, "data-deadline")
	})
}

func TestUnknownIsNotFailed_APaymentInDoubtIsNotSaidToExpire(t *testing.T) {
	withQueue(t, func(t *testing.T, h *queue, v *browser) {
		_, _, p, _ := h.queues(v)
		p.wantDeadline(t, "Payment expires in 14 min")
		h.bank.place = func(cluster.QueuePlace) (cluster.QueuePlace, error) {
			return cluster.QueuePlace{}, cluster.ErrUnavailable
		}
		p = v.refreshed(p)
		p.want(t, 200, h.says("doubt-title"))
		p.wantNot(t, "data-deadline")
	})
}

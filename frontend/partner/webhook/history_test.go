package webhook

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

func TestHistory_ListsAttemptsAndAResentWebhookIsTheSameMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, history := newOutbox(t, hook), new(History)
		var code atomic.Int64
		sent := make(chan string, 10)
		d, err := New(Config{
			Outbox: o, PartnerSigner: oneKey{newKey(t)}, Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry(), History: history,
			Transport: roundTrip(func(r *http.Request) (*http.Response, error) {
				time.Sleep(30 * time.Millisecond)
				if code.Load() == 0 {
					return nil, errors.New("no route\x1b" + strings.Repeat("x", 999))
				}
				body, _ := io.ReadAll(r.Body)
				sent <- r.Header.Get("webhook-id") + string(bytes.TrimSpace(body))
				return status(int(code.Load())), nil
			}),
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go d.Run(ctx)
		id := o.change(t, 1, hook+"?key=secret")
		f := func(wait time.Duration, result Result, answer int) Attempt {
			t.Helper()
			time.Sleep(wait)
			a := history.Attempts(1)[0]
			if a.Result != result || a.Answer != answer || a.Notice.Payment != id || strings.Contains(fmt.Sprint(a), "secret") {
				t.Fatalf("%+v, want %s", a, result)
			}
			return a
		}
		resend := func() {
			c := &command.ResendNotice{Partner: 1, PaymentId: id[:], Reason: "lost", Operator: "ann"}
			if r, err := o.Submit(&journal.Command{Body: &command.Command_ResendNotice{ResendNotice: c}}, time.Time{}); err != nil || r.Verdict != journal.Done {
				t.Fatal(r.Verdict, err)
			}
		}
		if a := f(time.Second, ResultFailed, 0); len(a.Error) != errorRunesMax || !strings.HasPrefix(a.Error, "no route x") || a.Took != 30*time.Millisecond {
			t.Errorf("%+v", a)
		}
		code.Store(410)
		f(time.Minute, ResultGone, 410)
		code.Store(204)
		resend()
		if f(time.Minute, ResultSuppressed, 0); history.Suppressed(1) != 1 {
			t.Error("the address is not counted")
		}
		history.Resume(1)
		resend()
		f(time.Minute, ResultAccepted, 204)
		if first, again := <-sent, <-sent; first != again {
			t.Errorf("first\n%s\nand then\n%s", first, again)
		}
	})
}

func TestEverythingIsBounded_SuccessesDoNotDisplaceFailuresFromTheHistory(t *testing.T) {
	var h History
	h.of(1).add(&Attempt{Result: ResultFailed})
	for i := range 3*AttemptsMax + 7 {
		h.of(1).add(&Attempt{At: time.Unix(int64(i), 0), Result: ResultAccepted})
	}
	all := h.Attempts(1)
	if len(all) != AttemptsMax+1 || all[0].At.Unix() != 3*AttemptsMax+6 || all[AttemptsMax-1].At.Unix() != 2*AttemptsMax+7 || all[AttemptsMax].Result != ResultFailed {
		t.Errorf("%d attempts, the newest at %v", len(all), all[0].At.Unix())
	}
}

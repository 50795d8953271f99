package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/corelink"
	"netbank/internal/agent/config"
	"netbank/internal/banktest/nodetest"
	"netbank/internal/exit"
)

func TestUnsafeConfigurationsAreRefusedBeforeAnythingIsOpened(t *testing.T) {
	refuse := func(c config.Config, code int, want string) {
		t.Helper()
		if c.DataDir == "" && want != "--data-dir" {
			c.DataDir = t.TempDir()
		}
		if c.OperatorTokenFile == "" && want != "--operator-token-file" {
			c.OperatorTokenFile = filepath.Join(t.TempDir(), "token")
		}
		if c.CustomerURL == "" {
			c.CustomerURL = "https://pay.bank.example"
		}
		c.CustomerAddr, c.PartnerAddr = "127.0.0.1:0", "127.0.0.1:0"
		err := Run(context.Background(), c, slog.New(slog.NewTextHandler(io.Discard, nil)), nil)
		var e *exit.Error
		if !errors.As(err, &e) || e.Code != code || !strings.Contains(err.Error(), want) {
			t.Errorf("Run = %v, want code %d and %q", err, code, want)
		}
	}
	refuse(config.Config{OperatorAddr: "0.0.0.0:9090", CoreSeats: 64}, exit.CodeUsage, "must be on loopback; give --operator-cert")
	refuse(config.Config{OperatorAddr: "0.0.0.0:9090", OperatorCert: "a", OperatorKey: "b", CoreSeats: 64}, exit.CodeUsage, "give all three")
	refuse(config.Config{OperatorAddr: "127.0.0.1:9090", CoreSeats: 64}, exit.CodeUsage, "--operator-token-file")
	refuse(config.Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, CustomerURL: "http://pay.bank.example"}, exit.CodeUsage, "https")
	refuse(config.Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64}, exit.CodeUsage, "--data-dir")
	refuse(config.Config{OperatorAddr: "9090", CoreSeats: 64}, exit.CodeUsage, "host:port")
	refuse(config.Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 0}, exit.CodeUsage, "1 to 4096")
	refuse(config.Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, CustomerURL: "pay.bank.example"}, exit.CodeUsage, "--customer-url")
	refuse(config.Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, CoreConnection: config.CoreConnection{CoreLimit: -5 * time.Second}}, exit.CodeUsage, "--core-timeout")
	refuse(config.Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, ConfirmWait: time.Second}, exit.CodeUsage, "--confirm-wait is 1s; it must be 5s to 2m0s")
	refuse(config.Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, ConfirmWait: time.Hour}, exit.CodeUsage, "--confirm-wait")
	refuse(config.Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, SnapshotBytes: -1}, exit.CodeUsage, "--snapshot-bytes")
	refuse(config.Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, PartnerCert: "nowhere.pem"}, exit.CodeUsage, "--partner-cert")
	refuse(config.Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, CoreConnection: config.CoreConnection{CoreCert: "core-client.pem"}}, exit.CodeUsage, "--core-key")
	refuse(config.Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, CoreConnection: config.CoreConnection{CoreCert: "core-client.pem", CoreKey: "core-client-key.pem"}}, exit.CodeUsage, "--core-pin")
	cert, key := nodetest.NewCertificate(t, t.TempDir())
	refuse(config.Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, PartnerCert: cert, PartnerKey: key, PartnerCA: cert, CoreConnection: config.CoreConnection{CorePin: cert, CoreCert: "nowhere.pem", CoreKey: "nowhere-key.pem"}}, exit.CodeUsage, "--core-cert and --core-key")
	refuse(config.Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, PlannedOutages: "nowhere"}, exit.CodeUsage, "--planned-outages")
}

// A word that is missing from the joint would turn into "in doubt", or worse.
func TestEveryOutcomeOfTheCoreHasItsCounterpart(t *testing.T) {
	f := func(from coreadapter.Word, want cluster.Word) {
		t.Helper()
		if got := answerOf(coreadapter.Answer{Word: from, ResponseCode: "51"}); got.Word != want || got.ResponseCode != "51" {
			t.Errorf("%v became %v", from, got)
		}
	}
	f(coreadapter.InDoubt, cluster.InDoubt)
	f(coreadapter.Approved, cluster.Approved)
	f(coreadapter.Declined, cluster.Declined)
	f(coreadapter.NotSent, cluster.NotSent)
	f(coreadapter.Reversed, cluster.Reversed)
	f(coreadapter.Unknown, cluster.Unknown)
	f(coreadapter.Running, cluster.Running)
	f(coreadapter.Inconclusive, cluster.Inconclusive)
	if len(outcomes) != 8 {
		t.Errorf("%d words are joined; if there is a new one, add a line above", len(outcomes))
	}
}

func TestOnlyACoreThatIsGoneCountsTowardsTheBreaker(t *testing.T) {
	f := func(err error, want bool) {
		t.Helper()
		if got := answerOf(coreadapter.Answer{Word: coreadapter.NotSent, Err: err}); got.Unreachable != want {
			t.Errorf("%v counts: %v", err, got.Unreachable)
		}
	}
	f(fmt.Errorf("debit: %w", corelink.ErrNotConnected), true)
	f(corelink.ErrTooLate, false)
	f(corelink.ErrBusy, false)
	f(corelink.ErrBadRequest, false)
}

// poorCore answers each echo and each question for a balance with an error.
type poorCore struct {
	coreadapter.Core
	err error
}

func (c poorCore) Balance(context.Context, string, string) (int64, error) { return 0, c.err }
func (c poorCore) Ping(context.Context) error                             { return c.err }

func TestACoreThatRefusesAnEchoIsReachable(t *testing.T) {
	if err := (core{poorCore{err: &corelink.CodeError{Code: "12"}}}).Ping(t.Context()); err != nil {
		t.Errorf("a refusal became %v", err)
	}
	if err := (core{poorCore{err: corelink.ErrNoAnswer}}).Ping(t.Context()); !errors.Is(err, corelink.ErrNoAnswer) {
		t.Errorf("silence became %v", err)
	}
}

func TestACoreThatTellsNoBalanceHasAnswered(t *testing.T) {
	f := func(err error, want bool) {
		t.Helper()
		_, got := core{poorCore{err: err}}.Balance(t.Context(), "6222000000000000001", "CNY")
		if errors.Is(got, cluster.ErrNoBalance) != want || !errors.Is(got, err) {
			t.Errorf("%v became %v", err, got)
		}
	}
	f(&corelink.CodeError{Code: "91"}, true)
	f(corelink.ErrNoBalance, true)
	f(corelink.ErrNotConnected, false)
	f(corelink.ErrNoAnswer, false)
}

func TestLateAnswersKeepTheirReference(t *testing.T) {
	id := journal.PaymentID{1: 2, 15: 3}
	late, ok := lateOf(coreadapter.LateAnswer{
		Reference: coreadapter.Reference{PaymentID: id.String(), Transmission: "1111000102", STAN: 7, RRN: "000000000001"},
		Answer:    coreadapter.Answer{Word: coreadapter.Approved},
	})
	if !ok || late.Payment != id || late.Wire.STAN != 7 || late.Wire.RRN != "000000000001" || late.Word != cluster.Approved {
		t.Errorf("lateOf = %+v, %v", late, ok)
	}
	if _, ok := lateOf(coreadapter.LateAnswer{Reference: coreadapter.Reference{PaymentID: "no id"}}); ok {
		t.Error("an answer to a payment that cannot be ours was taken")
	}
}

func TestCoreAdapter_PassesPartnerChannelAndFactor(t *testing.T) {
	d := debitOf(cluster.Debit{Partner: 2, Kind: journal.KindRedirect, Factor: "passkey"})
	if d.Partner != 2 || d.Channel != "redirect" || d.Factor != "passkey" {
		t.Errorf("the connector gets %+v", d)
	}
}

package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/kek"
	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/corelink"
	"netbank/session"
)

func TestUnsafeConfigurationsAreRefusedBeforeAnythingIsOpened(t *testing.T) {
	refuse := func(c Config, code int, want string) {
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
		var e *Error
		if !errors.As(err, &e) || e.Code != code || !strings.Contains(err.Error(), want) {
			t.Errorf("Run = %v, want code %d and %q", err, code, want)
		}
	}
	refuse(Config{OperatorAddr: "0.0.0.0:9090", CoreSeats: 64}, ExitUsage, "must be on loopback; give --operator-cert")
	refuse(Config{OperatorAddr: "0.0.0.0:9090", OperatorCert: "a", OperatorKey: "b", CoreSeats: 64}, ExitUsage, "give all three")
	refuse(Config{OperatorAddr: "127.0.0.1:9090", CoreSeats: 64}, ExitUsage, "--operator-token-file")
	refuse(Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, CustomerURL: "http://pay.bank.example"}, ExitUsage, "https")
	refuse(Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64}, ExitUsage, "--data-dir")
	refuse(Config{OperatorAddr: "9090", CoreSeats: 64}, ExitUsage, "host:port")
	refuse(Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 0}, ExitUsage, "1 to 4096")
	refuse(Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, CustomerURL: "pay.bank.example"}, ExitUsage, "--customer-url")
	refuse(Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, CoreConnection: CoreConnection{CoreLimit: -5 * time.Second}}, ExitUsage, "--core-timeout")
	refuse(Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, ConfirmWait: time.Second}, ExitUsage, "--confirm-wait is 1s; it must be 5s to 2m0s")
	refuse(Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, ConfirmWait: time.Hour}, ExitUsage, "--confirm-wait")
	refuse(Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, SnapshotBytes: -1}, ExitUsage, "--snapshot-bytes")
	refuse(Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, PartnerCert: "nowhere.pem"}, ExitUsage, "--partner-cert")
	refuse(Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, CoreConnection: CoreConnection{CoreCert: "core-client.pem"}}, ExitUsage, "--core-key")
	refuse(Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, CoreConnection: CoreConnection{CoreCert: "core-client.pem", CoreKey: "core-client-key.pem"}}, ExitUsage, "--core-pin")
	cert, key := NewCertificate(t, t.TempDir())
	refuse(Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, PartnerCert: cert, PartnerKey: key, PartnerCA: cert, CoreConnection: CoreConnection{CorePin: cert, CoreCert: "nowhere.pem", CoreKey: "nowhere-key.pem"}}, ExitUsage, "--core-cert and --core-key")
	refuse(Config{OperatorAddr: "127.0.0.1:0", CoreSeats: 64, PlannedOutages: "nowhere"}, ExitUsage, "--planned-outages")
}

// All customers of such a bank seem to have one address. A hundred wrong passwords of a stranger locked out everybody who had not
// paid with the same browser before.
func TestABalancerHidesCustomersUnlessItTellsTheirAddresses(t *testing.T) {
	f := func(want bool, c Config) {
		t.Helper()
		if got := c.hidesCustomers(); got != want {
			t.Errorf("hidesCustomers = %v", got)
		}
	}
	f(true, Config{CustomerURL: "https://pay.bank.example"})
	f(false, Config{CustomerURL: "https://pay.bank.example", ProxyFrom: []string{"127.0.0.1"}})
	f(false, Config{CustomerURL: "https://pay.bank.example", CustomerCert: "cert.pem"}) // customers may come here directly
	f(false, Config{CustomerURL: "http://localhost:8080"})
}

func TestTokenIsMadeOnceAndRefusedWhenOthersCanReadIt(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	if err := EnsureToken(path); err != nil {
		t.Fatal(err)
	}
	first, err := ReadToken(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := EnsureToken(path); err != nil {
		t.Fatal(err)
	}
	if again, _ := ReadToken(path); again != first || len(first) != 2*tokenBytes {
		t.Errorf("the token changed from %d to %d characters", len(first), len(again))
	}
	if err := os.Chmod(path, 0o660); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadToken(path); err == nil || !strings.Contains(err.Error(), "chmod 600") {
		t.Errorf("a token that others can read gave %v", err)
	}
}

// Without a port, or without any address, the system would choose one that nobody knows.
func TestEveryPortHasAnAddress(t *testing.T) {
	for _, addr := range []string{"", "8443", "localhost", "localhost:"} {
		c := Config{CustomerAddr: "127.0.0.1:8080", PartnerAddr: addr, OperatorAddr: "127.0.0.1:9090"}
		if got, want := errorText(c.check()), fmt.Sprintf("--partner-addr is %q; write host:port", addr); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// A node has several tokens, and its operator must know which file to mend.
func TestTokenErrorsNameTheFlagOfTheToken(t *testing.T) {
	path := filepath.Join(t.TempDir(), "support.token")
	f := func(text string, mode os.FileMode, want string) {
		t.Helper()
		if err := errors.Join(os.WriteFile(path, []byte(text), 0o600), os.Chmod(path, mode)); err != nil {
			t.Fatal(err)
		}
		if _, err := tokenOf("--support-token-file", path); err == nil || !strings.HasPrefix(err.Error(), "--support-token-file: ") || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "operator") {
			t.Errorf("%v, want %q", err, want)
		}
	}
	f(strings.Repeat("x", 64), 0o644, "chmod 600 "+path)
	f("short", 0o600, path+" has only 5 characters")
	f(strings.Repeat("x", secretBytesMax+1), 0o600, "check that it is the right file")
	path = filepath.Join(path, "nowhere")
	if _, err := tokenOf("--support-token-file", path); err == nil || !strings.HasPrefix(err.Error(), "--support-token-file: ") {
		t.Error(err)
	}
}

func TestTokenIsWholeForAllWhoStartTogether(t *testing.T) {
	for range 50 {
		path := filepath.Join(t.TempDir(), "token")
		tokens := make([]string, 8)
		var all sync.WaitGroup
		for i := range tokens {
			all.Go(func() {
				err := EnsureToken(path)
				if err == nil {
					tokens[i], err = ReadToken(path)
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		if len(slices.Compact(tokens)) != 1 {
			t.Fatal("there are two tokens")
		}
		if left, _ := filepath.Glob(filepath.Join(filepath.Dir(path), ".token-*")); len(left) > 0 {
			t.Errorf("%v were left", left)
		}
	}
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

// poorCore answers each question for a balance with an error.
type poorCore struct {
	coreadapter.Core
	err error
}

func (c poorCore) Balance(context.Context, string, string) (int64, error) { return 0, c.err }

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

func TestCredentialsAreSealedForTheirCustomerAndWeakHashesRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "kek")
	if err := kek.Generate(path); err != nil {
		t.Fatal(err)
	}
	key, err := kek.Load(path)
	if err != nil {
		t.Fatal(err)
	}
	weak, err := session.HashPassword("lotus-river-42", session.Cheap)
	if err != nil {
		t.Fatal(err)
	}
	product := credentials{key: key, params: session.Standard, checked: newCheckedPasswords()}
	if _, err := product.PasswordHash(7, weak); err == nil {
		t.Error("the product took a weak hash")
	}
	sealed, err := credentials{key: key, params: session.Cheap, allowCheap: true, checked: newCheckedPasswords()}.PasswordHash(7, weak)
	if err != nil {
		t.Fatal(err)
	}
	if opened, err := key.Open(session.PasswordPurpose(7), sealed); err != nil || string(opened) != weak {
		t.Errorf("opened %q, %v", opened, err)
	}
	if _, err := key.Open(session.PasswordPurpose(8), sealed); err == nil {
		t.Error("one customer's hash opens in another's record")
	}
}

package ops

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

// journalBank is a node with a real journal.
type journalBank struct {
	*fakeBank
	t         testing.TB
	m         *journal.Machine
	now       journal.Millis
	count     uint64
	upgrading bool  // every command is too new
	behind    error // of Current
}

func newJournalBank(t testing.TB) *journalBank {
	j := &journalBank{fakeBank: &fakeBank{}, t: t, m: journal.New(journal.NewMemoryStore(), journal.DefaultLimits()), now: journal.MillisOf(time.Now())}
	j.must(&journal.Command{Body: &command.Command_PutPartner{PutPartner: &command.PutPartner{Id: 1, Name: "Shop"}}})
	j.must(&journal.Command{Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{
		Id: 1, Username: "wang", PasswordSealed: []byte("sealed"), TotpSealed: []byte("sealed"), Name: "Wang", Locale: "en", Accounts: []*command.Account{{Number: "1", Currency: "CNY"}},
	}}})
	j.must(&journal.Command{Body: &command.Command_SignIn{SignIn: &command.SignIn{Customer: 1}}})
	return j
}

func (j *journalBank) Submit(c *journal.Command, _ time.Time) (journal.Result, error) {
	if j.err != nil {
		return journal.Result{}, j.err
	}
	if j.upgrading {
		return journal.Result{Verdict: journal.NotUpgraded}, nil
	}
	j.count++
	c.Id = binary.BigEndian.AppendUint64(make([]byte, 8), j.count)
	results, _, err := j.m.Apply(1, &journal.Batch{Version: journal.VersionNewest, Term: 1, StampMs: int64(j.now), Commands: []*journal.Command{c}}, nil, nil)
	return results[0], err
}

func (j *journalBank) must(c *journal.Command) {
	j.t.Helper()
	if r, err := j.Submit(c, time.Time{}); err != nil || r.Verdict != journal.Done {
		j.t.Fatalf("%T: %v, %v", c.Body, r.Verdict, err)
	}
}

// paymentIn returns a new payment of CNY 12.34 that is received, authorised, in doubt or reversing.
func (j *journalBank) paymentIn(state journal.State) journal.Payment {
	j.t.Helper()
	id := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(j.now)<<16|0x7000), 1<<63|j.count)
	access, _ := j.m.Access(1)
	for _, c := range []*journal.Command{
		{Body: &command.Command_CreatePayment{CreatePayment: &command.CreatePayment{
			PaymentId: id, Partner: 1, IdempotencyKey: id, RequestHash: id, AmountMinor: 1234, Currency: "CNY", CreditorAccount: "2", CreditorName: "Shop", ExpiresMs: int64(j.now) + 60_000,
		}}},
		{Body: &command.Command_Authorise{Authorise: &command.Authorise{
			PaymentId: id, Node: 1, Incarnation: 1, Customer: 1, SessionEpoch: uint64(access.Epoch), SessionExpiresMs: int64(j.now) + 60_000, AmountMinor: 1234, Currency: "CNY",
			CreditorAccount: "2", CreditorName: "Shop", DebtorAccount: "1", Factor: command.Factor_FACTOR_TOTP, FactorStep: int64(j.count),
		}}},
		{Body: &command.Command_MarkInDoubt{MarkInDoubt: &command.MarkInDoubt{PaymentId: id}}},
		{Body: &command.Command_BeginReversal{BeginReversal: &command.BeginReversal{PaymentId: id}}},
	} {
		j.must(c)
		if p, _ := j.m.Payment(journal.PaymentID(id)); p.State == state {
			return p
		}
	}
	j.t.Fatalf("no payment becomes %v here", state)
	return journal.Payment{}
}

func (j *journalBank) Current() error                { return j.behind }
func (j *journalBank) PrunedReference() string       { return j.m.PrunedReference() }
func (j *journalBank) Proposals() []journal.Proposal { return j.m.Proposals(j.now) }
func (j *journalBank) Status() cluster.Status {
	return cluster.Status{Role: "leader", Counts: j.m.Counts()}
}

func (j *journalBank) Payment(id journal.PaymentID) (journal.Payment, bool, error) {
	p, ok := j.m.Payment(id)
	return p, ok, nil
}

func (j *journalBank) Contradictions() ([]journal.Contradiction, uint64, error) {
	return j.m.Contradictions(DifferencesMax), j.m.Counts().ContradictionsDropped, nil
}

func (j *journalBank) port(levers Levers) http.Handler {
	return changedPort(j.t, io.Discard, nil, nil, func(c *Config) {
		c.Bank, c.Records, c.Levers = j, j, levers
		c.InDoubt = func(max int) ([]journal.Payment, error) { return j.m.InDoubt(max), nil }
	})
}

// sendAs makes a call as the operator with that name in their certificate, and checks the answer.
func sendAs(t *testing.T, h http.Handler, who, method, path, body string, status int, words ...string) string {
	t.Helper()
	r := httptest.NewRequest(method, "https://127.0.0.1:9090"+path, strings.NewReader(body))
	r.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{{Subject: pkix.Name{CommonName: who}}}}
	r.Header.Set("Authorization", "Bearer "+token)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	for _, word := range append(words, "") {
		if w.Code != status || !strings.Contains(w.Body.String(), word) {
			t.Fatalf("%s %s: %d %.2000s; want %d with %q", method, path, w.Code, w.Body, status, word)
		}
	}
	return w.Body.String()
}

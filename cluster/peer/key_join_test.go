package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"netbank/cluster/journal"
)

// keyPort opens a coordinator that admits workers with sealer(1).
func (r *fixture) keyPort(node journal.NodeID) *Port {
	cfg := r.config(node, Coordinator)
	cfg.ByKey = &KeyAdmission{
		Key:         sealer(1),
		Enrol:       func(ctx context.Context, e Enrolment, _ bool) (Granted, error) { return r.enrol(ctx, e) },
		CheckMember: func(journal.NodeID) error { return nil },
	}
	return r.listen(node, cfg)
}

func keyJoiner(key byte, addrs ...string) KeyJoiner {
	return KeyJoiner{Cluster: "main", Addrs: addrs, Key: sealer(key), Logger: slog.New(slog.DiscardHandler), dialTimeout: patience}
}

// mockCoordinator has a coordinator's certificate but no key-encryption key. It returns its address.
func (r *fixture) mockCoordinator(alpn string, serve func(*tls.Conn)) string {
	l := must(tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{*r.identity(9, Coordinator).introduced}, NextProtos: []string{alpn}}))
	r.t.Cleanup(func() { l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			serve(c.(*tls.Conn))
			c.Close()
		}
	}()
	return l.Addr().String()
}

func TestKeyJoin_RefusalsSayWhyAndAreCounted(t *testing.T) {
	r := newFixture(t)
	on, off := r.keyPort(1), r.port(2, Coordinator)
	old := r.mockCoordinator(ALPNJoin, func(c *tls.Conn) { _ = c.Handshake() })
	f := func(j KeyJoiner, words string) {
		t.Helper()
		if _, _, err := j.Join(t.Context()); !errors.Is(err, ErrKeyRefused) || !strings.Contains(err.Error(), words) {
			t.Errorf("Join = %v, want a refusal that says %q", err, words)
		}
	}
	foreign := keyJoiner(1, on.Addr().String())
	foreign.Cluster = "staging"
	f(foreign, "--cluster")
	f(keyJoiner(2, on.Addr().String()), "--kek-file")
	f(keyJoiner(1, off.Addr().String()), "without --join-by-key")
	f(keyJoiner(1, old), "correct --join")
	if key, disabled := testutil.ToFloat64(on.metrics.refusedJoins[errWrongKey]), testutil.ToFloat64(off.metrics.refusedJoins[errKeyJoinOff]); key != 2 || disabled != 1 {
		t.Errorf("counted %v wrong keys and %v joins without the setting, want 2 and 1", key, disabled)
	}
	if id, _, err := keyJoiner(1, old, off.Addr().String(), on.Addr().String()).Join(t.Context()); err != nil || id.Subject().Role != Worker {
		t.Errorf("one coordinator that admits it did not make a worker: %v", err)
	}
}

func TestKeyJoin_AProofCountsOnlyOnItsOwnConnection(t *testing.T) {
	r := newFixture(t)
	one := r.keyPort(1)
	relay := r.mockCoordinator(alpnKeyJoin, func(in *tls.Conn) {
		out := must(tls.Dial("tcp", one.Addr().String(), &tls.Config{NextProtos: []string{alpnKeyJoin}, InsecureSkipVerify: true}))
		defer out.Close()
		go func() { _, _ = io.Copy(out, in) }()
		_, _ = io.Copy(in, out)
	})
	if _, _, err := keyJoiner(1, relay).Join(t.Context()); !errors.Is(err, errWrongKey) {
		t.Errorf("Join through a relay = %v", err)
	}
}

func TestKeyJoin_ACoordinatorWithoutTheKeyIsNotBelieved(t *testing.T) {
	r := newFixture(t)
	addr := r.mockCoordinator(alpnKeyJoin, func(c *tls.Conn) {
		var req keyRequest
		_ = readMessage(c, &req, JoinRequestBytesMax)
		a := refuse(ErrRemoved)
		if granted, err := r.enrol(t.Context(), Enrolment{Role: Worker, Request: req.Request}); err == nil {
			a = answer{Granted: &granted}
		}
		_ = writeMessage(c, keyProof{req.Proofs[0]}, JoinAnswerBytesMax) // the worker's own
		_ = writeMessage(c, a, JoinAnswerBytesMax)
	})
	key, csr, _ := newRequest()
	if _, _, err := keyJoiner(1).enrol(t.Context(), addr, key, csr); !errors.Is(err, errUnproved) {
		t.Errorf("its certificate gave %v", err)
	}
	if err := keyJoiner(1, addr).CheckMember(t.Context(), r.identity(5, Worker)); !errors.Is(err, errUnproved) {
		t.Errorf("its word that the worker was removed gave %v", err)
	}
}

func TestKeyJoin_AMemberWithAUselessCertificateIsToldToJoinAgain(t *testing.T) {
	r := newFixture(t)
	j := keyJoiner(1, r.keyPort(1).Addr().String())
	f := func(id *Identity, want error) {
		t.Helper()
		if err := j.CheckMember(t.Context(), id); !errors.Is(err, want) {
			t.Errorf("CheckMember = %v, want %v", err, want)
		}
	}
	id := r.identity(5, Worker)
	f(id, nil)
	f(must(must(NewAuthority("main", r.clock())).Identity(id.Subject(), r.clock())), ErrRemoved)
	r.advance(2 * id.NotAfter().Sub(r.clock()))
	f(id, ErrRemoved)
}

package scenario

import (
	"fmt"
	"strings"
	"testing"

	"netbank/bench/report"
)

func TestTheKneeIsTheFewestCallsNearThePeak(t *testing.T) {
	if got := peakOf([]float64{40, 47, 49, 49.5, 50, 48, 30}); got != (peak{Knee: 3, DebitsPerSecond: 50}) {
		t.Errorf("%+v", got)
	}
}

func TestHAProxyIsMistunedInBothDirections(t *testing.T) {
	f := func(knee int, want string, peers ...string) {
		t.Helper()
		b := &bench{result: new(report.Result)}
		b.Peers = peers
		var got []Proxy
		for _, front := range b.proxies(knee) {
			got = append(got, front.Proxy)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%v, want %s", got, want)
		}
	}
	f(16, "[{haproxy 16} {haproxy 64} {haproxy 4} {envoy 0}]", HAProxy, Envoy)
	f(2, "[{haproxy 2} {haproxy 8} {haproxy 1}]", HAProxy)
	f(1, "[{haproxy 1} {haproxy 4}]", HAProxy)
}

func TestPeersBelongToTheirScenarios(t *testing.T) {
	f := func(name string, given PeerOptions, want string) {
		t.Helper()
		s, err := Find(name)
		if err != nil {
			t.Fatal(err)
		}
		o := s.With(Options{PeerOptions: given}, false)
		if err := s.Check(&o); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s with %+v: %v, want %q", name, given, err, want)
		}
	}
	f("peers-overload", PeerOptions{Postgres: true, Peers: []string{Envoy}}, "<nil>")
	f("peers-sign-in", PeerOptions{}, "<nil>")
	f("peers-sign-in", PeerOptions{Peers: []string{Envoy}}, "it has keycloak")
	f("overload", PeerOptions{Peers: []string{Envoy}}, "has no peers")
	f("overload", PeerOptions{Postgres: true}, "only peers-overload")
}

package scenario

import (
	"fmt"
	"strings"
	"testing"

	"netbank/bench/report"
)

func TestNoiseOnAFlatCurveDoesNotMoveTheKnee(t *testing.T) {
	f := func(knee int, top float64, rates ...float64) {
		t.Helper()
		if got := peakOf(rates); got != (peak{Knee: knee, DebitsPerSecond: top}) {
			t.Errorf("%v: %+v, want %d calls and %v a second", rates, got, knee, top)
		}
	}
	f(3, 14, 9, 12.5, 14, 14, 14, 14, 14)
	f(3, 14, 9, 12.5, 13.8, 14.1, 13.6, 14, 15.2) // the last step was lucky
	f(3, 14, 9, 12.5, 13.5, 14, 14.2, 13.9, 19)
	f(3, 14.1, 9, 12.5, 13.7, 14.1, 11, 14.6, 14.5) // and here one was not
	f(4, 49, 20, 33, 42, 49, 50, 38, 20)
	f(32, 32, 1, 2, 3, 4, 8, 16, 32)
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
	f(16, "[{haproxy 16 false} {haproxy 16 true} {haproxy 64 false} {haproxy 4 false} {envoy 0 false}]", HAProxy, Envoy)
	f(2, "[{haproxy 2 false} {haproxy 2 true} {haproxy 8 false} {haproxy 1 false}]", HAProxy)
	f(1, "[{haproxy 1 false} {haproxy 1 true} {haproxy 4 false}]", HAProxy)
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
	f("singles-day-2010", PeerOptions{Postgres: true}, "only peers-overload")
	f("peers-overload", PeerOptions{Only: "nginx"}, "it has netbank, haproxy-knee")
	f("overload", PeerOptions{Only: "envoy"}, "only peers-overload")
}

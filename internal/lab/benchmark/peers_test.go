package benchmark

import (
	"strings"
	"testing"

	"netbank/bench/scenario"
)

func TestEveryMissingPeerIsNamedWithItsRemedy(t *testing.T) {
	flags := PeerFlags{HAProxy: "/nowhere/haproxy", Envoy: "/nowhere/envoy"}
	_, err := flags.find(scenario.PeerOptions{Peers: []string{scenario.HAProxy, scenario.Envoy}})
	for _, want := range []string{"haproxy is missing", "apt-get install haproxy", "envoy is missing", "bench/install-peers", "--peers"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	flags.Peers = []string{"none"}
	s, _ := scenario.Find("peers-overload")
	if o := s.With(scenario.Options{PeerOptions: flags.options()}, false); len(o.Peers) != 0 {
		t.Errorf("--peers none measures %v", o.Peers)
	}
}

package banktest

import (
	"os"
	"strings"
	"testing"
	"time"
)

// In Kubernetes, this is how an operator finds a worker's pod, and how a rollout learns why a coordinator is not ready.
func TestStatusNamesAWorkersHost_AndOnlyADrainedNodeSaysSoInItsMetrics(t *testing.T) {
	Simulate(t, func(m Machine) {
		b := Prepare(m, 1)
		b.StartCore()
		peer := m.Addrs(1)[0]
		shared := []string{"--join-by-key", "--join=" + peer}
		leader := startAt(b, "leader", peer, append(shared, "--bootstrap-expect=1")...)
		leader.awaitReady()
		// It has the coordinators' scale-auto, but not their provider.
		worker := startAt(b, "worker", "", append(shared, "--role=worker", "--scale-auto=max=3")...)
		worker.awaitReady()
		host, err := os.Hostname()
		must(m, err)
		leader.says("cluster status", "  "+host+"  ", "down")

		f := func(n *movableNode, want string) {
			t.Helper()
			if metrics := b.Send("GET", "http://"+n.operator+"/metrics", ""); !strings.Contains(string(metrics), "\nnetbank_node_drained "+want+"\n") {
				t.Errorf("netbank_node_drained is not %s at the %s", want, n.dir)
			}
		}
		leader.says("node drain 2 --yes --reason test", "Done.", "refused")
		time.Sleep(time.Second)
		f(worker, "1")
		f(leader, "0")
		leader.says("node undrain 2 --yes --reason test", "Done.", "refused")
		time.Sleep(time.Second)
		f(worker, "0")
	})
}

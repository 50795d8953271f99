package agent_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/cluster/peer"
	"netbank/cluster/replica"
	"netbank/core-adapter/iso8583"
	"netbank/frontend/ops"
	"netbank/internal/agent"
	"netbank/internal/agent/config"
	"netbank/internal/exit"
	"netbank/internal/health"
)

// A worker that stays away leaves the journal, and one that is there stays, however long.
func TestEverythingIsBounded_TheLeaderForgetsAWorkerThatStaysAway(t *testing.T) {
	leader := start(t, func(c *config.Config) {
		c.Cluster, c.PeerAddr, c.BootstrapExpect, c.Lab.WorkerAway = "main", free(t), 1, 500*time.Millisecond
	})
	stay, leave := joins(t, leader), joins(t, leader)
	states := func() map[uint32]string {
		all := make(map[uint32]string)
		var m ops.Members
		call(t, leader, http.MethodGet, "/api/v1/cluster", nil, &m)
		for _, n := range m.Nodes {
			all[n.Node] = n.State
		}
		return all
	}
	until := func(what string, f func(map[uint32]string) bool) {
		t.Helper()
		limit := time.After(time.Minute)
		for !f(states()) {
			select {
			case <-limit:
				t.Fatalf("%s does not come about: %v", what, states())
			case <-time.After(20 * time.Millisecond):
			}
		}
	}
	until("two workers", func(all map[uint32]string) bool { return all[2] == ops.NodeUp && all[3] == ops.NodeUp })
	leave()
	until("the end of one", func(all map[uint32]string) bool { return all[2] == ops.NodeUp && all[3] == "" })
	stay()
	until("the end of the other", func(all map[uint32]string) bool { return len(all) == 1 })
}

// Certificates are dated by the leader's clock, which rule 7 watches. Here the machine's is an hour ahead of it: a node with a
// certificate of that clock would be refused for an hour once the machine's clock is right.
func TestRule7_CertificatesAreNotDatedByAWrongClock(t *testing.T) {
	behind := func() time.Time { return time.Now().Add(-time.Hour) }
	leader := start(t, func(c *config.Config) {
		c.Cluster, c.PeerAddr, c.BootstrapExpect, c.Lab.Wall = "main", free(t), 1, behind
	})
	defer joins(t, leader)()
	for limit := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		var m ops.Members
		call(t, leader, http.MethodGet, "/api/v1/cluster", nil, &m)
		if len(m.Nodes) == 2 && m.Nodes[1].CertificateEnd != nil {
			if end := *m.Nodes[1].CertificateEnd; end.After(behind().Add(peer.CertificateLifetime)) {
				t.Errorf("the worker's certificate ends at %v, so it is from the future", end)
			}
			return
		}
		if time.Now().After(limit) {
			t.Fatalf("the leader does not hear from the worker: %+v", m.Nodes)
		}
	}
}

// A core books a payment under the date that the payment's message has. Here the machine's clock is a day behind the
// leader's.
func TestRule7_MessagesToTheCoreAreNotDatedByAWrongClock(t *testing.T) {
	lines, dates := make(chan net.Conn, 1), make(chan string, 1)
	start(t, func(c *config.Config) {
		c.Lab.Wall = func() time.Time { return time.Now().Add(24 * time.Hour) }
		c.CoreAddr, c.CoreConns = overheard(t, c.CoreAddr, lines, dates), 1
	})
	<-dates // the bank has signed on before it knew the leader's time
	today := time.Now().UTC().Format("0102")
	(<-lines).Close()
	if date := <-dates; date[:4] == today {
		t.Error("the core is told the date of the machine's clock")
	}
}

// overheard stands between a bank and its core. It passes on each connection, and the time in its first message.
func overheard(t *testing.T, core string, lines chan<- net.Conn, dates chan<- string) string {
	t.Helper()
	return between(t, func(near net.Conn) {
		defer near.Close()
		far, err := net.Dial("tcp", core)
		if err != nil {
			return
		}
		var heard bytes.Buffer
		var m iso8583.Message
		first, err := iso8583.ReadFrame(bufio.NewReader(io.TeeReader(near, &heard)), nil)
		if err == nil && iso8583.Parse(first, &m) == nil {
			dates <- m.Text(iso8583.FieldTransmission)
			lines <- near
		}
		go func() {
			defer far.Close()
			_, _ = io.Copy(far, io.MultiReader(&heard, near))
		}()
		_, _ = io.Copy(near, far)
	})
}

// A worker that joined after the backup still runs when the bank is restored, and has a valid certificate. A new one must
// not get its number: the leader would take the two for one node. And it must not serve the restored bank's customers.
func TestRestoredBankKeepsTheNodesOfTheOldClusterOut(t *testing.T) {
	at := free(t)
	old := start(t, func(c *config.Config) { c.Cluster, c.PeerAddr, c.BootstrapExpect = "main", at, 1 })
	backup := backUp(t, old)
	stray, leave := works(t, old)
	defer leave()
	old.stop()
	old.ended <- <-old.ended
	dir := filepath.Join(t.TempDir(), "restored")
	if _, err := replica.Restore(replica.RestoreConfig{From: bytes.NewReader(backup), Dir: dir, Logger: slog.New(slog.DiscardHandler)}); err != nil {
		t.Fatal(err)
	}
	restored := start(t, func(c *config.Config) {
		c.Cluster, c.PeerAddr, c.DataDir, c.KEKFile = "main", at, dir, old.config.KEKFile
	})
	_, leaveToo := works(t, restored)
	defer leaveToo()
	var m ops.Members
	for limit := time.Now().Add(20 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		call(t, restored, http.MethodGet, "/api/v1/cluster", nil, &m)
		_, said := get(t, "http://"+stray+"/readyz")
		if len(m.Nodes) == 2 && strings.Contains(said, "no longer a member of the cluster") {
			break
		}
		if time.Now().After(limit) {
			t.Errorf("a worker of the old cluster serves the restored bank, or does not say what to do:\n%s", said)
			break
		}
	}
	if last := m.Nodes[len(m.Nodes)-1].Node; last <= 2 {
		t.Errorf("a new worker has number %d, as one that still runs", last)
	}
}

// backUp returns a backup of a bank.
func backUp(t *testing.T, r *running) []byte {
	t.Helper()
	return fetch(t, r, http.MethodGet, "/api/v1/backup", nil)
}

// joins lets a worker join whose identity is in memory, and waits until it serves; leave stops it.
func joins(t *testing.T, leader *running) (leave func()) {
	t.Helper()
	_, leave = works(t, leader)
	return leave
}

// works is joins, and also returns the address of the worker's operator port.
func works(t *testing.T, leader *running) (operator string, leave func()) {
	t.Helper()
	c := invited(t, leader)
	return c.OperatorAddr, runs(t, c)
}

// invited returns the configuration of a worker that may join once, and whose identity is in memory.
func invited(t *testing.T, leader *running) config.Config {
	t.Helper()
	var made ops.Change
	call(t, leader, http.MethodPost, "/api/v1/cluster/tokens", ops.TokenRequest{Role: ops.RoleWorker, Uses: 1, LifetimeSeconds: 60, Reason: "test"}, &made)
	dir := t.TempDir()
	token := filepath.Join(dir, "join")
	if err := os.WriteFile(token, []byte(made.Token+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := leader.config
	c.DataDir, c.Role, c.JoinTokenFile, c.PeerAddr, c.BootstrapExpect = "", "worker", token, "", 0
	c.OperatorTokenFile = filepath.Join(dir, "token")
	c.CustomerAddr, c.PartnerAddr, c.OperatorAddr = free(t), free(t), free(t)
	return c
}

// runs starts a worker, and waits until it serves.
func runs(t *testing.T, c config.Config) (leave func()) {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() {
		ended <- agent.Run(ctx, c, slog.New(slog.DiscardHandler), func() { close(ready) })
	}()
	select {
	case <-ready:
	case err := <-ended:
		stop()
		t.Fatalf("the worker did not open: %v", err)
	}
	return func() {
		stop()
		if err := <-ended; err != nil {
			t.Errorf("the worker closed with %v", err)
		}
	}
}

// A standby machine that was off for too long: whoever starts it must see that it does not come.
func TestAWorkerThatWasRemovedMeanwhileEndsAtItsStart(t *testing.T) {
	leader := start(t, func(c *config.Config) { c.Cluster, c.PeerAddr, c.BootstrapExpect = "main", free(t), 1 })
	c := invited(t, leader)
	c.DataDir = filepath.Join(t.TempDir(), "worker")
	runs(t, c)()
	var done ops.Change
	call(t, leader, http.MethodPost, "/api/v1/cluster/nodes/2/remove", ops.NodeRequest{Reason: "test"}, &done)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err := agent.Run(ctx, c, slog.New(slog.DiscardHandler), func() { t.Error("it serves") })
	var coded *exit.Error
	if !errors.As(err, &coded) || coded.Code != exit.CodeUsage || !strings.Contains(err.Error(), "no longer a member of the cluster") {
		t.Errorf("it ends with %v", err)
	}
}

// On the day before a sale, operators ask one node. It must also tell of a worker that HAProxy will take for dead tomorrow.
func TestTheLeaderTellsWhichCertificatesOfOtherNodesEnd(t *testing.T) {
	leader := start(t, func(c *config.Config) { c.Cluster, c.PeerAddr, c.BootstrapExpect = "main", free(t), 1 })
	defer joins(t, leader)() // its certificates are good for an hour
	advises(t, leader, "Node 2: The certificate of --partner-cert, ")
}

// A standby machine whose flags somebody forgot to change would treat its customers differently, on the busiest day.
func TestTheLeaderTellsWhichNodesWereStartedWithOtherFlags(t *testing.T) {
	leader := start(t, func(c *config.Config) { c.Cluster, c.PeerAddr, c.BootstrapExpect = "main", free(t), 1 })
	c := invited(t, leader)
	c.BankName, c.NoLine = "Another Bank", !c.NoLine
	defer runs(t, c)()
	advises(t, leader, "Node 2: This node was started with another --bank-name, --no-line than the leader")
}

func TestANodesWarningIsInEveryStatus_AndInItsOwnMetrics(t *testing.T) {
	leader := start(t, func(c *config.Config) { c.Cluster, c.PeerAddr, c.BootstrapExpect = "main", free(t), 1 })
	worker := &running{config: invited(t, leader)}
	worker.config.BankName = "Another Bank"
	defer runs(t, worker.config)()
	advises(t, leader, "Node 2: This node was started with another --bank-name")
	f := func(asked *running, code health.Code, want string) {
		t.Helper()
		got := ""
		// The worker does without the leader's part if that is slow to come.
		for limit := time.Now().Add(20 * time.Second); got != want && time.Now().Before(limit); time.Sleep(20 * time.Millisecond) {
			var s ops.Status
			call(t, asked, http.MethodGet, "/api/v1/status", nil, &s)
			got = ""
			for _, c := range s.Conditions {
				if c.Code == code {
					got += fmt.Sprintf("%s of node %d, ", c.Severity, c.Node)
				}
			}
			metric := regexp.MustCompile(`netbank_condition{code="` + string(code) + `".*} (\d)`)
			got += "metric " + string(metric.FindSubmatch(fetch(t, asked, http.MethodGet, "/metrics", nil))[1])
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", code, got, want)
		}
	}
	f(worker, "settings-differ", "warning of node 0, metric 1")
	f(leader, "settings-differ", "warning of node 2, metric 0")
	for _, asked := range []*running{leader, worker} {
		f(asked, "no-archive", "note of node 0, metric 1")
		f(asked, "no-limits", "note of node 0, metric 1")
		f(asked, health.Other, "metric 0")
	}
}

// advises waits until a leader gives an advice that begins like this.
func advises(t *testing.T, leader *running, text string) {
	t.Helper()
	for limit := time.Now().Add(20 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		var m ops.Members
		call(t, leader, http.MethodGet, "/api/v1/cluster", nil, &m)
		if slices.ContainsFunc(m.Advice, func(a ops.Advice) bool { return strings.HasPrefix(a.Text, text) }) {
			return
		}
		if time.Now().After(limit) {
			t.Fatalf("it says %+v, and not %q", m.Advice, text)
		}
	}
}

// call asks a bank's operator's port, in JSON.
func call(t *testing.T, r *running, method, path string, in, out any) {
	t.Helper()
	text, err := json.Marshal(in)
	if err != nil {
		t.Fatal(err)
	}
	if answer := fetch(t, r, method, path, text); json.Unmarshal(answer, out) != nil {
		t.Fatalf("%s %s: %s", method, path, answer)
	}
}

// fetch asks a bank's operator's port, and returns the answer's body.
func fetch(t *testing.T, r *running, method, path string, body []byte) []byte {
	t.Helper()
	token, err := config.ReadToken(r.config.OperatorTokenFile)
	if err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequest(method, "http://"+r.config.OperatorAddr+path, bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s %s: %d %s, %v", method, path, resp.StatusCode, answer, err)
	}
	return answer
}

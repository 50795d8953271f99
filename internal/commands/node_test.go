package commands

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/frontend/ops"
)

// draining answers as a node's port, whose cluster is one step further with each question.
func draining(t *testing.T, steps ...ops.Members) (url, token string) {
	t.Helper()
	at := 0
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			_ = json.NewEncoder(w).Encode(ops.Change{Verb: "drain", DryRun: r.URL.Query().Has("dryRun"), Effect: []string{"No customers are sent to node 4."}})
			return
		}
		_ = json.NewEncoder(w).Encode(steps[at])
		at = min(at+1, len(steps)-1)
	}))
	t.Cleanup(server.Close)
	token = filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte(secret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return server.URL, token
}

func TestADrainThatWaitsReturnsWhenNobodyIsLeft(t *testing.T) {
	as := func(change func(m *ops.Members, n *ops.Node)) ops.Members {
		m := threeNodes()
		change(&m, &m.Nodes[2])
		return m
	}
	left := func(n int64) ops.Members {
		return as(func(_ *ops.Members, of *ops.Node) { of.State, of.Left = ops.NodeUp, &n })
	}
	unknown := as(func(_ *ops.Members, of *ops.Node) { of.State = ops.NodeUp })
	f := func(code int, words, said string, wait string, steps ...ops.Members) string {
		t.Helper()
		url, token := draining(t, steps...)
		got, out, complaint := try("", false, "node", "drain", "4", "--reason=x", "--yes", "--wait="+wait, "--operator="+url, "--operator-token-file="+token)
		if got != code || !strings.Contains(out, words) || !strings.Contains(complaint, said) {
			t.Errorf("%d, want %d\n%s\n%s", got, code, out, complaint)
		}
		return out
	}
	out := f(0, "node 4 has no connections and no payments left", "", "1m", unknown, left(2), left(2), left(0))
	if strings.Count(out, "2 connections and payments left") != 1 || !strings.HasSuffix(out, "Done.\n") {
		t.Error(out)
	}
	f(0, "node 4 has no connections and no payments left", "", "1m", threeNodes()) // it does not run
	f(75, "1 connections and payments left", "node 4 still has connections or payments after 1ms", "1ms", left(1))
	f(75, "", "ask node 3 with --operator http://10.0.0.3:9090", "1m", as(func(m *ops.Members, of *ops.Node) {
		m.Leader, m.VotersUp, of.State = 3, -1, ops.NodeUnknown
		m.Nodes[0].Leader, m.Nodes[1].Leader, m.Nodes[1].Operator = false, true, "http://10.0.0.3:9090"
	}))
	f(64, "", "--wait is -1s", "-1s", left(0))

	url, token := draining(t, left(1), left(0))
	code, text, _ := try("", false, "node", "drain", "4", "--reason=x", "--yes", "--json", "--wait=1m", "--operator="+url, "--operator-token-file="+token)
	var c ops.Change
	if err := json.Unmarshal([]byte(text), &c); code != 0 || err != nil || c.Verb != "drain" {
		t.Errorf("%d %v\n%s", code, err, text)
	}
}

// scalable answers as a leader's port with so many workers, who come at once, are ready, and serve nobody. A change may
// have other effects.
func scalable(t *testing.T, workers uint32, balancers string, effects ...func(*ops.Scale)) (flags []string) {
	t.Helper()
	now := ops.Scale{Leading: true, Balancers: balancers, Workers: ops.Lever{Value: workers, Base: workers}, Provider: ops.Runner{Name: "exec", Known: true, Wanted: int(workers), Running: int(workers)}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var wish ops.WishRequest
		switch _ = json.NewDecoder(r.Body).Decode(&wish); {
		case r.Method == http.MethodGet:
			_ = json.NewEncoder(w).Encode(now)
			return
		case !r.URL.Query().Has("dryRun") && int(wish.Value) > now.Provider.Running:
			now.Nodes = []ops.Node{{Node: 4, State: ops.NodeUp, Ready: true}}
			fallthrough
		case !r.URL.Query().Has("dryRun"):
			now.Provider.Wanted, now.Provider.Running = int(wish.Value), int(wish.Value)
		}
		for _, effect := range effects {
			effect(&now)
		}
		_ = json.NewEncoder(w).Encode(ops.Change{Verb: "scale-workers"})
	}))
	t.Cleanup(server.Close)
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte(secret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{"--reason=x", "--yes", "--wait=300ms", "--operator=" + server.URL, "--operator-token-file=" + token}
}

// A stressed operator looks for what is missing in the right place.
func TestAScaleOutSaysThatNobodyComesToTheNewWorkers(t *testing.T) {
	code, out, said := try("", false, append([]string{"scale", "out", "1"}, scalable(t, 0, "")...)...)
	if code != exitNotNow || !strings.Contains(out, "ready: node 4") || !strings.Contains(said, "no customer has reached them") {
		t.Errorf("%d\n%s\n%s", code, out, said)
	}
	const why = "the list of workers cannot be sent: HAProxy cannot be reached"
	flags := scalable(t, 0, why)
	if code, out, said = try("", false, append([]string{"scale", "out", "1"}, flags...)...); code != exitNotNow || !strings.Contains(out, "balancers: "+why) || !strings.Contains(said, why) {
		t.Errorf("%d\n%s\n%s", code, out, said)
	}
	if _, out, _ = try("", false, append([]string{"scale", "status"}, flags[3:]...)...); !strings.Contains(out, "balancers  ! "+why) {
		t.Errorf("the status is\n%s", out)
	}
}

func TestAScaleOutDoesNotWaitForABalancerThatNobodyTells(t *testing.T) {
	defer func(before time.Duration) { unusedFor = before }(unusedFor)
	unusedFor = 0
	flags := append(scalable(t, 0, "", func(s *ops.Scale) { s.NoTraffic = true }), "--wait=1m")
	code, out, said := try("", false, append([]string{"scale", "out", "1"}, flags...)...)
	if code != exitNotNow || !strings.Contains(said, "give all coordinators --traffic") {
		t.Errorf("%d\n%s\n%s", code, out, said)
	}
}

func TestAScaleOutFailsWithTheCauseAndDoesNotSayDone(t *testing.T) {
	defer func(before time.Duration) { problemFor = before }(problemFor)
	problemFor = 0
	f := func(want string, effect func(*ops.Scale)) {
		t.Helper()
		code, out, said := try("", false, append([]string{"scale", "out", "1"}, scalable(t, 0, "", effect)...)...)
		if code != exitNotNow || strings.Contains(strings.ToLower(out), "done") || !strings.Contains(out+said, want) {
			t.Errorf("%d, want %q\n%s\n%s", code, want, out, said)
		}
	}
	f("keeps trying, so do not repeat the command: wrong key; correct it", func(s *ops.Scale) { s.Provider.Problem, s.Provider.Remedy = "wrong key", "correct it" })
	f("not ready: node 4: no core", func(s *ops.Scale) { s.Nodes = []ops.Node{{Node: 4, State: ops.NodeUp, NotReady: []string{"no core"}}} })
	f("no new worker has joined", func(s *ops.Scale) { s.Nodes = nil })
}

// thinker is a person who takes some time to agree, and looks around meanwhile.
type thinker func()

func (t thinker) Read(p []byte) (int, error) {
	t()
	return copy(p, "y\n"), nil
}

func TestTheTimeToThinkIsNoTimeToWait(t *testing.T) {
	var out, said bytes.Buffer
	flags := slices.DeleteFunc(scalable(t, 3, ""), func(flag string) bool { return flag == "--yes" })
	slow := &terminal{in: thinker(func() { time.Sleep(350 * time.Millisecond) }), out: &out, err: &said, person: true}
	if code := run(append([]string{"scale", "in", "--to=0"}, flags...), slow); code != 0 {
		t.Errorf("%d\n%s\n%s", code, &out, &said)
	}
}

func TestAScaleOutSaysThatAnotherNodeLeadsNow(t *testing.T) {
	flags := scalable(t, 0, "", func(s *ops.Scale) { s.Leading, s.Leader, s.Provider = false, 2, ops.Runner{Name: "exec"} })
	code, out, said := try("", false, append([]string{"scale", "out", "1"}, flags...)...)
	if code != exitNotNow || !strings.Contains(out, "node 2 leads now and continues") || !strings.Contains(said, "node 2 leads now") {
		t.Errorf("%d\n%s\n%s", code, out, said)
	}
}

func TestAScaleInThatTakesNobodyAwaySaysHowItWould(t *testing.T) {
	code, out, said := try("", false, append([]string{"scale", "in"}, scalable(t, 3, "")...)...)
	if code != 0 || !strings.Contains(said, "The target of 3 workers was set without --for and stays. To remove them: `netbank scale in --to 0") {
		t.Errorf("%d\n%s\n%s", code, out, said)
	}
	if code, _, said = try("", false, append([]string{"scale", "in", "--to=0"}, scalable(t, 3, "")...)...); code != 0 || said != "" {
		t.Errorf("%d\n%s", code, said)
	}
}

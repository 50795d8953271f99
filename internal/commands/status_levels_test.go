package commands

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster"
	"netbank/cluster/capacity"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/monitor"
	"netbank/cluster/phrase"
	"netbank/cluster/verdict"
	"netbank/frontend/ops"
	"netbank/internal/health"
)

// Each row has what one state is called by: the metrics, health in JSON, --check, verdictLevel, the banner, and partners.
func TestLevelsOfTwentyStates(t *testing.T) {
	f := func(name string, s state, want string) {
		t.Helper()
		var got string
		synctest.Test(t, func(t *testing.T) { got = s.levels(t) })
		if got != want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, want)
		}
	}
	drained := ops.NewFault(phrase.New("check.drained"), phrase.New("check.do.undrain"))
	drained.Here = true
	leaderless := ops.NewFault(phrase.New("check.leaderless"), phrase.New("check.do.majority"))
	noCore := ops.NewFault(phrase.New("check.core-unreachable"), phrase.New("check.do.core-network"))
	noCore.Serves = true
	held := cluster.Status{Counts: journal.Counts{Restored: 1}}
	full := cluster.Status{Counts: journal.Counts{Stored: 10, StoredMax: 10}}
	good := &verdict.Finding{Level: verdict.Good, Cause: verdict.None}
	slow := &verdict.Finding{Level: verdict.Failing, Cause: verdict.CoreSlow}
	busy := &verdict.Finding{Level: verdict.Degraded, Cause: verdict.AtCapacity}

	f("well", state{}, "good good good good good good")
	f("the core is unreachable", state{status: cluster.Status{CoreShut: true}, fault: noCore}, "failing:core-unreachable failing:core-unreachable failing failing failing failing:core-unreachable")
	f("the core is slow", state{told: slow}, "failing:core-slow failing:core-slow failing failing failing failing:core-slow")
	f("at capacity", state{told: busy}, "degraded:at-capacity degraded:at-capacity degraded degraded degraded degraded:at-capacity")
	f("inquiries are closed", state{refused: refusals{gate.Inquiry: gate.Plan}}, "good good good good good good")
	f("the leader's verdict is old", state{told: good, stale: true}, "unknown:stale unknown:stale unknown unknown unknown unknown:stale")
	f("no leader, but a quorum", state{leaderless: true, fault: leaderless}, "failing:no-leader failing:no-leader failing failing failing failing:no-leader")

	f("held after a restore, idle", state{status: held},
		"degraded:held degraded:held degraded degraded degraded good")
	f("held, at a follower", state{status: held, told: good},
		"degraded:held degraded:held degraded degraded degraded good")
	f("the journal is full", state{status: full},
		"failing:bank-full failing:bank-full failing failing failing failing:bank-full")
	f("confirm is closed", state{refused: refusals{gate.Confirm: gate.Plan}},
		"failing:class-closed failing:class-closed failing failing failing failing:class-closed")
	f("sign-in is closed", state{refused: refusals{gate.SignIn: gate.Plan}},
		"failing:class-closed failing:class-closed failing failing failing failing:class-closed")
	f("confirm has just been closed", state{told: good, refused: refusals{gate.Confirm: gate.Plan}},
		"degraded:class-closed degraded:class-closed degraded degraded degraded good")
	f("the queue is full for a moment", state{told: good, refused: refusals{gate.Confirm: gate.QueueFull}},
		"good good good good good good")
	f("a slow core fills the queue", state{told: slow, refused: refusals{gate.Confirm: gate.TooLate}},
		"failing:core-slow failing:core-slow failing failing failing failing:core-slow")
	f("no quorum", state{leaderless: true, fault: leaderless, down: 2},
		"failing:no-quorum failing:no-quorum failing failing failing failing:no-leader")

	// Node and cluster differ on purpose.
	f("a lost node", state{down: 1}, "degraded:node-down degraded:node-down degraded good degraded degraded:node-down")
	f("an election", state{told: good, leaderless: true, status: cluster.Status{Electing: true}}, "good good good unknown unknown good")
	f("this node is drained", state{fault: drained}, "good good good degraded degraded good")
	f("all nodes are drained", state{fault: drained, othersDrained: true},
		"good good failing failing failing good")
}

type refusals map[gate.Class]gate.Reason

// state is node 1 of three, as its real monitor and operator port see it.
type state struct {
	ops.Bank
	ops.Cluster
	status        cluster.Status
	refused       refusals
	fault         error            // of a check
	told          *verdict.Finding // by node 2, which leads; nil: this node does
	stale         bool             // it has told nothing since
	leaderless    bool
	down          int // of the other nodes
	othersDrained bool
	conditions    []health.Condition // of its parts
}

func (s *state) open(t *testing.T) (*monitor.Monitor, http.Handler) {
	s.status.Core.Reachable = true
	registry := prometheus.NewRegistry()
	logger := slog.New(slog.DiscardHandler)
	m, err := monitor.New(monitor.Config{
		ID: 1, Node: s, Members: s.members, Leader: s.report, Bottleneck: func() verdict.Bottleneck { return "" }, Registerer: registry, Logger: logger,
	})
	if err != nil {
		t.Fatal(err)
	}
	port, err := ops.New(ops.Config{
		Bank: s, Cluster: s, Peers: s, Monitor: m, Gatherer: registry, Registerer: registry, Logger: logger,
		AdvicePhrases:       func() []*phrase.Phrase { return health.Phrases(s.conditions, health.Node) },
		LeaderAdvicePhrases: func() []*phrase.Phrase { return health.Phrases(s.conditions, health.Cluster) },
		ArchiveStatus:       func() *ops.ArchiveStatus { return new(ops.ArchiveStatus) },
		Tokens:              func() ops.Tokens { return ops.Tokens{Operator: secret} }, Checks: []ops.Check{{Name: "serving", Ask: func() error { return s.fault }}},
	})
	if err != nil {
		t.Fatal(err)
	}
	return m, port
}

func (s *state) levels(t *testing.T) string {
	m, port := s.open(t)
	go m.Run(t.Context())
	time.Sleep(2 * verdict.StaleAfter)

	var status ops.Status
	if err := json.Unmarshal([]byte(pageOf(port, "/api/v1/status")), &status); err != nil {
		t.Fatal(err)
	}
	find := func(path, pattern string) string {
		return regexp.MustCompile(pattern).FindStringSubmatch(pageOf(port, path))[1]
	}
	partners := m.Verdict().ForPartners()
	row := fmt.Sprintf("%s:%s %s:%s %s %s %s %s:%s",
		find("/metrics", `netbank_verdict{level="(\w+)"} 1`), find("/metrics", `netbank_verdict_cause{cause="(.+)"} 1`),
		status.Health.Level, status.Health.Cause, levelOf(&status), status.VerdictLevel, find("/", `data-level="(\w+)"`), partners.Level, partners.Cause)
	return strings.ReplaceAll(row, ":none", "")
}

func pageOf(port http.Handler, path string) string {
	r := httptest.NewRequest(http.MethodGet, "http://127.0.0.1"+path, nil)
	r.Header.Set("Authorization", "Bearer "+secret)
	w := httptest.NewRecorder()
	port.ServeHTTP(w, r)
	return w.Body.String()
}

func (s *state) report() *verdict.Report {
	if s.told == nil {
		return nil
	}
	v := verdict.Verdict{Finding: *s.told, At: time.Now(), LastMinute: new(verdict.Flow)}
	if s.stale {
		v.At = v.At.Truncate(time.Hour)
	}
	return &verdict.Report{Verdict: v}
}

func (s *state) up(node journal.NodeID) bool { return int(node) <= 3-s.down }

func (s *state) members() (all []monitor.Member) {
	for node := journal.NodeID(1); node <= 3; node++ {
		all = append(all, monitor.Member{ID: uint32(node), Up: s.up(node), Down: !s.up(node)})
	}
	return all
}

func (s *state) Nodes() (all []ops.ClusterNode, _ error) {
	leader, _ := s.Leader()
	for node := journal.NodeID(1); node <= 3; node++ {
		n := ops.ClusterNode{Node: node, Role: ops.RoleCoordinator, Voter: true, Self: node == 1, Leader: node == leader, Up: s.up(node), Since: time.Now()}
		if s.othersDrained {
			n.Draining = time.Now()
		}
		all = append(all, n)
	}
	return all, nil
}

func (s *state) Leader() (journal.NodeID, string) {
	switch {
	case s.leaderless:
		return 0, ""
	case s.told != nil:
		return 2, ""
	}
	return 1, ""
}

func (s *state) DialOperator(_ context.Context, node journal.NodeID) (net.Conn, error) {
	if s.up(node) {
		near, far := net.Pipe()
		return near, far.Close() // it runs, but tells no status
	}
	return nil, net.ErrClosed
}

func (s *state) Refused(class gate.Class) (cluster.Refusal, bool) {
	reason, refused := s.refused[class]
	return cluster.Refusal{Reason: reason}, refused
}

func (s *state) Status() cluster.Status                      { return s.status }
func (s *state) Leading() bool                               { return s.Led() && s.told == nil }
func (s *state) Led() bool                                   { return !s.leaderless }
func (s *state) BetweenLeaders() bool                        { return s.status.Electing }
func (*state) Now() journal.Millis                           { return journal.MillisOf(time.Now()) }
func (*state) TimeOf(at journal.Millis) time.Time            { return at.Time() }
func (*state) Capacity() capacity.Report                     { return capacity.Report{} }
func (*state) Statistics(func(journal.Statistics)) error     { return cluster.ErrWorker }
func (*state) Name() string                                  { return "test" }
func (*state) Authority() ops.ClusterAuthority               { return ops.ClusterAuthority{} }
func (*state) ID() journal.NodeID                            { return 1 }
func (*state) Worker() bool                                  { return false }
func (*state) ServeOperators(func(journal.NodeID, net.Conn)) {}

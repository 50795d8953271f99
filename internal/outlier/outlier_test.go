package outlier

import (
	"maps"
	"slices"
	"testing"
	"time"

	"netbank/cluster/journal"
)

// What a simulated node does every second.
type behaviour func(now time.Time, t map[Cause]*Tracker, ready bool)

func probes(c Cause, failed bool) behaviour {
	return func(now time.Time, t map[Cause]*Tracker, _ bool) { t[c].RecordProbe(now, failed) }
}

// works is real work, which only a node gets that is ready.
func works(c Cause, failed bool) behaviour {
	return func(now time.Time, t map[Cause]*Tracker, ready bool) {
		if ready {
			t[c].RecordWork(now, failed)
		}
	}
}

var (
	connects, cutOff = probes(Gateway, false), probes(Gateway, true)
	sends, refused   = works(Gateway, false), works(Gateway, true)
	hashes, starved  = works(Processor, false), works(Processor, true)
	noEngine         = probes(Risk, true)
)

type simulated struct {
	does          []behaviour
	idle, unready bool
	trackers      map[Cause]*Tracker
}

func node(does ...behaviour) *simulated {
	return &simulated{does: does, trackers: map[Cause]*Tracker{Processor: {}, Gateway: {}, Risk: {}}}
}

func idle(n *simulated) *simulated    { n.idle = true; return n }
func unready(n *simulated) *simulated { n.unready = true; return n }

// bank runs nodes, numbered from 1, in virtual time.
type bank struct {
	nodes    []*simulated
	now      time.Time
	decision Decision
}

func newBank(nodes ...*simulated) *bank { return &bank{nodes: nodes, now: time.Unix(1e9, 0)} }

func (b *bank) second() {
	b.now = b.now.Add(time.Second)
	var nodes []Node
	for i, s := range b.nodes {
		n := Node{ID: journal.NodeID(i + 1), Idle: s.idle, Reports: map[Cause]Report{}}
		n.Ready = !s.idle && !s.unready && b.decision.PassedOver[n.ID] == ""
		for _, do := range s.does {
			do(b.now, s.trackers, n.Ready)
		}
		for cause, t := range s.trackers {
			n.Reports[cause] = t.Report(b.now)
		}
		nodes = append(nodes, n)
	}
	b.decision = Decide(b.now, nodes, b.decision)
}

type out = map[journal.NodeID]Cause

// ever returns all nodes that are passed over within so many seconds.
func (b *bank) ever(seconds int) out {
	all := out{}
	for range seconds {
		b.second()
		maps.Copy(all, b.decision.PassedOver)
	}
	return all
}

// secondsUntil runs until node 1 is passed over, or is back, for at most an hour.
func (b *bank) secondsUntil(passedOver bool) (seconds int) {
	for ; seconds < 3600 && passedOver != (b.decision.PassedOver[1] != ""); seconds++ {
		b.second()
	}
	return seconds
}

func TestANodeThatAloneFailsIsPassedOver(t *testing.T) {
	f := func(name string, want out, nodes ...*simulated) {
		t.Helper()
		b := newBank(nodes...)
		if b.ever(10); !maps.Equal(b.decision.PassedOver, want) {
			t.Errorf("%s: %v, want %v", name, b.decision.PassedOver, want)
		}
	}
	f("no connection", out{1: Gateway}, node(cutOff), node(connects), node())
	f("a refused token", out{1: Gateway}, node(connects, refused), node(connects, sends), node())
	f("no risk engine", out{2: Risk}, node(probes(Risk, false)), node(noEngine))
	f("starved", out{3: Processor}, node(hashes), node(), node(starved))
	f("starved, so that its calls fail too", out{1: Processor}, node(starved, cutOff), node(hashes, connects))
	f("two of four", out{1: Gateway, 2: Processor}, node(cutOff), node(starved), node(hashes), node(connects))
	f("beside a fault that all share", out{1: Gateway}, node(cutOff, noEngine), node(connects, noEngine))
	f("idle workers, however many", out{2: Gateway, 3: Gateway}, node(connects), idle(node(cutOff)), idle(node(cutOff)))
}

func TestAllNodesStay(t *testing.T) {
	f := func(name string, nodes ...*simulated) {
		t.Helper()
		if got := newBank(nodes...).ever(60); len(got) > 0 {
			t.Errorf("%s: %v", name, got)
		}
	}
	f("a single node", node(cutOff, starved))
	f("the gateway is down for all", node(cutOff), node(cutOff), node(cutOff))
	f("the risk engine is down for all", node(noEngine), node(noEngine), node(noEngine))
	f("all are starved", node(starved), node(starved), node(starved))
	f("the others are busy, old, or without customers", node(starved), node(), node())
	f("the others only connect", node(connects, refused), node(connects), node(connects))
	f("the others connect, and fail too", node(cutOff), node(connects, refused), node(connects, refused))
	f("the others succeed in something else", node(cutOff), node(hashes), node(hashes))
	f("more than half are affected", node(cutOff), node(cutOff), node(connects))
	f("more than half, by different causes", node(cutOff), node(starved), node(connects, hashes))
	f("too few others are ready", node(cutOff), unready(node(connects)), node(connects))
	f("only a node succeeds that is not ready", node(cutOff), unready(node(connects)), node(), node())
	f("only an idle worker succeeds", node(cutOff), node(), idle(node(connects)))
	f("only a node succeeds that is passed over itself", node(cutOff, hashes), node(starved, connects), node(), node())
	f("failures between successes", node(sends, refused), node(sends))
}

func TestASuccessFromBeforeTheFaultProvesNothing(t *testing.T) {
	b := newBank(node(sends), node(sends))
	b.ever(5)
	b.nodes[0].does = []behaviour{refused}
	b.nodes[1].does = []behaviour{connects}
	if got := b.ever(60); len(got) > 0 {
		t.Error(got)
	}
}

func TestTheLastNodeToNoticeTheEndOfAnOutageStays(t *testing.T) {
	b := newBank(node(cutOff), node(cutOff))
	b.ever(30)
	b.nodes[1].does = []behaviour{connects}
	got := b.ever(2)
	b.nodes[0].does = []behaviour{connects}
	if maps.Copy(got, b.ever(30)); len(got) > 0 {
		t.Error(got)
	}
}

func TestANodeReturnsAtOnceWhenTheOthersFailToo(t *testing.T) {
	b := newBank(node(cutOff), node(connects))
	b.secondsUntil(true)
	b.nodes[1].does = []behaviour{cutOff}
	if took := b.secondsUntil(false); took != 1 {
		t.Errorf("it has returned after %d s", took)
	}
}

func TestANodeStaysOutUntilItConnectsAgain(t *testing.T) {
	b := newBank(node(cutOff, refused), node(connects))
	b.secondsUntil(true)
	b.nodes[0].does = []behaviour{cutOff}
	if took := b.secondsUntil(false); took < 3600 {
		t.Fatalf("it has returned after %d s", took)
	}
	b.nodes[0].does = []behaviour{connects}
	if took := b.secondsUntil(false); took != 10 {
		t.Errorf("it has returned %d s after the repair, want 10", took)
	}
}

func TestANodeThatLosesItsStreamStaysOut(t *testing.T) {
	b := newBank(node(starved), node(hashes))
	b.secondsUntil(true)
	witness := Node{ID: 2, Ready: true, Reports: map[Cause]Report{Processor: {State: Succeeds}}}
	b.decision = Decide(b.now.Add(time.Second/2), []Node{witness}, b.decision)
	if b.second(); b.decision.PassedOver[1] != Processor {
		t.Error(b.decision.PassedOver)
	}
}

func TestTrialsBackOffUntilTheNodeHasBeenWell(t *testing.T) {
	b := newBank(node(starved), node(hashes))
	var pauses []int
	trial := func() {
		if took := b.secondsUntil(true); took > 10 {
			t.Errorf("a trial has lasted %d s", took)
		}
		pauses = append(pauses, b.secondsUntil(false)+1-int(forgetAfter.Seconds()))
	}
	for range 7 {
		trial()
	}
	b.nodes[0].does = []behaviour{hashes}
	if got := b.ever(int(trialFor.Seconds())); len(got) > 0 {
		t.Errorf("a healthy node: %v", got)
	}
	b.nodes[0].does = []behaviour{starved}
	trial()
	if want := []int{10, 20, 40, 80, 160, 300, 300, 10}; !slices.Equal(pauses, want) {
		t.Errorf("backoffs of %v s, want %v", pauses, want)
	}
}

func TestABurstOfFailuresIsNoFault(t *testing.T) {
	var tracker Tracker
	now := time.Unix(1e9, 0)
	for range 100 {
		tracker.RecordWork(now, true)
	}
	if r := tracker.Report(now.Add(5 * time.Second)); r != (Report{}) {
		t.Errorf("%+v", r)
	}
}

package ops

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/verdict"
)

type fakeMonitor struct {
	now              verdict.Verdict
	seconds, minutes []verdict.Sample
	err              error // of Minutes
}

func (m *fakeMonitor) Verdict() verdict.Verdict { return m.now }

func (m *fakeMonitor) Seconds(after time.Time) []verdict.Sample {
	return slices.DeleteFunc(slices.Clone(m.seconds), func(s verdict.Sample) bool { return !s.At.After(after) })
}

func (m *fakeMonitor) Minutes(time.Time) ([]verdict.Sample, error) { return m.minutes, m.err }

func monitorOf(f verdict.Finding) *fakeMonitor {
	return &fakeMonitor{
		now:     verdict.Verdict{Finding: f, Since: since, At: since, LastMinute: &verdict.Flow{Offered: 3, Settled: 2}},
		seconds: []verdict.Sample{{At: since, Level: verdict.Good}, {At: since.Add(time.Second), Level: f.Level}},
		minutes: []verdict.Sample{{At: since, Level: verdict.Good}},
	}
}

func monitoredPort(t *testing.T, b *fakeBank, m Monitor) http.Handler {
	t.Helper()
	return changedPort(t, io.Discard, b, three(), func(c *Config) { c.Monitor = m })
}

func (c *contract) series(b *fakeBank) {
	const path = "/api/v1/series"
	m := monitorOf(verdict.Finding{Level: verdict.Degraded, Cause: verdict.NodeDown, Nodes: []uint32{4}})
	m.now.Share, m.now.Line = &verdict.Share{Tried: 9, Paid: 2, Seconds: 5}, &verdict.Line{Waiting: 7, WaitSeconds: 20}
	h := monitoredPort(c.t, b, m)
	c.check(h, "GET", "/api/v1/status", "", "", 200)
	for query, want := range map[string][2]int{"": {1, 2}, "?after=" + since.UTC().Format(time.RFC3339): {1, 1}, "?step=minute": {60, 1}} {
		var s Series
		if err := json.Unmarshal([]byte(c.check(h, "GET", path, query, "", 200)), &s); err != nil || [2]int{s.StepSeconds, len(s.Samples)} != want || s.Health.Cause != verdict.NodeDown {
			c.t.Errorf("%q: %+v, %v", query, s, err)
		}
	}
	c.check(h, "GET", path, "?step=hour", "", 400)
	c.check(h, "GET", path, "?after=noon", "", 400)
	c.check(h, "GET", path, "", "", 403, "Host", "rebound.example")
	m.err = cluster.ErrUnavailable
	c.check(h, "GET", path, "?step=minute", "", 503)
}

func TestNoHeadlineSaysThatAllIsWellWhileTheCoreIsSlow(t *testing.T) {
	const want = "Payments are not getting through: the core is slow"
	health := healthOf(monitorOf(verdict.Finding{Level: verdict.Failing, Cause: verdict.CoreSlow}).now)
	status := nodeStatus{Status: Status{Ready: true, Health: health}}
	if status.judge(); status.Verdict != want || status.Well() || !status.Ready {
		t.Errorf("%+v", status)
	}
}

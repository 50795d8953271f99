package console

import (
	"strings"
	"testing"
	"time"

	"netbank/cluster/verdict"
	"netbank/frontend/ops/internal/api"
)

func TestOnlyAPerfectShareIs100Percent(t *testing.T) {
	f := func(minute *verdict.Flow, want string) {
		t.Helper()
		if got := (&nowView{Whole: verdict.Verdict{LastMinute: minute}}).Paid(); got != want {
			t.Errorf("%+v: %s, want %s", minute, got, want)
		}
	}
	f(nil, noValue)
	f(&verdict.Flow{}, noValue)
	f(&verdict.Flow{Settled: 50, Refused: 70}, "41.6%")
	f(&verdict.Flow{Settled: 99_999, Failed: 1}, "99.9%")
}

func TestTablesJoinSamples(t *testing.T) {
	at := time.Date(2026, 11, 10, 16, 0, 58, 0, time.UTC)
	views := chartsOf(locale{english, time.FixedZone("", 8*3600)}, periods[0], []verdict.Sample{
		{At: at, Flow: verdict.Flow{Offered: 1000, Settled: 2, Declined: 1, LatencyMillis: 100}, Line: 7},
		{At: at.Add(time.Second), Flow: verdict.Flow{Offered: 500, Failed: 1, LatencyMillis: 500}, Line: 2},
		{At: at.Add(2 * time.Second), Flow: verdict.Flow{Refused: 9}},
	})
	for i, want := range map[int]string{0: "00:01 0 0 9 0 0;00:00 1,500 2 0 1 1;", 1: "00:01 –;00:00 200;", 3: "00:01 0;00:00 7;"} {
		got := ""
		for _, row := range views[i].Rows {
			got += row.From + " " + strings.Join(row.Values, " ") + ";"
		}
		if got != want {
			t.Errorf("%s: %s, want %s", views[i].Name, got, want)
		}
	}
}

func TestScaleIsNotGreenWhileTheVerdictIsNotGood(t *testing.T) {
	if key, tone := scaleHeadline(&api.Scale{Leading: true, Limit: &api.Limit{What: "none"}, Health: &api.Health{}}, &api.Policy{}); tone == "good" {
		t.Errorf("the page says %q", key)
	}
}

package ops

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster/replica"
	"netbank/internal/health"
)

func TestANodeThatHangsKeepsItsLastConditions_AndASlowOneDoesNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answers := make(chan []Condition, 1)
		defer close(answers)
		c := conditionCollector{read: func() []Condition { return <-answers }}
		f := func(want ...health.Code) {
			t.Helper()
			began := time.Now()
			got := c.current()
			same := slices.EqualFunc(got, want, func(c Condition, code health.Code) bool { return c.Code == code })
			if took := time.Since(began); !same || took > GlanceTimeout {
				t.Errorf("after %v: %+v, want %v", took, got, want)
			}
		}
		answers <- []Condition{health.New("node.gateway")}
		f("gateway-failing")
		f("gateway-failing", "unresponsive")
		time.AfterFunc(ReadDialTimeout+MissingAfter, func() { answers <- nil })
		f()
	})
}

func TestOnlyAtLeader_TakesConditionsWithoutAPhrase(t *testing.T) {
	f := func(leaders, own Condition, want int) {
		t.Helper()
		if got := onlyAtLeader([]Condition{leaders}, []Condition{own}); len(got) != want {
			t.Errorf("%+v are added, want %d", got, want)
		}
	}
	whole := health.New("advice.in-doubt")
	bare := health.As(whole.Code, nil)
	f(whole, bare, 1)
	f(bare, whole, 1)
	f(bare, bare, 0)
	f(whole, whole, 0)
}

func TestDisk_ConditionsOfInodesAndSnapshots(t *testing.T) {
	f := func(s replica.Stats, want ...health.Code) {
		t.Helper()
		s.DiskFree = 4 << 30
		s.DiskLow = 1 << 30
		var got []health.Code
		for _, c := range health.All(DiskStatusOf(&s).Phrases()) {
			got = append(got, c.Code)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%v, want %v", got, want)
		}
	}
	f(replica.Stats{}) // a file system that reports no inodes
	f(replica.Stats{InodesFree: 100, InodesWarn: 100})
	f(replica.Stats{InodesFree: 99, InodesWarn: 100}, "inodes-low")
	f(replica.Stats{InodesFree: 0, InodesWarn: 100}, "inodes-low")
	f(replica.Stats{SnapshotDamage: replica.ErrDamaged}, "snapshot-damaged")
}

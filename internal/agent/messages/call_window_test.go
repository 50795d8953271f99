package messages

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestCallWindow_CountsARequestByItsLastTryForAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w CallWindow[int]
		f := func(total, failed, customers int) {
			t.Helper()
			if c := w.Sum(); c.Total != total || c.Failed != failed || slices.Index(append(c.Customers[:], 0), 0) != customers {
				t.Errorf("%+v, want %d of %d, of %d customers", c, failed, total, customers)
			}
		}
		f(0, 0, 0)
		for range 10 {
			time.Sleep(time.Second)
			w.Record(1, "wang", true)
			w.Record(2, "wang", true)
			w.Record(3, "li", true)
			w.Record(4, "zhao", false)
		}
		f(4, 3, 2)
		time.Sleep(59 * time.Second)
		w.Record(3, "li", false)
		f(4, 2, 1)
		time.Sleep(time.Second)
		w.Record(5, "zhao", false)
		w.Record(1, "wang", false) // its earlier try has just expired
		f(3, 0, 0)

		time.Sleep(time.Minute)
		f(0, 0, 0)
		for i := range 100_000 {
			w.Record(i, fmt.Sprint(i), i >= 80_000)
		}
		if f(100_000, 20_000, 3); len(w.last) > callsKeptMax {
			t.Errorf("%d requests are kept", len(w.last))
		}
	})
}

func BenchmarkCallWindow(b *testing.B) {
	var w CallWindow[int]
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		w.Record(i, "wang", false)
	}
}

package journal

import (
	"reflect"
	"testing"
)

func FuzzDecodeExtract(f *testing.F) {
	row := Row{Day: 20_768, Partner: 7, PeakOffered: Peak{minute, 3}, Minutes: [Conditions]uint64{ConditionOpen: 1440}}
	row.Channels[KindDebit].Ended[CauseSettled] = 300
	x := Extract{At: 9 * minute, Since: 1, Offset: -5 * 3600, Days: []Row{row}, Busiest: row.Day, Hours: []Row{{Start: hour}}, Recent: []Millis{7 * minute, 8 * minute}}
	withWaits := x
	withWaits.WaitsSince = 2
	withWaits.Waits = Waits{Buckets: [WaitBuckets]uint64{3, 4}, Sum: 9000}
	if got, err := DecodeExtract(withWaits.Encode()); err != nil || !reflect.DeepEqual(got, withWaits) {
		f.Fatalf("%+v, %v", got, err)
	}
	f.Add(withWaits.Encode())
	whole := x.Encode()
	if got, err := DecodeExtract(whole); err != nil || !reflect.DeepEqual(got, x) {
		f.Fatalf("%+v, %v", got, err)
	}
	for n := range whole {
		if _, err := DecodeExtract(whole[:n]); err == nil {
			f.Fatalf("%d of %d bytes are accepted", n, len(whole))
		}
	}
	f.Add(whole)
	f.Fuzz(func(t *testing.T, b []byte) {
		x, err := DecodeExtract(b)
		if err != nil {
			return
		}
		if again, err := DecodeExtract(x.Encode()); err != nil || !reflect.DeepEqual(again, x) {
			t.Fatalf("%+v became %+v, %v", x, again, err)
		}
	})
}

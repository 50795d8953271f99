//go:build slow

package journal

import (
	"testing"

	"pgregory.net/rapid"

	"netbank/cluster/journal/command"
)

func TestFairLine_NobodyIsPassedWithinALaneOrCalledByAnother(outer *testing.T) {
	rapid.Check(outer, func(t *rapid.T) {
		b := newBank(outer, DefaultLimits())
		b.must(Done, partner(2))
		b.must(Done, &command.MoveLine{Closed: true, Fair: new(true)})
		var ids []PaymentID // all created in advance
		for i := range PartnerID(24) {
			ids = append(ids, b.must(Done, b.creationBy(1+i%2)).Payment.ID)
		}
		model := laneModel{}
		for range rapid.IntRange(40, 120).Draw(t, "steps") {
			id := rapid.SampledFrom(ids).Draw(t, "payment")
			lane := LineLane{PartnerID(rapid.IntRange(1, 2).Draw(t, "partner")), rapid.Bool().Draw(t, "preferred")}
			switch rapid.IntRange(0, 8).Draw(t, "kind") {
			default:
				model.arrive(t, b, id, lane.Preferred)
			case 4:
				n := rapid.IntRange(0, 2).Draw(t, "turns")
				b.must(Done, b.callInLane(lane, n))
				for _, p := range model {
					p.Called = p.Called || p.Lane == lane && p.Ahead < n
				}
			case 5:
				if got := b.do(&command.Enter{PaymentId: id[:]}).Verdict; (got == Done) != (model[id] != nil && model[id].Called) {
					t.Fatalf("Enter got %v with the place %+v", got, model[id])
				}
			case 6:
				b.do(&command.CancelPayment{PaymentId: id[:]})
				delete(model, id)
			case 7:
				b.now = min(b.now+rapid.SampledFrom([]Millis{1, second, minute}).Draw(t, "wait"), morning+14*minute)
			case 8:
				b.m, b.store = restored(outer, b.m, b.store, DefaultLimits())
			}
			model.check(t, b)
		}
	})
}

package verdict

import "testing"

func riskCalls(nodes ...Calls) scene {
	return func(_ *bank, _ *Second, f *Facts) {
		f.Reports = map[uint32]*NodeReport{}
		for i, c := range nodes {
			f.Reports[uint32(i+1)] = &NodeReport{Risk: c}
		}
	}
}

func TestCalls_ATenthMustFailForSeveralCustomersOverAllNodes(t *testing.T) {
	f := func(want Cause, nodes ...Calls) {
		t.Helper()
		newBank(1).stays(t, want, 1, riskCalls(nodes...))
	}
	of := func(customer uint16) Calls { return Calls{Total: 10, Failed: 1, Customers: [few]uint16{customer}} }
	f(RiskFailing, of(1), of(2), of(3))
	f(None, of(1), of(2), of(3), Calls{Total: 1})
	f(None, of(1), of(2), of(1), of(2))
	f(None, Calls{Total: 500, Failed: 500, Customers: [few]uint16{1}})
}

func TestCalls_TheRiskEngineExplainsItsRefusals(t *testing.T) {
	b := newBank(1)
	refusals := func(_ *bank, s *Second, _ *Facts) { s.Offered, s.Refused, s.RefusedPartners = 9, 9, 9 }
	b.stays(t, RiskFailing, 40, refusals, riskCalls(Calls{Total: 9, Failed: 9, Customers: [few]uint16{1, 2, 3}}))
	if v := b.verdict; v.Level != Failing || len(v.Also) > 0 {
		t.Errorf("%+v", v)
	}
}

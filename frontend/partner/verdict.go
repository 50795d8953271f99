package partner

import "netbank/cluster/verdict"

// statusBy returns the status for partners that follows from a verdict, for a channel whose gate refuses nothing.
func statusBy(v verdict.Verdict, express bool) string {
	status := "OK"
	for _, f := range v.Findings() {
		switch f.Cause {
		case verdict.OwnDelay, verdict.CoreErrors, verdict.CoreSilent, verdict.CoreUnreachable, verdict.BankFull, verdict.CoreSlow, verdict.ProxyUntrusted,
			verdict.ProxyMissing, verdict.CoreStopped, verdict.InDoubt, verdict.CoreDeclines, verdict.Held, verdict.RiskFailing, verdict.Unexplained,
			verdict.SecretRefused:
			if f.Level == verdict.Failing {
				return "UNAVAILABLE"
			}
			return "PARTIAL_FAILURE"
		case verdict.CodesFailing:
			if !express {
				return "PARTIAL_FAILURE"
			}
		case verdict.SignInStorm, verdict.SignInsStarved, verdict.MessagesLimited, verdict.ProviderLimited, verdict.ProviderSlow,
			verdict.AtCeiling, verdict.AtCapacity, verdict.QueueLong, verdict.NodesOverloaded:
			if !express {
				status = "BUSY"
			}
		default:
			// The gate has said it, or the partner is served all the same. And if traffic that has stopped made partners stay
			// away, it would never return.
		}
	}
	return status
}

package partner

import (
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster/journal"
)

// AnswersMax is how many refusals and faults this node remembers, to explain their references. Each takes about 100
// bytes.
const AnswersMax = 65_536

// Answer is what is remembered of an answer that refused a request or reported a fault.
type Answer struct {
	Code    string // one of RefusalCodes, "partner-locked" or "error"
	At      time.Time
	Partner journal.PartnerID // 0 if it was not known yet
}

// Why explains the reference of a problem document. It returns false if this node does not know the reference.
func (a *API) Why(reference string) (Answer, bool) {
	return a.answers.Find(strings.ToUpper(strings.TrimSpace(reference)))
}

// callerOf returns the partner that sent a request, or 0 if that is not known. Only refusals and faults need it, so the
// handlers need not keep it for them.
func (a *API) callerOf(ctx *fasthttp.RequestCtx) journal.PartnerID {
	c, err := a.fingerprint(ctx)
	if err != nil {
		return 0
	}
	if p := a.partners.find(c, a.clock()); p != nil {
		return p.id
	}
	return 0
}

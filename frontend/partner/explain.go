package partner

import (
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster/journal"
)

// AnswersMax is how many problem documents this node remembers, to explain their references. Each takes about 100
// bytes.
const AnswersMax = 65_536

// Answer is what is remembered of an answer that refused a request, found it wrong or reported a fault.
type Answer struct {
	Code    string // one of RefusalCodes, "partner-locked" or "error"; for a partner's wrong request the status, as in "http-415"
	At      time.Time
	Partner journal.PartnerID // 0 if it was not known yet
}

// Why explains the reference of a problem document. It returns false if this node does not know the reference.
func (a *API) Why(reference string) (Answer, bool) {
	return a.answers.Find(strings.ToUpper(strings.TrimSpace(reference)))
}

// rememberProblem keeps what Why needs. It leaves out the detail, which may quote an account number from the request.
func (a *API) rememberProblem(ctx *fasthttp.RequestCtx, reference string, kind *problemKind) {
	about := Answer{Code: kind.reason, At: ctx.Time().UTC()}
	if kind.reason != codeError { // the fault may lie in what finds the caller
		about.Partner = a.callerOf(ctx)
	}
	if kind.reason == "" {
		if about.Partner == 0 { // or strangers could displace all that partners ask about
			return
		}
		about.Code = "http-" + strconv.Itoa(kind.status)
	}
	a.answers.Add(reference, about)
}

// callerOf returns the partner that sent a request, or 0 if that is not known. Only problem documents need it, so the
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

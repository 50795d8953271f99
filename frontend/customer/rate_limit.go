package customer

import (
	"math"
	"net/url"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/frontend/edge"
	"netbank/frontend/web"
)

// Rate limits by link and by customer. They are far above what people do, and far below what would affect
// other customers. None of them applies to an address, because a hundred thousand customers may share one behind a
// mobile carrier. An address is limited only in its wrong sign-ins (session.AddressFailuresMax).
const (
	// LinkEvery is the rate at which one payment's link may be opened, by whomever: ten times a second by browsers, and
	// as often by API clients.
	LinkEvery = 100 * time.Millisecond
	// LinkBurstMax is how often one payment's link may be opened at once.
	LinkBurstMax = 100
	// CustomerEvery is the rate at which one customer may open pages: twenty a second.
	CustomerEvery = 50 * time.Millisecond
	// CustomerBurstMax is how many pages one customer may open at once.
	CustomerBurstMax = 200
	// NewsEvery is the rate at which pages of one payment may wait for news of it: one a second.
	NewsEvery = time.Second
	// NewsBurstMax is how many may begin to wait at once; any others are answered without waiting.
	NewsBurstMax = 8
	// RatesMax is for how many links, and for how many customers, a node remembers how often they came. If there are
	// more, it forgets those that came least.
	RatesMax = 65_536
)

// initRateLimits makes the tables of the rates.
func (c *Pages) initRateLimits() {
	c.links = edge.NewRates(LinkEvery, LinkBurstMax, RatesMax)
	c.customers = edge.NewRates(CustomerEvery, CustomerBurstMax, RatesMax)
	c.news = edge.NewRates(NewsEvery, NewsBurstMax, RatesMax)
	c.qrCodes, c.qrLinks = edge.NewRates(qrEvery, qrBurstMax, 1), edge.NewRates(qrLinkEvery, qrLinkBurstMax, RatesMax)
	c.preferred = edge.NewRates(preferredEvery, 1, RatesMax)
	c.flows = edge.NewRates(PassIdle, 1, RatesMax)
}

// answerRateLimited answers a request that comes too soon. Nothing was looked up, and nothing was done.
func (c *Pages) answerRateLimited(q *request, wait time.Duration, again string) {
	c.countRefusal(q, CodeRate)
	after := seconds(wait)
	q.Response.Header.Set("Retry-After", strconv.Itoa(after))
	t := messagePage{
		tone: "wait", page: "hasty", code: CodeRate, sentences: []string{c.tryIn(q, after)},
		primary: &web.Link{Href: again, Text: c.text(q, "try-again")},
	}
	if q.polls {
		t.pollAfter(after, q.same())
	}
	c.showMessage(q, fasthttp.StatusTooManyRequests, t)
}

// awaitUpdate waits for the payment to reach a version above the given one, for at most ResultWait. A page that waits
// takes up one of the requests that the node handles at once, so those of one payment must not be many.
func (c *Pages) awaitUpdate(q *request, above uint32) {
	if c.news.Take(q.payment.ID[:]) == 0 {
		q.update(c.Bank.Await(q.payment.ID, above, time.Now().Add(ResultWait)))
	}
}

// seconds returns a wait in whole seconds for pages and Retry-After: rounded up, from 1 to WaitMax.
func seconds(wait time.Duration) int { return min(max(int(math.Ceil(wait.Seconds())), 1), WaitMax) }

// sameLink returns the address of a payment's link, to look the payment up again.
func (c *Pages) sameLink(q *request, id string) string {
	return "/pay/" + url.PathEscape(id) + q.linkQuery()
}

// linkQuery returns the part of the request's query that every step of its payment carries.
func (q *request) linkQuery() string {
	query := "?s=" + url.QueryEscape(string(q.QueryArgs().Peek("s")))
	if q.QueryArgs().Has(scanParameter) {
		return with(query, scanParameter, "1")
	}
	return query
}

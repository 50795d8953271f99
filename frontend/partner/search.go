package partner

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/journal"
)

const pathSearch = "/v1/payments"

// listsPerSecond is how many pages of lists of payments a partner may fetch from one node in a second.
const listsPerSecond = 20

// Finder is the part of the cluster that searches for payments. *cluster.Node implements it, and describes the method.
type Finder interface {
	FindPayments(q journal.PartnerQuery) (journal.Matches, error)
}

// A search by key takes no filter, which could hide the payment and make it look as if there were none.
var (
	keyParameters  = []string{"idempotencyKey", "mandateId", "originalPaymentId", "expiresAt", "from"}
	listParameters = []string{"date", "from", "to", "transactionStatus", "endToEndIdentification", "mandateId", "originalPaymentId", "limit", "cursor"}
	statusCodes    = []string{"RCVD", "ACSP", "ACSC", "RJCT", "CANC", "PDNG"}
)

// search answers with the caller's own payments. No parameter names a partner.
func (a *API) search(ctx *fasthttp.RequestCtx, p *partner) {
	now := a.bank.Now()
	s := searchRequest{location: a.location, offset: journal.MillisOf(a.bank.TimeOf(now)) - now, query: journal.PartnerQuery{Partner: p.id}}
	if err := s.read(string(ctx.URI().QueryString())); err != nil {
		a.badRequest(ctx, err)
		return
	}
	if !s.query.ByKey() && !a.takeQuota(ctx, p.quotas.lists, a.clock()) {
		return
	}
	found, err := a.finder.FindPayments(s.query)
	if err == nil && found.Absence == journal.AbsenceCertain {
		s.query.Request = journal.NewExpressID(0, p.id, s.query.Parent, otherSpelling(s.values.Get("idempotencyKey")))
		found, err = a.finder.FindPayments(s.query)
	}
	if errors.Is(err, cluster.ErrStale) {
		ctx.Response.Header.Set(headerWarning, warningStale)
	} else if err != nil {
		a.refuseWith(ctx, "the bank cannot search for payments now, which says nothing about them; ask again")
		return
	}
	b := append(make([]byte, 0, 256+1024*len(found.Payments)), `{"payments":[`...)
	for i := range found.Payments {
		if i > 0 {
			b = append(b, ',')
		}
		b = a.appendMatch(b, &found.Payments[i], &s)
	}
	b = append(b, ']')
	switch found.Absence {
	case "":
	case journal.AbsenceCertain:
		b = append(b, `,"certain":true`...)
	default:
		b = appendJSON(append(b, `,"certain":false,"reason":`...), string(found.Absence))
	}
	if found.Absence == journal.AbsenceNotExpired {
		wait := time.Duration(s.query.Expires-a.timeOfDay()) * time.Millisecond
		ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, strconv.FormatInt(retrySeconds(wait), 10))
	}
	if found.Next != (journal.PaymentID{}) {
		s.values.Set("cursor", hex.EncodeToString(found.Next[:]))
		b = append(appendJSON(append(b, `,"_links":{"next":{"href":`...), pathSearch+"?"+s.values.Encode()), "}}"...)
	}
	writeJSON(ctx, append(b, '}'))
}

// otherSpelling adds or removes the quotes of a key. Clients that follow the IETF's draft add them to the header, where they count as
// part of the key, and the partner's own code may not know.
func otherSpelling(key string) []byte {
	if len(key) > 2 && key[0] == '"' && key[len(key)-1] == '"' {
		return []byte(key[1 : len(key)-1])
	}
	return []byte(`"` + key + `"`)
}

// appendMatch appends a payment as its own address shows it.
func (a *API) appendMatch(b []byte, p *journal.Payment, s *searchRequest) []byte {
	switch {
	case p.Lost() && s.route != nil:
		return s.route.appendStatus(b, s.query.Parent, p.ID, p.Standing())
	case p.Lost():
		return a.appendDoubtful(b, p.ID, p.Standing())
	case p.Kind == journal.KindDebit:
		return debits.appendLinks(a.appendPayment(b, p), p.Parent, p.ID)
	case p.Kind == journal.KindRefund:
		return refunds.appendLinks(a.appendPayment(b, p), p.Parent, p.ID)
	}
	return a.appendDetails(b, p)
}

// searchRequest turns the parameters of a search into a query.
type searchRequest struct {
	location *time.Location
	offset   journal.Millis // how far the time of day is ahead of the journal's time

	values url.Values
	route  *expressRoute // of the parent, if there is one
	query  journal.PartnerQuery
}

// read refuses what it would have to ignore: the answer would then be that to another question. The error is a *fieldError.
func (s *searchRequest) read(query string) (err error) {
	if s.values, err = url.ParseQuery(query); err != nil {
		return badField("query", "%.100s; percent-encode each value", err)
	}
	allowed, kind, readRest := listParameters, "without", s.readList
	if s.values.Has("idempotencyKey") {
		allowed, kind, readRest = keyParameters, "with", s.readKey
	}
	for _, name := range slices.Sorted(maps.Keys(s.values)) {
		switch values := s.values[name]; {
		case !slices.Contains(allowed, name):
			return &fieldError{problemParameter, fmt.Sprintf("%.40q: a search %s idempotencyKey takes only %s", name, kind, strings.Join(allowed, ", "))}
		case len(values) > 1:
			return badField(name, "is given twice")
		case values[0] == "" || !utf8.ValidString(values[0]):
			return badField(name, "is empty, or not in UTF-8; give a value, or leave the parameter out")
		}
	}
	if err := cmp.Or(s.readParent("mandateId", debits), s.readParent("originalPaymentId", refunds)); err != nil {
		return err
	}
	return readRest()
}

func (s *searchRequest) readParent(name string, route *expressRoute) (err error) {
	text := s.values.Get(name)
	if text == "" {
		return nil
	}
	if s.route != nil {
		return badField(name, "no payment has both this and a mandateId; give one of them")
	}
	if s.query.Parent, err = journal.ParsePaymentID(text); err != nil || s.query.Parent == (journal.PaymentID{}) {
		return badField(name, "%.40q is not an ID; give the UUID that the bank has returned", text)
	}
	s.route = route
	return nil
}

// searchEnd is later than every payment.
const searchEnd journal.Millis = 1 << 48

// time returns a parameter's time of day, or the given one if it is left out.
func (s *searchRequest) time(name string, otherwise journal.Millis) (journal.Millis, error) {
	text := s.values.Get(name)
	if text == "" {
		return otherwise, nil
	}
	at, err := parseTime(strings.ReplaceAll(text, " ", "+")) // the plus of an offset is seldom encoded
	if err != nil {
		return 0, badField(name, "%.40q is not an RFC 3339 time such as 2026-11-11T10:00:00Z", text)
	}
	return journal.MillisOf(at), nil
}

func (s *searchRequest) readKey() error {
	q, key := &s.query, []byte(s.values.Get("idempotencyKey"))
	switch {
	case !validKey(key):
		return badField("idempotencyKey", "must have 1 to 128 visible ASCII characters; percent-encode it, and a plus as %%2B")
	case s.values.Has("from") && !s.values.Has("expiresAt"):
		return badField("from", "counts only together with expiresAt; give that, or leave this parameter out")
	case s.route == nil && s.values.Has("expiresAt"):
		return badField("expiresAt", "is for the key of a debit or refund, which counts within its mandateId or originalPaymentId; give that too")
	case s.route == nil:
		q.CreateKey = hashKey(q.Partner, key)
		return nil
	}
	if q.Request = journal.NewExpressID(0, q.Partner, q.Parent, key); !s.values.Has("expiresAt") {
		return nil
	}
	expires, err := s.time("expiresAt", 0)
	from, err2 := s.time("from", expires-journal.Millis(expiresMax.Milliseconds()))
	if err = cmp.Or(err, err2); err == nil && from > expires {
		err = badField("from", "is after expiresAt; give the time at which you sent the first call, or leave this parameter out")
	}
	q.From, q.Expires = from, max(expires, 1)
	return err
}

func (s *searchRequest) readList() error {
	q := &s.query
	if err := s.readPeriod(); err != nil {
		return err
	}
	if q.EndToEndID = s.values.Get("endToEndIdentification"); q.EndToEndID != "" {
		if !s.values.Has("date") && !s.values.Has("from") {
			return badField("endToEndIdentification", "needs the day of the payment; add date=YYYY-MM-DD, or from and to")
		}
		if err := checkText("endToEndIdentification", q.EndToEndID, endToEndMax); err != nil {
			return err
		}
	}
	if text := s.values.Get("transactionStatus"); text != "" {
		q.Statuses = slices.Compact(slices.Sorted(strings.SplitSeq(text, ",")))
	}
	for _, code := range q.Statuses {
		if !slices.Contains(statusCodes, code) {
			return badField("transactionStatus", "%.40q is no status; give one or more of %s, with commas between them", code, strings.Join(statusCodes, ","))
		}
	}
	var err error
	limit := cmp.Or(s.values.Get("limit"), strconv.Itoa(journal.MatchesMax))
	if q.Limit, err = strconv.Atoi(limit); err != nil || q.Limit < 1 || q.Limit > journal.MatchesMax {
		return badField("limit", "%.40q is not a number from 1 to %d; further payments come on the next page", limit, journal.MatchesMax)
	}
	after, err := hex.DecodeString(s.values.Get("cursor"))
	if copy(q.After[:], after); err != nil || len(after) != 0 && len(after) != len(q.After) {
		return badField("cursor", "is not one that the bank has returned; follow _links.next as it is")
	}
	return nil
}

func (s *searchRequest) readPeriod() error {
	from, err := s.time("from", -searchEnd)
	to, err2 := s.time("to", searchEnd)
	if err = cmp.Or(err, err2); err != nil {
		return err
	}
	if text := s.values.Get("date"); text != "" {
		day, err := time.Parse(time.DateOnly, text)
		if err != nil || s.values.Has("from") || s.values.Has("to") {
			return badField("date", "%.40q must be a day written as YYYY-MM-DD, and takes the place of from and to", text)
		}
		from, to = s.startOf(day), s.startOf(day.AddDate(0, 0, 1))
	}
	if from >= to {
		return badField("to", "must be after from; the period ends just before it")
	}
	s.query.From, s.query.To = from-s.offset, to-s.offset
	return nil
}

// startOf returns when a day begins in the bank's time zone.
func (s *searchRequest) startOf(day time.Time) journal.Millis {
	start := time.Date(day.Year(), day.Month(), day.Day(), 0, 0, 0, 0, s.location)
	if start.Day() != day.Day() { // the clocks skip midnight
		_, start = start.ZoneBounds()
	}
	return journal.MillisOf(start)
}

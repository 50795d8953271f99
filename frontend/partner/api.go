package partner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/fasthttp/router"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/cluster/verdict"
	"netbank/frontend/edge"
	"netbank/frontend/internal/statement"
	"netbank/frontend/partner/callback"
	"netbank/frontend/report"
	"netbank/frontend/risk"
)

// Bank is the part of the cluster that the API uses. *cluster.Node implements it. Its methods are safe for concurrent
// use.
type Bank interface {
	// Submit writes a command to the journal. Some errors mean that nothing was done, others leave it open: see
	// cluster.NothingDone.
	Submit(cmd *journal.Command, deadline time.Time) (journal.Result, error)
	// Payment looks a payment up. Without an error, false means that the payment certainly does not exist. The error
	// cluster.ErrStale accompanies a payment whose state may be out of date. Any other error means that the
	// payment was not found, but that no leader could confirm this.
	Payment(id journal.PaymentID) (journal.Payment, bool, error)
	// Standing is like Payment, for callers that need only the payment's state.
	Standing(id journal.PaymentID) (journal.Standing, bool, error)
	// CatchUp waits until lookups show everything that was committed before the call, and reports whether that happened
	// within limit.
	CatchUp(limit time.Duration) bool
	PartnerByFingerprint(fingerprint [32]byte) (journal.Partner, bool)
	Now() journal.Millis
	// TimeOf returns the time of day of a stamp, even if this machine's clock or the journal's time is wrong.
	TimeOf(journal.Millis) time.Time
	Refused(class gate.Class) (cluster.Refusal, bool)
	// Line returns the state of the waiting room.
	Line() cluster.Line
}

// Mandates is the part of the cluster that mandates, debits and refunds use. *cluster.Node implements it, and describes
// the methods. They are safe for concurrent use.
type Mandates interface {
	Mandate(id journal.MandateID) (journal.Mandate, bool, error)
	CurrentMandate(id journal.MandateID) (journal.Mandate, bool, error)
	Express(x cluster.ExpressRequest) (cluster.ExpressResult, error)
	ExpressPayment(parent, id journal.PaymentID) (journal.Payment, bool, error)
}

// Links makes the MAC of a customer link. LinkMAC returns "" as long as there is no key. *session.KeyRing implements
// it.
type Links interface {
	LinkMAC(id journal.PaymentID) string
}

// PartnerKeys lists the public keys of a partner's webhook signatures as "whpk_…", the key in use first.
type PartnerKeys interface {
	PartnerPublicKeys(partner journal.PartnerID) []string
}

// Limits bounds the API's use of resources. A zero field means its default.
type Limits struct {
	// SubmitTimeout is how long a create or cancel waits for the journal. Default 10 s.
	SubmitTimeout time.Duration
	// AttachTimeout is how long a repeat waits for the first call with its idempotency key. Default 10 s.
	AttachTimeout time.Duration
	// CreatesInFlight is how many creates of all partners may be under way on this node; more are answered 503. Default
	// 4,096.
	CreatesInFlight int
	// Uncertain is how many creates that were answered PDNG this node goes on submitting. Default 256.
	Uncertain int
	// UncertainFor is how long the node goes on submitting one of them. Default 2 min.
	UncertainFor time.Duration
	// CreatesPerSecond is the rate of creates, and also of cancels, of a partner whose record says 0. One second's
	// worth may come at once. Default 100.
	CreatesPerSecond uint32
	// PollsPerSecond is the rate of reads of a partner whose record says 0. One second's worth may come at once.
	// Default 500.
	PollsPerSecond uint32
	// PartnerFresh is how long a partner's record is used before it is read again, and so how long a withdrawn
	// certificate may still be accepted. Default 1 s.
	PartnerFresh time.Duration
}

func (l Limits) withDefaults() Limits {
	setDefault(&l.SubmitTimeout, 10*time.Second)
	setDefault(&l.AttachTimeout, 10*time.Second)
	setDefault(&l.CreatesInFlight, 4096)
	setDefault(&l.Uncertain, 256)
	setDefault(&l.UncertainFor, 2*time.Minute)
	setDefault(&l.CreatesPerSecond, 100)
	setDefault(&l.PollsPerSecond, 500)
	setDefault(&l.PartnerFresh, time.Second)
	return l
}

func setDefault[T int | uint32 | time.Duration](field *T, value T) {
	if *field == 0 {
		*field = value
	}
}

// Config configures an API. Bank, Links, PartnerKeys, Logger, Registerer and PublicURL are required.
type Config struct {
	Bank        Bank
	Links       Links
	Logger      *slog.Logger
	Registerer  prometheus.Registerer
	PartnerKeys PartnerKeys
	// Mandates serves mandates, debits and refunds; nil means that their paths do not exist.
	Mandates Mandates
	// Finder serves the search for payments; nil means that its path does not exist.
	Finder Finder
	// Campaigns serves campaigns and the capacity feed; nil means that their paths do not exist.
	Campaigns Campaigns
	// Risk is asked before each debit; nil means that there is no risk check.
	Risk *risk.Engine
	// Reports makes monthly reports; nil means that their path does not exist.
	Reports *report.Source
	// Statements serves the daily statements; nil means that their path does not exist. *cluster.Node implements it.
	Statements statement.Journal
	// Currencies are the codes of ISO 4217 in which payments and mandates can be created; empty means CNY, EUR, GBP, JPY
	// and USD.
	Currencies []string
	// Location is the bank's time zone, in which the days of mandates are counted; nil means UTC.
	Location *time.Location
	// PublicURL is the address of the customer pages, such as https://pay.bank.example. A slash at its end is ignored.
	PublicURL string
	// RedirectURIs are return addresses that every partner may use besides its own. They are meant for a sandbox.
	RedirectURIs callback.Registered
	// Outages returns the planned outages; nil means that there are none.
	Outages func() []Outage
	// Sheds reports whether to refuse a payment because this node's processors are needed for customers who are already
	// there; nil means that none is refused for that reason.
	Sheds func() bool
	// ShedsPartner replaces Sheds, and is told whose payment it is.
	ShedsPartner func(journal.PartnerID) bool
	// Verdict returns the verdict on the whole cluster; nil means that the status is judged by the gate alone.
	Verdict func() verdict.Verdict
	// Clock measures quotas and how old the partners' records are; nil means time.Now.
	Clock  func() time.Time
	Limits Limits
}

// API answers the requests of partners. Handler and Server may be used for several listeners.
type API struct {
	bank       Bank
	mandates   Mandates
	campaigns  Campaigns
	finder     Finder
	reports    *report.Source
	statements *statement.Source
	location   *time.Location
	currencies []string
	links      Links
	risk       *risk.Engine
	keys       PartnerKeys
	logger     *slog.Logger
	clock      func() time.Time
	limits     Limits
	payURL     string // everything before the payment's id
	outages    func() []Outage
	sheds      func(journal.PartnerID) bool
	verdict    func() verdict.Verdict // may be nil
	partners   *registry
	creates    *singleflight
	metrics    *metrics
	requests   *edge.Metrics
	refused    *edge.Refusals
	answers    *edge.Recent[Answer]
	open       retryEstimator // of all partners
	hardening  edge.Headers
	started    time.Time // zero of the clock that the quotas use
	handler    fasthttp.RequestHandler
	// fingerprint identifies the caller by its client certificate. Tests without TLS replace it.
	fingerprint func(ctx *fasthttp.RequestCtx) (*caller, error)

	// uncertain ends when Close is called.
	uncertain context.Context
	stop      context.CancelFunc
}

// New returns an API and registers its metrics.
func New(cfg Config) (*API, error) {
	if cfg.Bank == nil || cfg.Links == nil || cfg.PartnerKeys == nil || cfg.Logger == nil || cfg.Registerer == nil {
		return nil, errors.New("partner: Config needs Bank, Links, PartnerKeys, Logger and Registerer")
	}
	publicURL := strings.TrimSuffix(cfg.PublicURL, "/")
	if !strings.HasPrefix(publicURL, "https://") && !strings.HasPrefix(publicURL, "http://") {
		return nil, fmt.Errorf("partner: PublicURL %q is not absolute; give the customer pages' address, such as https://pay.bank.example", cfg.PublicURL)
	}
	clock := cfg.Clock
	if clock == nil {
		clock = time.Now
	}
	a := &API{
		bank: cfg.Bank, finder: cfg.Finder, links: cfg.Links, risk: cfg.Risk, keys: cfg.PartnerKeys, logger: cfg.Logger, clock: clock,
		limits: cfg.Limits.withDefaults(), mandates: cfg.Mandates, reports: cfg.Reports, location: cmp.Or(cfg.Location, time.UTC),
		payURL: publicURL + "/pay/", outages: cfg.Outages, sheds: cfg.ShedsPartner, verdict: cfg.Verdict, hardening: newSecurityHeaders(),
		campaigns: cfg.Campaigns, currencies: slices.Clone(cfg.Currencies),
	}
	if len(a.currencies) == 0 {
		a.currencies = defaultCurrencies
	}
	if cfg.Statements != nil {
		a.statements = statement.NewSource(cfg.Statements)
	}
	if a.sheds == nil {
		a.sheds = func(journal.PartnerID) bool { return cfg.Sheds != nil && cfg.Sheds() }
	}
	if a.outages == nil {
		a.outages = func() []Outage { return nil }
	}
	a.partners = newRegistry(cfg.Bank, a.limits, cfg.RedirectURIs, cfg.Logger)
	a.creates = newSingleflight(a.limits)
	a.fingerprint = tlsCaller
	a.uncertain, a.stop = context.WithCancel(context.Background())
	a.started = clock()
	var err error
	if a.requests, err = edge.NewMetrics(cfg.Registerer, "partner"); err != nil {
		return nil, fmt.Errorf("partner: %w", err)
	}
	if a.metrics, err = newMetrics(cfg.Registerer, a.creates); err != nil {
		return nil, err
	}
	if a.refused, err = edge.NewRefusals(refusedMetric, RefusalCodes(), "partner: refused", cfg.Registerer, cfg.Logger); err != nil {
		return nil, fmt.Errorf("partner: %w", err)
	}
	a.answers = edge.NewRecent[Answer](AnswersMax)
	a.handler = a.routes()
	return a, nil
}

// Paths of the API.
const (
	pathPayments   = "/v1/payments/domestic-transfers"
	pathPayment    = pathPayments + "/{id}"
	pathMandates   = "/v1/mandates"
	pathMandate    = pathMandates + "/{id}"
	pathDebits     = pathMandate + "/debits"
	pathActivation = pathMandate + "/activation"
	pathRefunds    = "/v1/payments/{id}/refunds"
)

func (a *API) routes() fasthttp.RequestHandler {
	r := router.New()
	r.RedirectTrailingSlash = false
	r.RedirectFixedPath = false
	r.HandleOPTIONS = false
	handle := func(method, path, class string, h fasthttp.RequestHandler) {
		r.Handle(method, path, a.requests.Route(method+" "+path, class, a.withRequestID(h)))
	}
	polls := func(p *partner) *bucket { return p.quotas.polls }
	cancels := func(p *partner) *bucket { return p.quotas.cancels }

	handle(fasthttp.MethodPost, pathPayments, "create", a.authenticated(nil, a.withinGrant(a.create)))
	handle(fasthttp.MethodGet, pathPayment, "read", a.authenticated(polls, a.details))
	handle(fasthttp.MethodGet, pathPayment+"/status", "read", a.authenticated(polls, a.status))
	handle(fasthttp.MethodGet, pathPayment+"/authorisations/{authId}", "read", a.authenticated(polls, a.scaStatus))
	handle(fasthttp.MethodDelete, pathPayment, "cancel", a.authenticated(cancels, a.cancel))
	handle(fasthttp.MethodGet, "/v1/notification-keys", "read", a.authenticated(polls, a.notificationKeys))
	if a.finder != nil {
		handle(fasthttp.MethodGet, pathSearch, "search", a.authenticated(polls, a.search))
	}
	if a.mandates != nil {
		handle(fasthttp.MethodPost, pathMandates, "create", a.authenticated(nil, a.withinGrant(a.createMandate)))
		handle(fasthttp.MethodGet, pathMandate, "read", a.authenticated(polls, a.mandateDetails))
		handle(fasthttp.MethodDelete, pathMandate, "cancel", a.authenticated(cancels, a.revoke))
		handle(fasthttp.MethodPost, pathActivation, "create", a.authenticated(func(p *partner) *bucket { return p.quotas.creates }, a.activate))
		// The leader counts the quota of debits and refunds, for the whole cluster.
		handle(fasthttp.MethodPost, pathDebits, "debit", a.authenticated(nil, a.express(debits)))
		handle(fasthttp.MethodGet, pathDebits+"/{paymentId}", "read", a.authenticated(polls, a.expressDetails(debits)))
		handle(fasthttp.MethodPost, pathRefunds, "refund", a.authenticated(nil, a.express(refunds)))
		handle(fasthttp.MethodGet, pathRefunds+"/{refundId}", "read", a.authenticated(polls, a.expressDetails(refunds)))
	}
	if a.reports != nil {
		handle(fasthttp.MethodGet, pathReport, "report", a.authenticated(func(p *partner) *bucket { return p.quotas.reports }, a.report))
	}
	if a.statements != nil {
		handle(fasthttp.MethodGet, pathStatement, "report", a.authenticated(func(p *partner) *bucket { return p.quotas.statements }, a.statement))
	}
	if a.campaigns != nil {
		campaigns := func(p *partner) *bucket { return p.quotas.campaigns }
		handle(fasthttp.MethodPost, pathCampaigns, "campaign", a.authenticated(campaigns, a.noticeCampaign))
		handle(fasthttp.MethodGet, pathCampaigns, "campaign", a.authenticated(campaigns, a.listCampaigns))
		handle(fasthttp.MethodGet, pathCampaign, "campaign", a.authenticated(polls, a.campaignDetails))
		handle(fasthttp.MethodDelete, pathCampaign, "campaign", a.authenticated(campaigns, a.cancelCampaign))
		// A partner that has used up its reads needs the feed most.
		handle(fasthttp.MethodGet, pathCapacity, "read", a.authenticated(func(p *partner) *bucket { return p.quotas.feed }, a.capacityFeed))
	}
	for _, method := range []string{fasthttp.MethodGet, fasthttp.MethodHead} {
		handle(method, "/discovery/status", "public", a.discoveryStatus)
		handle(method, "/discovery/outages", "public", a.discoveryOutages)
	}
	r.NotFound = a.requests.Route(edge.NoRoute, edge.NoRoute, a.withRequestID(func(ctx *fasthttp.RequestCtx) {
		a.problem(ctx, problemNoSuchPath)
	}))
	r.MethodNotAllowed = a.requests.Route(edge.NoRoute, edge.NoRoute, a.withRequestID(func(ctx *fasthttp.RequestCtx) {
		// The router adds OPTIONS, which no path supports.
		allowed := strings.Split(string(ctx.Response.Header.Peek(fasthttp.HeaderAllow)), ", ")
		allowed = slices.DeleteFunc(allowed, func(method string) bool { return method == fasthttp.MethodOptions })
		ctx.Response.Header.Set(fasthttp.HeaderAllow, strings.Join(allowed, ", "))
		a.problem(ctx, problemMethod)
	}))
	return r.Handler
}

// Server returns a server for the connections of a Listener.
func (a *API) Server(limits edge.Limits) *fasthttp.Server {
	return edge.NewServer("partner", a.handler, a.fail, limits, a.logger)
}

// Close stops submitting creates whose outcome is not known, and waits until that has ended. Requests under way end by
// their own deadlines.
func (a *API) Close() {
	a.stop()
	a.creates.close()
}

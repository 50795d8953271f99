package ops

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"netbank/cluster"
	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/frontend/partner/webhook"
	"netbank/frontend/report"
)

// Limits of the port.
const (
	// HeaderBytesMax bounds a request's header.
	HeaderBytesMax = 16 << 10
	// LineBytesMax bounds one line of an import.
	LineBytesMax = 16 << 10
	// ImportLinesMax bounds the lines of one import: as many as there can be customers (journal.Limits.Customers).
	ImportLinesMax = 1 << 25
	// ImportParallel is how many lines of an import are submitted to the journal at once.
	ImportParallel = 64
	// ConnectionsMax bounds the connections of the port.
	ConnectionsMax = 256
	// ReadTimeout bounds the time to receive a request. An import may take longer, but must not pause for longer.
	ReadTimeout = 10 * time.Minute
	// ProgressEvery is the time between two interim responses to an import.
	ProgressEvery = time.Second
	// ScrapesMax bounds concurrent scrapes of /metrics.
	ScrapesMax = 2
)

// Bank is what the operator port needs of a node.
type Bank interface {
	Submit(cmd *journal.Command, deadline time.Time) (journal.Result, error)
	Customer(username string) (journal.Customer, bool, error)
	Partner(id journal.PartnerID) (journal.Partner, bool)
	Payments(f func(journal.Payment) bool) error
	Access(id journal.CustomerID) (journal.Access, bool, error)
	Block(id journal.CustomerID) (journal.Block, error)
	Blocked(after journal.CustomerID) (page []journal.Blocked, more bool, all int, err error)
	Contradictions() (all []journal.Contradiction, dropped uint64, err error)
	// Now returns the journal's time, by which all that is committed expires. It may be far from the time of day.
	Now() journal.Millis
	Status() cluster.Status
	Refused(class gate.Class) (cluster.Refusal, bool)
}

// Credentials seals customers' secrets before they are written to the journal.
type Credentials interface {
	// Password hashes and seals a password.
	Password(id journal.CustomerID, plain string) ([]byte, error)
	// PasswordHash seals a PHC string, or refuses it as too weak.
	PasswordHash(id journal.CustomerID, phc string) ([]byte, error)
	// TOTP seals a raw seed.
	TOTP(id journal.CustomerID, seed []byte) []byte
	Phone(id journal.CustomerID, number string) []byte
}

// Config of the port.
type Config struct {
	Bank        Bank
	Credentials Credentials
	Gatherer    prometheus.Gatherer
	Registerer  prometheus.Registerer // of the port's own metrics; nil: none
	// Why explains a customer's reference; false means that this node does not know it. An error means that the node
	// cannot ask the journal now.
	Why func(reference string) (Explained, bool, error)
	// Waits compares the waiting times of this node's customers with the times that they were shown; nil: not counted.
	Waits func() Waits
	// Tokens returns the tokens that are valid now. It is asked for each request that needs one. nil: there are none.
	Tokens func() Tokens
	// ClientCertificates says that the Server has ServerTLS.
	ClientCertificates bool
	Checks             []Check
	Cluster            Cluster          // nil: a node alone
	Peers              Peers            // nil: no request is forwarded to the leader; needs Cluster
	Levers             Levers           // nil: a worker
	Plans              Planner          // nil: a worker
	Campaigns          CampaignReader   // nil: there are none
	Records            Records          // nil: payments can be neither reconciled nor resolved here
	Archive            Archive          // nil: every list of payments reads all of them, and the retention is not known
	Mandates           MandateReader    // nil: there are none
	Monitor            Monitor          // nil: the verdict comes from the checks alone
	Version            string           // of the program, as `netbank version` prints it
	Partners           PartnerReader    // nil: partners can only be imported here
	Webhooks           *webhook.History // of this node's dispatcher; nil: it has none
	Search             Searcher         // nil: payments cannot be searched for here
	BankName           string
	ChineseBankName    string         // empty: BankName
	Location           *time.Location // the bank's time zone, for the times that pages show; nil means UTC
	Logger             *slog.Logger
	// InDoubt returns the oldest payments that are in doubt or being reversed; nil: the node has no journal.
	InDoubt func(max int) ([]journal.Payment, error)
	// Reports makes monthly reports; nil: nothing is counted.
	Reports *report.Source
	// Backup begins a backup of this node; nil: the node has no journal.
	Backup func() (Backup, error)
	// Checked is called for each request for /readyz; nil: they are not counted.
	Checked func()
	// Advice returns what else needs the attention of this node's operators; nil: nothing.
	Advice func() []string
	// LeaderAdvice is like Advice, for what the leader knows about the whole cluster. The status of every node repeats it.
	LeaderAdvice func() []string
	// Extra has further handlers by pattern, such as the demo phone of netbank-lab. The status page links to each.
	Extra map[string]http.Handler
}

// Tokens open the calls of the port. Each has at least 32 characters.
type Tokens struct {
	// Operator opens all calls. It may be empty on a Server with ServerTLS; then the client certificate is enough.
	Operator string
	// Support opens the look-up of references and the search for payments only; empty: there is no such token.
	Support string
}

// Check returns an error if the tokens are too short or the same.
func (t Tokens) Check() error {
	switch {
	case t.Support != "" && len(t.Support) < tokenMin:
		return fmt.Errorf("ops: the support token has %d characters; it must have at least %d", len(t.Support), tokenMin)
	case t.Support != "" && t.Support == t.Operator:
		return errors.New("ops: the support token and the operator token are the same; use two different ones")
	case t.Operator != "" && len(t.Operator) < tokenMin:
		return fmt.Errorf("ops: the operator token has %d characters; it must have at least %d", len(t.Operator), tokenMin)
	}
	return nil
}

type port struct {
	Config
	checkers []*checker
	statuses probe[Status]
	nodes    probe[nodesAnswer]
	opened   time.Time
	changing chan struct{} // capacity 1: changes of the cluster are made one at a time
	metrics  *metrics
	searches atomic.Int32 // that are running

	mux         *http.ServeMux // all routes, for the calls that pages make
	templates   templateCache
	sessions    *sessions
	submissions submissions
	sources     sources
	streams     atomic.Int32 // of live updates

	silence   atomic.Pointer[silence]
	rollCalls probe[rollCall]
	lastRoll  atomic.Pointer[rollCall]

	refusing         sync.Mutex // guards the fields below
	refusalLogged    time.Time  // when a refused request was last logged
	refusalsUnlogged int        // since then
}

// route is one method and path of the port.
type route struct {
	pattern string
	handle  http.HandlerFunc
	token   bool // needs the operator token
	support bool // the support token is enough
	page    bool // for browsers: also takes a session or a password, and shows the sign-in form
	long    bool // may take long to receive, and to answer as long as the client reads
	local   bool // is about the node that is asked; all other routes under /api/ that need a token are forwarded to the leader
}

// routes lists all calls of the port except Config.Extra. A test compares the list with docs/reference/operator-api.yaml.
func (p *port) routes() []route {
	return []route{
		{pattern: "GET /livez", handle: live},
		{pattern: "GET /readyz", handle: p.ready},
		{pattern: "GET /metrics", handle: scrape(p.Gatherer)},
		{pattern: "GET /{$}", handle: p.nowPage},
		{pattern: "GET /cluster", handle: p.clusterPage},
		{pattern: "GET /scale", handle: p.scalePage},
		{pattern: "GET /support", handle: p.supportPage, token: true, support: true, page: true},
		{pattern: "GET /style.css", handle: styleSheet},
		{pattern: "GET /api/v1/status", handle: p.status, token: true, local: true},
		{pattern: "GET /api/v1/series", handle: p.series, token: true, local: true},
		{pattern: "GET /api/v1/cluster", handle: p.cluster, token: true, local: true},
		{pattern: "POST /api/v1/cluster/tokens", handle: p.newToken, token: true},
		{pattern: "POST /api/v1/cluster/nodes/{node}/remove", handle: p.removeNode, token: true},
		{pattern: "POST /api/v1/cluster/nodes/{node}/promote", handle: p.promoteNode, token: true},
		{pattern: "POST /api/v1/cluster/nodes/{node}/drain", handle: p.drainNode, token: true},
		{pattern: "POST /api/v1/cluster/nodes/{node}/undrain", handle: p.undrainNode, token: true},
		{pattern: "POST /api/v1/cluster/lead", handle: p.lead, token: true},
		{pattern: "POST /api/v1/cluster/authority/rotate", handle: p.rotateAuthority, token: true},
		{pattern: "GET /api/v1/support", handle: p.search, token: true, support: true},
		{pattern: "GET /api/v1/support/{reference}", handle: p.support, token: true, local: true, support: true},
		{pattern: "GET /api/v1/scale", handle: p.scale, token: true},
		{pattern: "POST /api/v1/scale/{lever}", handle: p.setTarget, token: true},
		{pattern: "POST /api/v1/scale/{lever}/approve", handle: p.approveTarget, token: true},
		{pattern: "GET /api/v1/policy", handle: p.policy, token: true},
		{pattern: "POST /api/v1/policy", handle: p.setPolicy, token: true},
		{pattern: "GET /api/v1/plans", handle: p.plans, token: true},
		{pattern: "POST /api/v1/plans", handle: p.putPlan, token: true},
		{pattern: "POST /api/v1/plans/{plan}/delete", handle: p.deletePlan, token: true},
		{pattern: "POST /api/v1/plans/{plan}/activate", handle: p.activatePlan, token: true},
		{pattern: "POST /api/v1/activations/{activation}/approve", handle: p.approvePlan, token: true},
		{pattern: "POST /api/v1/activations/{activation}/deactivate", handle: p.deactivatePlan, token: true},
		{pattern: "GET /api/v1/campaigns", handle: p.campaigns, token: true},
		{pattern: "GET /api/v1/campaigns/{campaign}", handle: p.campaign, token: true},
		{pattern: "POST /api/v1/campaigns/{campaign}/grant", handle: p.grantCampaign, token: true},
		{pattern: "POST /api/v1/campaigns/{campaign}/cancel", handle: p.cancelCampaign, token: true},
		{pattern: "GET /api/v1/retention", handle: p.retention, token: true},
		{pattern: "POST /api/v1/retention", handle: p.setRetention, token: true},
		{pattern: "GET /api/v1/audit", handle: p.auditEvents, token: true},
		{pattern: "GET /api/v1/reports", handle: p.reportIndex, token: true},
		{pattern: "GET /api/v1/reports/{month}", handle: p.report, token: true},
		{pattern: "GET /api/v1/payments", handle: p.payments, token: true, long: true},
		{pattern: "GET /api/v1/in-doubt", handle: p.inDoubt, token: true},
		{pattern: "POST /api/v1/payments/{payment}/resolve", handle: p.resolve, token: true},
		{pattern: "POST /api/v1/payments/{payment}/approve", handle: p.approveResolution, token: true},
		{pattern: "GET /api/v1/mandates/{mandate}", handle: p.mandate, token: true},
		{pattern: "POST /api/v1/mandates/{mandate}/revoke", handle: p.revokeMandate, token: true},
		{pattern: "GET /api/v1/reconciliation", handle: p.reconciliationBasis, token: true},
		{pattern: "POST /api/v1/reconciliation", handle: p.reconcile, token: true},
		{pattern: "GET /api/v1/disagreements", handle: p.disagreements, token: true},
		{pattern: "POST /api/v1/disagreements/{payment}/close", handle: p.closeDisagreement, token: true},
		{pattern: "GET /api/v1/backup", handle: p.backup, token: true, local: !p.worker(), long: true},
		{pattern: "POST /api/v1/partners", handle: p.importPartners, token: true, long: true},
		{pattern: "GET /api/v1/partners", handle: p.listPartners, token: true},
		{pattern: "GET /api/v1/partners/{partner}", handle: p.showPartner, token: true},
		{pattern: "GET /api/v1/partners/{partner}/webhooks", handle: p.webhookLog, token: true},
		{pattern: "POST /api/v1/partners/{partner}/webhooks/resend", handle: p.resendWebhook, token: true},
		{pattern: "POST /api/v1/partners/{partner}/webhooks/resume", handle: p.resumeWebhooks, token: true},
		{pattern: "POST /api/v1/customers", handle: p.importCustomers, token: true, long: true},
		{pattern: "GET /api/v1/blocks", handle: p.blocks, token: true},
		{pattern: "GET /api/v1/customers/{name}", handle: p.customer, token: true},
		{pattern: "GET /api/v1/customers/{name}/mandates", handle: p.customerMandates, token: true},
		{pattern: "POST /api/v1/customers/{name}/unlock", handle: p.unlock, token: true},
		{pattern: "POST /api/v1/customers/{name}/reset-factors", handle: p.resetFactors, token: true},
		{pattern: "POST /api/v1/customers/{name}/block", handle: p.block, token: true},
		{pattern: "POST /api/v1/customers/{name}/unblock", handle: p.unblock, token: true},
	}
}

// New makes the handler of the port.
func New(c Config) (http.Handler, error) {
	if c.Tokens == nil {
		c.Tokens = func() Tokens { return Tokens{} }
	}
	if c.Webhooks == nil {
		c.Webhooks = new(webhook.History)
	}
	tokens := c.Tokens()
	if tokens.Operator == "" && !c.ClientCertificates {
		return nil, errors.New("ops: the operator port needs an operator token or client certificates")
	}
	if err := tokens.Check(); err != nil {
		return nil, err
	}
	p := &port{Config: c, opened: time.Now(), changing: make(chan struct{}, 1), sessions: newSessions(c.Tokens), checkers: newCheckers(c.Checks)}
	var err error
	if p.metrics, err = newMetrics(c.Registerer); err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	p.mux = mux
	for _, r := range append(p.routes(), p.consoleRoutes()...) {
		handle := r.handle
		if p.forwards(r) {
			handle = p.forwarding(r, handle)
		} else if p.Peers != nil && r.local && r.support {
			handle = p.explainingNoLeader(r, handle)
		}
		if r.token {
			handle = p.authenticated(r, handle)
		}
		if !r.long {
			handle = withDeadline(handle)
		}
		mux.HandleFunc(r.pattern, handle)
	}
	if c.Peers != nil {
		c.Peers.ServeOperators(func(from journal.NodeID, conn net.Conn) { p.serveForwarded(mux, from, conn) })
	}
	for pattern, handler := range c.Extra {
		mux.Handle(pattern, handler)
	}
	return harden(withStaleMark(mux)), nil
}

// tokenMin is how many characters a token must have.
const tokenMin = 32

// Metrics returns the handler of a port that serves /metrics and nothing else, to anybody who can reach it.
func Metrics(g prometheus.Gatherer) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", withDeadline(scrape(g)))
	return mux
}

func scrape(g prometheus.Gatherer) http.HandlerFunc {
	return promhttp.HandlerFor(g, promhttp.HandlerOpts{EnableOpenMetrics: true, MaxRequestsInFlight: ScrapesMax, Timeout: 5 * time.Second}).ServeHTTP
}

// withDeadline bounds the time of a call that should be quick.
func withDeadline(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		limit := time.Now().Add(AnswerTimeout)
		control := http.NewResponseController(w)
		_ = control.SetReadDeadline(limit)
		_ = control.SetWriteDeadline(limit)
		next(w, r)
	}
}

// deadlineWriter writes a long answer. The reader may take any time in all, but not more than StreamTimeout without reading.
type deadlineWriter struct {
	http.ResponseWriter
	control *http.ResponseController
}

func newDeadlineWriter(w http.ResponseWriter) deadlineWriter {
	return deadlineWriter{w, http.NewResponseController(w)}
}

// Unwrap is for http.ResponseController.
func (p deadlineWriter) Unwrap() http.ResponseWriter { return p.ResponseWriter }

func (p deadlineWriter) Write(text []byte) (int, error) {
	_ = p.control.SetWriteDeadline(time.Now().Add(StreamTimeout))
	return p.ResponseWriter.Write(text)
}

// harden sets the security headers of every answer and refuses requests that a hostile page may have caused. A port
// without TLS listens on loopback, so a request for another host name comes from a page that has pointed its own name
// here (DNS rebinding).
func harden(next http.Handler) http.Handler {
	own := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("X-Frame-Options", "DENY")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		if r.TLS != nil {
			h.Set("Strict-Transport-Security", "max-age=31536000")
		}
		if r.TLS == nil && !loopback(r.Host) {
			fail(w, problem{
				Status: http.StatusForbidden, Code: "forbidden", Detail: "this port can be reached only as localhost or by a loopback address",
				Remedy: "use http://127.0.0.1:PORT, through an SSH tunnel from another machine",
			})
			return
		}
		// Without this check a browser would present the operator's certificate on behalf of any page. Other pages may lead to
		// those of this port, but must not even read a call: that may begin a backup.
		asked := *r
		if strings.HasPrefix(r.URL.Path, "/api/") {
			asked.Method = http.MethodPost
		}
		if err := own.Check(&asked); err != nil {
			fail(w, problem{Status: http.StatusForbidden, Code: "forbidden", Detail: "this request comes from a page of another website", Remedy: "use the netbank command"})
			return
		}
		next.ServeHTTP(w, r)
	})
}

func loopback(hostPort string) bool {
	host, _, err := net.SplitHostPort(hostPort)
	if err != nil {
		host = strings.Trim(hostPort, "[]")
	}
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// authenticated requires the token of a route. If the port has no token, the verified client certificate of the
// connection is enough.
func (p *port) authenticated(asked route, next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		who := p.identify(r)
		if asked.page && who.Permission == "" {
			who = p.visitor(r).identity
		}
		if !who.opens(asked) {
			p.refused(r)
			if asked.page {
				p.askToSignIn(w, r)
				return
			}
			w.Header().Set("WWW-Authenticate", `Bearer realm="netbank operator"`)
			t := problem{
				Status: http.StatusUnauthorized, Code: "unauthorized", Detail: "this request needs the operator token",
				Remedy: `send it as "Authorization: Bearer …"; it is in the node's --operator-token-file`,
			}
			if r.Header.Get("Authorization") != "" {
				t.Detail = "the token is not the operator token of this node"
				t.Remedy = "use the --operator-token-file of this node; if the file was replaced just now, the node reads it within seconds"
			}
			fail(w, t)
			return
		}
		next(w, r.WithContext(withIdentity(r.Context(), who)))
	}
}

// refusalLogEvery is the shortest time between two log lines about requests without a valid token.
const refusalLogEvery = time.Second

// refused counts and logs a request without a valid token.
func (p *port) refused(r *http.Request) {
	p.metrics.unauthenticated.Inc()
	p.refusing.Lock()
	defer p.refusing.Unlock()
	p.refusalsUnlogged++
	if time.Since(p.refusalLogged) < refusalLogEvery {
		return
	}
	p.Logger.Warn("ops: refused, without a valid token", "call", r.Pattern, "from", r.RemoteAddr, "requests", p.refusalsUnlogged)
	p.refusalLogged, p.refusalsUnlogged = time.Now(), 0
}

func (p *port) isOperator(r *http.Request) bool {
	token := p.Tokens().Operator
	if token == "" {
		return r.TLS != nil && len(r.TLS.VerifiedChains) > 0
	}
	return hasBearer(r, token)
}

// isSupport tells whether a call has the support token.
func (p *port) isSupport(r *http.Request) bool {
	token := p.Tokens().Support
	return token != "" && hasBearer(r, token)
}

// hasBearer compares hashes, so that it takes the same time whatever a caller sends.
func hasBearer(r *http.Request, token string) bool {
	given, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	sum, want := sha256.Sum256([]byte(given)), sha256.Sum256([]byte(token))
	return subtle.ConstantTimeCompare(sum[:], want[:]) == 1 && ok
}

func answer(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v)
}

func (p *port) status(w http.ResponseWriter, r *http.Request) {
	now, ok := p.statusWith(askLeader[Status](p, r))
	if !ok {
		fail(w, unresponsive("check the node's disk and log; a node whose disk hangs stops by itself within 15 s"))
		return
	}
	answer(w, http.StatusOK, now)
}

var errTooManyLines = errors.New("ops: the file has more lines than one import may have")

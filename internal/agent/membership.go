package agent

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/cluster"
	"netbank/cluster/membership"
	"netbank/cluster/phrase"
	"netbank/frontend/ops"
	"netbank/internal/agent/keys"
	"netbank/internal/exit"
)

// QuietAfter is how long a node has had no customer before it counts as quiet.
const QuietAfter = 10 * time.Second

// openMembership makes this node a member of its cluster, unless it runs alone.
func (a *Agent) openMembership(ctx context.Context) (err error) {
	c := &a.config
	if c.RunsAlone() {
		return withExitCode(membership.CheckStandalone(c.DataDir, a.key))
	}
	a.drainState.idle.Store(c.Standby)
	a.member, err = membership.Open(ctx, a.membershipConfig())
	return withExitCode(err)
}

func (a *Agent) membershipConfig() membership.Config {
	m := a.config.Membership(a.key)
	m.CheckKey = func(n *cluster.Node) error { return keys.CheckRoot(n, a.key) }
	m.BeforeJoin = a.config.Started
	m.Registerer = a.registry
	m.Logger = a.logger
	return m
}

// errRejoin ends a worker that joins by key, with a code after which supervisors restart it.
var errRejoin = &exit.Error{Code: exit.CodeRejoin, Err: errors.New("this worker is no longer a member of the cluster; start it again, and it joins as a new node")}

// whileMember calls run, and stops it with errRejoin if this worker must join again.
func (a *Agent) whileMember(ctx context.Context, run func(context.Context) error) error {
	if !a.config.JoinsByKey() {
		return run(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	a.background.Go(func() {
		if a.member.AwaitRemoval(ctx) {
			cancel(errRejoin)
		}
	})
	err := run(ctx)
	if errors.Is(context.Cause(ctx), errRejoin) || errors.Is(err, membership.ErrRemoved) {
		return errRejoin
	}
	return err
}

// withExitCode gives an error of package membership its exit code.
func withExitCode(err error) error {
	switch {
	case errors.Is(err, membership.ErrConfig):
		return &exit.Error{Code: exit.CodeUsage, Err: err}
	case errors.Is(err, membership.ErrUnreadable):
		return &exit.Error{Code: exit.CodeDirectory, Err: err}
	case errors.Is(err, membership.ErrUnwritable):
		return dataDirError(err)
	case errors.Is(err, membership.ErrNewer):
		return &exit.Error{Code: exit.CodeNewer, Err: err}
	case errors.Is(err, membership.ErrListen):
		return listenError("--peer-addr", err)
	}
	return err
}

// localStatus returns what this node reports to the others. It also passes the checks' result on to the listeners.
func (a *Agent) localStatus(s *cluster.Status) membership.LocalStatus {
	c := &a.config
	local := membership.LocalStatus{
		Version: c.Version, Operator: c.OperatorURL(), Customers: c.CustomerAddr, Partners: c.PartnerAddr,
		WarningPhrases: reportedWarnings(a.conditions(), s), Serving: a.activity.served.Load(), Left: a.left(), Pressure: a.pressure.Load(),
		CoreSilent: a.judgedSilent(), Checksums: c.SettingChecksums(), Activity: a.ownActivity(), Verdict: a.monitor.Report(), Capacity: a.capacity.Report(),
	}
	local.Host, _ = os.Hostname() // empty if it is not known
	local.Expiring = a.expiries.Report()
	local.Outlier = a.outliers.reports()
	local.PassedOver = a.updateOutliers()
	local.Standby, local.Idle = c.Standby, a.drainState.idle.Load()
	if a.standbys != nil {
		local.Standbys = a.standbys.assign()
	}
	open := a.open.Load()
	faulty := false
	for _, check := range a.checks() {
		var fault *ops.Fault
		if err := check.Ask(); err != nil && check.Name != standbyCheck && !(errors.As(err, &fault) && fault.Serves) { // as in /readyz
			local.NotReadyPhrases = append(local.NotReadyPhrases, phrase.Quote(err))
			faulty = faulty || check.Name == leaderCheck || check.Name == coreCheck || check.Name == outlierCheck
		}
	}
	a.drainState.setFaulty(open && faulty)
	local.NotReady, local.Warnings = phrase.Texts(local.NotReadyPhrases), phrase.Texts(local.WarningPhrases)
	return local
}

// activity records customers' requests at a node of a cluster.
type activity struct {
	served atomic.Bool  // a customer has been answered here
	last   atomic.Int64 // when the last one came, in nanoseconds since the epoch
}

// quiet reports whether no customer has come for QuietAfter.
func (v *activity) quiet() bool { return time.Since(time.Unix(0, v.last.Load())) > QuietAfter }

// record wraps the handler of the customer pages.
func (v *activity) record(next fasthttp.RequestHandler) fasthttp.RequestHandler {
	return func(ctx *fasthttp.RequestCtx) {
		next(ctx)
		v.last.Store(ctx.Time().UnixNano())
		if !v.served.Load() && ctx.Response.StatusCode() < fasthttp.StatusInternalServerError {
			v.served.Store(true)
		}
	}
}

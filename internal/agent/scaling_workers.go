package agent

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/scaling"
	"netbank/frontend/customer"
	"netbank/frontend/ops"
	"netbank/internal/agent/certs"
	"netbank/internal/agent/config"
	"netbank/internal/exit"
	"netbank/internal/health"
)

// WorkerTokenLifetime is how long the join token of a new local worker is valid.
const WorkerTokenLifetime = 5 * time.Minute

// provider returns the provider that runs workers; nil: there is none.
func (a *Agent) provider() (scaling.Provider, error) {
	c := &a.config
	switch c.Scale {
	case "":
		return nil, nil
	case config.ScaleStandby:
		a.standbys = a.newStandbyPool()
		return a.standbys, nil
	case config.ScaleLocal:
		return a.localWorkers(), nil
	case config.ScaleExec:
		e, err := scaling.ParseExec(c.ScaleExec)
		if err != nil {
			return nil, exit.Usage("--scale-exec: %w", err)
		}
		return e, nil
	case config.ScaleKubernetes:
		target, err := scaling.ParseTarget(c.ScaleKubernetes)
		if err != nil {
			return nil, exit.Usage("--scale-kubernetes: %w", err)
		}
		k, err := scaling.NewKubernetes(scaling.KubernetesConfig{Target: target, Namespace: c.ScaleNamespace, Server: c.ScaleServer, Dir: c.ScaleAccount})
		if err != nil {
			return nil, exit.Usage("--scale kubernetes: %w", err)
		}
		return k, nil
	}
	return nil, exit.Usage("--scale is %q; it must be standby, local, exec or kubernetes", c.Scale)
}

// localWorkers runs processes of this program, which join with a token.
func (a *Agent) localWorkers() *scaling.Local {
	c := a.config
	dir := c.ScaleDir
	if dir == "" {
		dir = filepath.Join(filepath.Dir(filepath.Clean(c.DataDir)), "workers")
	}
	return &scaling.Local{
		Dir: dir, Logger: a.logger,
		Command: func(slot int, _, token string) (*exec.Cmd, error) {
			self, err := os.Executable()
			if err != nil {
				return nil, err
			}
			args, err := c.WorkerArgs(slot, token)
			return exec.Command(self, args...), err
		},
		Invite: func(ctx context.Context, uses int) (string, error) {
			return a.opsCluster().NewToken(ctx, ops.TokenTerms{Role: ops.RoleWorker, Uses: uses, Lifetime: WorkerTokenLifetime})
		},
	}
}

// joinTokenConditions warns that new pods could not join. Otherwise nobody would notice before the day on which they are needed.
func (a *Agent) joinTokenConditions() []health.Condition {
	if a.member == nil || a.node.Worker() {
		return nil
	}
	return joinTokenConditions(&a.config, a.node.Membership(), a.node.Now())
}

func joinTokenConditions(c *config.Config, m *journal.Membership, now journal.Millis) []health.Condition {
	if c.Scale != config.ScaleKubernetes || c.JoinByKey || hasWorkerToken(m, now+journal.Millis(certs.WorkerTokenWarnFor/time.Millisecond)) {
		return nil
	}
	return []health.Condition{health.New("node.join-token")}
}

// hasWorkerToken reports whether a worker could join at that time.
func hasWorkerToken(m *journal.Membership, at journal.Millis) bool {
	return slices.ContainsFunc(m.Tokens, func(t journal.Token) bool { return t.Role == journal.RoleWorker && t.Used < t.Uses && t.Expires > at })
}

// endWorkers ends the workers that this process has started, if a service manager would otherwise kill them together with
// it. They still need this node to answer the requests that they have.
func (a *Agent) endWorkers(p scaling.Provider) {
	housed, ok := p.(scaling.Housed)
	if !ok {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), a.config.DrainNotice+a.config.ConfirmWait+customer.PasswordBudget+drainLimit)
	defer cancel()
	if err := housed.EndOwn(ctx); err != nil {
		a.logger.Warn("the workers of this machine could not be told to stop", "error", err)
	}
}

package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/peer"
	"netbank/cluster/phrase"
	"netbank/cluster/scaling"
	"netbank/frontend/customer"
	"netbank/frontend/ops"
)

// Settings for workers of the local provider.
const (
	// WorkerPorts is the number of ports reserved for each worker of a machine.
	WorkerPorts = 10
	// WorkerTokenLifetime is how long the join token of a new worker is valid.
	WorkerTokenLifetime = 5 * time.Minute
)

// WorkerTokenWarnFor is how long before the last join token for workers expires there is a warning, if each start of a
// worker needs one.
const WorkerTokenWarnFor = 24 * time.Hour

// provider returns the provider that runs workers; nil: there is none.
func (a *Agent) provider() (scaling.Provider, error) {
	c := &a.config
	switch c.Scale {
	case "":
		return nil, nil
	case scaleStandby:
		a.standbys = a.newStandbyPool()
		return a.standbys, nil
	case scaleLocal:
		return a.localWorkers(), nil
	case scaleExec:
		e, err := scaling.ParseExec(c.ScaleExec)
		if err != nil {
			return nil, Usage("--scale-exec: %w", err)
		}
		return e, nil
	case scaleKubernetes:
		target, err := scaling.ParseTarget(c.ScaleKubernetes)
		if err != nil {
			return nil, Usage("--scale-kubernetes: %w", err)
		}
		k, err := scaling.NewKubernetes(scaling.KubernetesConfig{Target: target, Namespace: c.ScaleNamespace, Server: c.ScaleServer, Dir: c.ScaleAccount})
		if err != nil {
			return nil, Usage("--scale kubernetes: %w", err)
		}
		return k, nil
	}
	return nil, Usage("--scale is %q; it must be standby, local, exec or kubernetes", c.Scale)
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
			args, err := c.workerArgs(slot, token)
			return exec.Command(self, args...), err
		},
		Invite: func(ctx context.Context, uses int) (string, error) {
			return a.opsCluster().NewToken(ctx, ops.TokenTerms{Role: ops.RoleWorker, Uses: uses, Lifetime: WorkerTokenLifetime})
		},
	}
}

// joinTokenAdvice warns that new pods could not join. Otherwise nobody would notice before the day on which they are needed.
func (a *Agent) joinTokenAdvice() []*phrase.Phrase {
	if a.member == nil || a.node.Worker() {
		return nil
	}
	return a.config.joinTokenAdvice(a.node.Membership(), a.node.Now())
}

func (c *Config) joinTokenAdvice(m *journal.Membership, now journal.Millis) []*phrase.Phrase {
	if c.Scale != scaleKubernetes || c.JoinByKey || hasWorkerToken(m, now+journal.Millis(WorkerTokenWarnFor/time.Millisecond)) {
		return nil
	}
	return []*phrase.Phrase{phrase.New("node.join-token")}
}

// hasWorkerToken reports whether a worker could join at that time.
func hasWorkerToken(m *journal.Membership, at journal.Millis) bool {
	return slices.ContainsFunc(m.Tokens, func(t journal.Token) bool { return t.Role == journal.RoleWorker && t.Used < t.Uses && t.Expires > at })
}

// workerArgs returns the command line of a worker on this machine: this node's own, except for the flags that belong to
// this node only.
func (c Config) workerArgs(slot int, token string) ([]string, error) {
	addr := func(was string, offset int) (string, error) {
		host, _, err := net.SplitHostPort(was)
		if err != nil {
			return "", fmt.Errorf("bank: %q is not an address: %w", was, err)
		}
		return net.JoinHostPort(host, strconv.Itoa(c.ScalePort+(slot-1)*WorkerPorts+offset)), nil
	}
	var errs [3]error
	c.CustomerAddr, errs[0] = addr(c.CustomerAddr, 0)
	c.PartnerAddr, errs[1] = addr(c.PartnerAddr, 1)
	c.OperatorAddr, errs[2] = addr(c.OperatorAddr, 2)
	c.DataDir, c.Role, c.JoinTokenFile, c.JoinByKey = "", peer.Worker.String(), token, false // its identity ends with it
	c.PeerAddr, c.PeerAdvertise, c.OperatorAdvertise, c.BootstrapExpect, c.Join, c.AcceptClock = "", "", "", 0, nil, false
	c.Scaling, c.MetricsAddr = Scaling{}, ""
	return append(append([]string{}, c.Again...), flagsOf(reflect.ValueOf(c))...), errors.Join(errs[:]...)
}

// flagsOf converts a configuration back to flags.
func flagsOf(v reflect.Value) (flags []string) {
	for i := range v.NumField() {
		field, value := v.Type().Field(i), v.Field(i)
		tag := field.Tag
		if tag.Get("kong") == "-" || tag.Get("group") == archiveGroup || value.IsZero() && tag.Get("default") == "" {
			continue
		}
		if field.Anonymous {
			flags = append(flags, flagsOf(value)...)
			continue
		}
		// Every version knows a flag's alias, and the program's file may have been replaced by an older one.
		name := cmp.Or(tag.Get("aliases"), tag.Get("name"), kebab(field.Name))
		text := fmt.Sprint(value.Interface())
		if list, ok := value.Interface().([]string); ok {
			text = strings.Join(list, ",")
		}
		flags = append(flags, "--"+name+"="+text)
	}
	return flags
}

// kebab returns the flag name that kong derives from a field name.
func kebab(name string) string {
	var b strings.Builder
	for i, r := range name {
		if i > 0 && r >= 'A' && r <= 'Z' {
			b.WriteByte('-')
		}
		b.WriteRune(r)
	}
	return strings.ToLower(b.String())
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

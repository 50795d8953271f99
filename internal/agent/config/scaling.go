package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"reflect"
	"strconv"
	"strings"
	"time"

	"netbank/cluster/peer"
	"netbank/cluster/scaling"
	"netbank/cluster/scaling/expansion"
	"netbank/cluster/scaling/traffic"
	"netbank/internal/exit"
)

// Values of --scale.
const (
	ScaleStandby    = "standby"
	ScaleLocal      = "local"
	ScaleExec       = "exec"
	ScaleKubernetes = "kubernetes"
)

// Scaling has the flags for starting workers on demand.
type Scaling struct {
	Scale           string        `name:"scale" help:"How 'netbank scale' starts workers: standby (they run idle, with --standby), local (processes on this machine), exec (a command) or kubernetes. The same on all coordinators. Default: netbank starts no workers." group:"More workers on demand:" placeholder:"PROVIDER"`
	Standby         bool          `help:"For a worker: run idle, and report ready only while the target needs this worker. The coordinators need --scale standby." group:"More workers on demand:"`
	ScaleDir        string        `help:"For local: directory for the workers' files, the same for all nodes on this machine. Default: workers, next to --data-dir." type:"path" group:"More workers on demand:"`
	ScalePort       int           `help:"For local: first port for workers; each worker uses up to ten." default:"7210" group:"More workers on demand:"`
	ScaleExec       string        `help:"For exec: the command, run without a shell. {verb} (scale or status), {workers} and {fence} are replaced. For status it must print {\"wanted\": 5, \"running\": 4}." path:"command" group:"More workers on demand:" placeholder:"COMMAND"`
	ScaleKubernetes string        `help:"For kubernetes: what to scale, deployments/NAME or statefulsets/NAME." group:"More workers on demand:" placeholder:"KIND/NAME"`
	ScaleNamespace  string        `help:"For kubernetes: namespace. Default: that of the service account." group:"More workers on demand:"`
	ScaleServer     string        `help:"For kubernetes: API server, https://HOST:PORT. Default: that of the pod." group:"More workers on demand:" placeholder:"URL"`
	ScaleAccount    string        `help:"For kubernetes: directory of the service account. Default: that of the pod." type:"path" group:"More workers on demand:" placeholder:"DIR"`
	Traffic         []string      `name:"traffic" sep:"none" path:"hook" help:"Tell a balancer which workers exist: haproxy=unix:/run/haproxy/admin.sock, or hook=/usr/local/bin/steer for a program that gets the list. Can be repeated. The same on all coordinators. Default: balancers find the workers themselves." group:"More workers on demand:" placeholder:"KIND=TARGET"`
	ScaleAuto       string        `help:"Add and remove workers automatically, for example max=8. Optional: min, step, out, out-after, out-pause, in, in-after and in-pause, see docs/scaling.md. The same on all coordinators. Default: only operators add and remove workers." group:"More workers on demand:" placeholder:"max=N,..."`
	CampaignLead    time.Duration `help:"Start workers this long before a campaign needs them, at most 24h. The same on all coordinators." default:"10m" group:"More workers on demand:"`
	ScaleApproval   bool          `help:"Require a second operator for sensitive changes, such as workers, seats, plans, payments in doubt and recoveries. The rule is stored in the journal, so removing this flag does not end it. Only 'netbank approvals off' does, and after that this flag has no effect." group:"More workers on demand:"`
}

// TrafficMax is the most balancers and programs in --traffic.
const TrafficMax = 16

// ParseTraffic parses --traffic.
func ParseTraffic(all []string) ([]scaling.Traffic, error) {
	if len(all) > TrafficMax {
		return nil, exit.Usage("--traffic names %d balancers; at most %d are possible", len(all), TrafficMax)
	}
	var out []scaling.Traffic
	for _, text := range all {
		kind, what, _ := strings.Cut(text, "=")
		var (
			t   scaling.Traffic
			err error
		)
		switch kind {
		case "haproxy":
			t, err = traffic.ParseHAProxy(what)
		case "hook":
			t, err = scaling.ParseHook(what)
		default:
			return nil, exit.Usage("--traffic is %.200q; write haproxy=unix:/run/haproxy/admin.sock, or hook=/usr/local/bin/steer", text)
		}
		if err != nil {
			return nil, exit.Usage("--traffic: %w", err)
		}
		out = append(out, t)
	}
	return out, nil
}

func (c *Config) checkAutoscaler() error {
	switch auto, err := expansion.Parse(c.ScaleAuto); {
	case err != nil:
		return exit.Usage("--scale-auto: %w", err)
	case c.Role == peer.Worker.String(): // it may share the coordinators' file, and scales nothing
	case auto.On() && c.Scale == "":
		return exit.Usage("--scale-auto needs --scale; add --scale standby, local, exec or kubernetes")
	case c.Scale == ScaleLocal && auto.Max > scaling.SlotsMax:
		return exit.Usage("--scale-auto: max is %d; with --scale local it must be 1 to %d", auto.Max, scaling.SlotsMax)
	}
	return nil
}

// WorkerPorts is the number of ports reserved for each worker of the local provider.
const WorkerPorts = 10

// WorkerArgs returns the command line of a worker on this machine: this node's own, except for the flags that belong to
// this node only.
func (c Config) WorkerArgs(slot int, token string) ([]string, error) {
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
		name := cmp.Or(tag.Get("name"), kebab(field.Name))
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

package setup

import (
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"netbank/deploy/haproxy"
	"netbank/deploy/prometheus"
)

// haproxy writes the deployed configuration, behind lines that set its variables.
func (w *writer) haproxy() {
	p := w.plan
	in := func(name string) string { return HAProxyFolder + "/" + name }
	check := w.issue(w.operators, "haproxy")
	w.write(in("check.pem"), secret, slices.Concat(check.Cert, check.Key))
	w.write(in(operatorsCA+".pem"), public, w.operators.Cert)
	w.write(in("431.http"), public, haproxy.TooLarge)
	w.write(in("502.http"), public, haproxy.Broken)
	w.write(in("503.http"), public, haproxy.Refusal)
	if p.TLS() {
		pay := w.issue(w.operators, "netbank customer pages", p.names()...)
		w.write(in("pay.pem"), secret, slices.Concat(pay.Cert, pay.Key))
	}
	if !p.Local {
		w.write(in("install.sh"), script, w.render("haproxy.sh", p))
	}
	// The deployed file has one set of ports for all nodes.
	config, first := string(haproxy.Config), p.Nodes[0]
	for i, n := range p.Nodes {
		for name, port := range map[string]int{"CUSTOMER": n.Customer.Port, "PARTNER": n.Partner.Port} {
			if host := fmt.Sprintf("${NETBANK_COORDINATOR_%d}:", i+1); n.Operator.Port != first.Operator.Port {
				config = strings.ReplaceAll(config, host+"${NETBANK_"+name+`_PORT}"`, fmt.Sprintf(`%s%d" port %d`, host, port, n.Operator.Port))
			}
		}
	}
	w.write(haproxyFile, public, append(w.render("haproxy.cfg", p), w.balanceStandbys(config)...))
}

// IPv6 reports whether the balancers are known by IPv6 addresses.
func (p *plan) IPv6() bool { return slices.ContainsFunc(p.Balancers, isIPv6) }

// URLHasIP reports whether customers know the bank by an IP address.
func (p *plan) URLHasIP() bool { return net.ParseIP(p.URL.Hostname()) != nil }

// Bind returns the address at which HAProxy listens on a port.
func (p *plan) Bind(port int) string {
	host := ""
	switch {
	case p.Local && len(p.Balancers) == 0:
		host = "127.0.0.1"
	case p.Local:
		host = numeric(p.Balancers[0])
	case p.IPv6():
		host = "::"
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}

var targets = regexp.MustCompile(`(?m)\{role: (\w+)\}\n +targets: \[.*\]$`)

func targetList(nodes []node) string {
	var all []string
	for _, n := range nodes {
		all = append(all, "'"+n.Operator.String()+"'")
	}
	return strings.Join(all, ", ")
}

// prometheus writes the deployed configuration with this bank's coordinators and standby workers.
func (w *writer) prometheus() {
	config := targets.ReplaceAllStringFunc(prometheus.Config, func(group string) string {
		head, _, _ := strings.Cut(group, "[")
		if strings.Contains(head, "coordinator") {
			return head + "[" + targetList(w.plan.Nodes) + "]"
		}
		return head + "[]"
	})
	w.write(prometheusFile, public, []byte(w.monitorStandbys(config)))
	w.write(alertsFile, public, prometheus.Alerts)
	w.write("prometheus/"+operatorsCA+".pem", public, w.operators.Cert)
	w.writePair("prometheus/monitoring", w.issue(w.operators, "prometheus"))
}

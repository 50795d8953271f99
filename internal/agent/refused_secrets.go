package agent

import (
	"errors"
	"strings"

	"netbank/cluster/phrase"
	"netbank/core-adapter/corehttp"
	"netbank/internal/health"
)

// refusedCoreSecret returns the files with this node's secrets for the core, while the core refuses them; otherwise "".
func (a *Agent) refusedCoreSecret() string {
	client, ok := a.link.Connector.(interface{ Refused() bool })
	everything := ok && client.Refused()
	onlyDebits := errors.Is(a.link.Unreadable(), corehttp.ErrCredentials) && a.link.Connector.Up() > 0 // a gateway may let health checks pass
	if !everything && !onlyDebits {
		return ""
	}
	return strings.Trim(a.config.CoreAPIKeyFile+", "+a.config.CoreOAuthSecretFile, ", ")
}

// refusedSecretConditions names the files whose secrets are refused. Otherwise operators would look for a fault of the service.
func (a *Agent) refusedSecretConditions() (all []health.Condition) {
	add := func(service, file string) {
		if file != "" {
			all = append(all, health.New("node.secret-refused", "service", phrase.Word("node.secret-refused", service), "file", file))
		}
	}
	if a.link.Up() > 0 { // or a check says it
		add("core", a.refusedCoreSecret())
	}
	if g := a.messages.Gateway(); g != nil && g.Refused() {
		add("gateway", a.config.MessageGatewayTokenFile)
	}
	if e := a.risk.Load(); e != nil && e.Refused() {
		add("risk", a.config.RiskTokenFile)
	}
	return all
}

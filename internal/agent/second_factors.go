package agent

import (
	"fmt"
	"strings"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/cluster/verdict"
	"netbank/frontend/customer"
	"netbank/frontend/message"
	"netbank/frontend/money"
)

// SecondFactors are the flags for customers' second factors. They must be the same on every node.
type SecondFactors struct {
	MessageGateway          string   `help:"URL to which netbank posts the one-time codes that customers get by message: https://HOST/PATH, or http on loopback. See docs/messages.md. Default: no codes by message." group:"Second factors:" placeholder:"URL"`
	MessageGatewayTokenFile string   `help:"File with the bearer token for the gateway." type:"path" group:"Second factors:"`
	PasskeyDomain           string   `help:"Domain of customers' passkeys: the host of --customer-url or a parent domain. Changing it makes all existing passkeys useless. Default: the host of --customer-url; no passkeys if that is an IP address." group:"Second factors:"`
	TOTPMax                 []string `name:"totp-max" help:"The most that a customer can pay within 24 hours with an authenticator's codes alone, by currency; 0 in all other currencies. Above it, a passkey or a code by message is needed." default:"CNY=1000.00,EUR=30.00,USD=30.00" group:"Second factors:"`
}

// checkFactors refuses invalid flags.
func (c *Config) checkFactors() error {
	if c.MessageGateway == "" && c.MessageGatewayTokenFile != "" {
		return Usage("--message-gateway-token-file needs --message-gateway; give both or none")
	}
	if c.MessageGateway != "" {
		if err := message.CheckURL(c.MessageGateway); err != nil {
			return Usage("--message-gateway: %w", err)
		}
	}
	_, err := c.totpMax()
	return err
}

// totpMax returns the limits in minor units. nil means no limits; it occurs only if the flag's default was not applied.
func (c *Config) totpMax() (map[string]int64, error) { return amountsOf("--totp-max", c.TOTPMax) }

// amountsOf reads a flag with amounts by currency into minor units. nil stays nil.
func amountsOf(flag string, amounts []string) (map[string]int64, error) {
	if amounts == nil {
		return nil, nil
	}
	most := make(map[string]int64, len(amounts))
	for _, one := range amounts {
		currency, amount, _ := strings.Cut(one, "=")
		if _, ok := money.Exponent(currency); !ok {
			return nil, Usage("%s: %.40q has no supported currency; write for example CNY=1000.00,EUR=30.00", flag, one)
		}
		minor, err := money.Parse(amount, currency)
		if err != nil && amount != "0" {
			return nil, flagError(flag, err)
		}
		most[currency] = minor
	}
	return most, nil
}

func (c *Config) gatewayToken() (string, error) {
	if c.MessageGatewayTokenFile == "" {
		return "", nil
	}
	token, err := readSecret(c.MessageGatewayTokenFile)
	return token, flagError("--message-gateway-token-file", err)
}

// openMessages starts the senders of the message gateway; nil: there is no gateway.
func (a *Agent) openMessages() (customer.Messenger, func(), error) {
	c := &a.config
	if c.MessageGateway == "" {
		return nil, func() {}, nil
	}
	token, err := c.gatewayToken()
	if err != nil {
		return nil, nil, err
	}
	proxy, err := c.proxy()
	if err != nil {
		return nil, nil, err
	}
	g, err := message.New(message.Config{
		URL: c.MessageGateway, Token: token, Proxy: proxy, Transport: c.Lab.transport(), Registerer: a.registry, Logger: a.logger,
		Senders: messageSenders, QueueMax: messagesWaitingMax,
		OnSend: func(to string, failed bool) { a.codeCalls.record(to, to, failed) }, OnOffer: a.noticeCalls.record,
	})
	if err != nil {
		return nil, nil, fmt.Errorf("bank: %w", err)
	}
	a.gateway.Store(g)
	return g, g.Close, nil
}

// notifyOfCredentials returns ops.Config.Notify.
func (a *Agent) notifyOfCredentials() func(phone, locale string, replaced journal.Credentials, recovered bool) {
	if a.config.MessageGateway == "" {
		return nil
	}
	return func(phone, locale string, replaced journal.Credentials, recovered bool) {
		if n := a.notifier.Load(); n != nil && !a.feedNotifies() {
			n.Replaced(phone, locale, replaced, recovered)
		}
	}
}

// gatewayAdvice says that this node's circuit breaker has opened, if too few customers have met that for the verdict.
func (a *Agent) gatewayAdvice() []*phrase.Phrase {
	if g := a.gateway.Load(); g == nil || !g.Failing() || a.verdictNames(verdict.CodesFailing) {
		return nil
	}
	return []*phrase.Phrase{phrase.New("node.gateway")}
}

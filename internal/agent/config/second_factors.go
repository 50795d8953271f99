package config

import (
	"strings"

	"netbank/frontend/message"
	"netbank/frontend/money"
	"netbank/internal/exit"
)

// SecondFactors are the flags for customers' second factors. They must be the same on every node.
type SecondFactors struct {
	MessageGateway          string   `help:"URL to which netbank posts the one-time codes that customers get by message: https://HOST/PATH, or http on loopback. See docs/messages.md. Default: no codes by message." group:"Second factors:" placeholder:"URL"`
	MessageGatewayTokenFile string   `help:"File with the bearer token for the gateway." type:"path" group:"Second factors:"`
	PasskeyDomain           string   `help:"Domain of customers' passkeys: the host of --customer-url or a parent domain. Changing it makes all existing passkeys useless. Default: the host of --customer-url; no passkeys if that is an IP address." group:"Second factors:"`
	TOTPMax                 []string `name:"totp-max" help:"The most that a customer can pay within 24 hours with an authenticator's codes alone, by currency; 0 in all other currencies. Above it, a passkey or a code by message is needed." default:"CNY=1000.00,EUR=30.00,USD=30.00" group:"Second factors:"`
}

// CheckFactors refuses invalid flags.
func (c *Config) CheckFactors() error {
	if c.MessageGateway == "" && c.MessageGatewayTokenFile != "" {
		return exit.Usage("--message-gateway-token-file needs --message-gateway; give both or none")
	}
	if c.MessageGateway != "" {
		if err := message.CheckURL(c.MessageGateway); err != nil {
			return exit.Usage("--message-gateway: %w", err)
		}
	}
	_, err := c.TOTPLimits()
	return err
}

// TOTPLimits returns the limits in minor units. nil means no limits; it occurs only if the flag's default was not applied.
func (c *Config) TOTPLimits() (map[string]int64, error) { return amountsOf("--totp-max", c.TOTPMax) }

// amountsOf reads a flag with amounts by currency into minor units. nil stays nil.
func amountsOf(flag string, amounts []string) (map[string]int64, error) {
	if amounts == nil {
		return nil, nil
	}
	most := make(map[string]int64, len(amounts))
	for _, one := range amounts {
		currency, amount, _ := strings.Cut(one, "=")
		if _, ok := money.Exponent(currency); !ok {
			return nil, exit.Usage("%s: %.40q has no supported currency; write for example CNY=1000.00,EUR=30.00", flag, one)
		}
		minor, err := money.Parse(amount, currency)
		if err != nil && amount != "0" {
			return nil, FlagError(flag, err)
		}
		most[currency] = minor
	}
	return most, nil
}

// GatewayToken reads --message-gateway-token-file; empty: there is none.
func (c *Config) GatewayToken() (string, error) {
	return readLine("--message-gateway-token-file", c.MessageGatewayTokenFile)
}

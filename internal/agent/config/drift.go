package config

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"netbank/cluster/peer"
	"netbank/internal/health"
)

// coreTimeoutKey is the key of --core-timeout in the checksums. It is the flag's alias, which every version sends.
const coreTimeoutKey = "--core-limit"

// SettingChecksums returns checksums of what must be the same on every node, by flag. Otherwise what customers see and may do depends
// on the node that the balancer has chosen. Of files only their use counts, because their paths may differ.
func (c *Config) SettingChecksums() map[string]uint32 {
	totpMax, _ := c.TOTPLimits() // checked at the start
	currencies, _ := c.CurrencyCodes()
	all := make(map[string]uint32)
	for flag, value := range map[string]any{
		"--bank-name": c.BankName, "--customer-url": c.CustomerURL, "--no-line": c.NoLine,
		"--bank-name-zh": c.BankNameZH, "--bank-logo": c.BankLogo != "", "--bank-colour": c.BankColour, "--bank-hotline": c.BankHotline,
		"--bank-privacy-url": c.BankPrivacyURL, "--bank-icp": c.BankICP, "--bank-words": c.BankWords != "", "--message-signature": c.MessageSignature,
		"--planned-outages": c.PlannedOutages != "", "--breached-file": c.BreachedFile != "", "--breached-range": c.BreachedRange,
		"--core-acquirer": c.CoreAcquirer, "--core-terminal": c.CoreTerminal, "--core-acceptor": c.CoreAcceptor, coreTimeoutKey: c.CoreLimit,
		"--core-dialect": c.dialectChecksum(), "--core-url": c.CoreURL != "", "--core-refunds": c.refundSettings(),
		"--message-gateway": c.MessageGateway, "--passkey-domain": c.PasskeyDomain, "--totp-max": totpMax,
		"--risk-url": c.RiskURL != "", "--risk-timeout": c.RiskTimeout, "--risk-silent-max": c.RiskSilentLimits(),
		"--oidc-issuer": c.OIDCIssuer, "--oidc-client-id": c.OIDCClientID, "--oidc-secret-in-body": c.OIDCSecretInBody, "--oidc-scopes": c.OIDCScopes,
		"--oidc-customer-claim": c.OIDCCustomerClaim, "--oidc-password-url": c.OIDCPasswordURL, "--oidc-passkeys": c.OIDCPasskeys,
		"--currencies": currencies, "TZ": time.Now().Format("-0700"),
	} {
		all[flag] = crc32.ChecksumIEEE(fmt.Append(nil, value))
	}
	if c.Role != peer.Worker.String() { // a leader without it would write nothing, and one with less time would prune early
		all["--archive"] = crc32.ChecksumIEEE([]byte(strings.TrimRight(c.Archive, "/")))
		all["--join-by-key"] = crc32.ChecksumIEEE(fmt.Append(nil, c.JoinByKey))
		all["--book-later"] = crc32.ChecksumIEEE(fmt.Append(nil, c.BookLater))
		all["--reference-range"] = uint32(c.ReferenceRange)
		all["--archive-keep"] = crc32.ChecksumIEEE(fmt.Append(nil, c.ArchiveKeep))
		all["--archive-events-keep"] = crc32.ChecksumIEEE(fmt.Append(nil, c.ArchiveEventsKeep))
	}
	if c.Standby || c.Scale == ScaleStandby { // another provider would never activate a standby worker
		all["--scale"] = 1
	} else if c.Role != peer.Worker.String() {
		all["--scale"] = 0
	}
	return all
}

// Drift says which of its settings a node must have in common with the leader and has not. During an upgrade, one of them
// may have flags that the other does not know.
func Drift(own, leaders map[string]uint32) []health.Condition {
	flags := differing(own, leaders)
	if len(flags) == 0 {
		return nil
	}
	return []health.Condition{health.New("node.config-drift", "flags", strings.Join(flags, ", "))}
}

// DifferingRules returns the flags of Drift without those that change only how pages and messages look.
func DifferingRules(own, leaders map[string]uint32) []string {
	return slices.DeleteFunc(differing(own, leaders), func(flag string) bool {
		return strings.HasPrefix(flag, "--bank-") || flag == "--message-signature" || flag == "--planned-outages"
	})
}

func differing(own, leaders map[string]uint32) (flags []string) {
	for flag, sum := range own {
		if other, ok := leaders[flag]; ok && other != sum {
			if flag == coreTimeoutKey {
				flag = "--core-timeout"
			}
			flags = append(flags, flag)
		}
	}
	slices.Sort(flags)
	return flags
}

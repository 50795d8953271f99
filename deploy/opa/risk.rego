# An example policy for netbank's risk check (docs/risk.md):
#
#   opa run --server --addr 127.0.0.1:8181 risk.rego
#   netbank serve --risk-url http://127.0.0.1:8181/v1/data/netbank/risk …
package netbank

blocked_payees := {"6228480000000000666"}

# The first rule that applies decides. Amounts are in minor units: 500000 is CNY 5,000.00.
risk := {"decision": "deny", "reason": "payee-blocked"} if {
	input.payee.account in blocked_payees
} else := {"decision": "deny", "reason": "large-debit-under-new-mandate"} if {
	input.kind == "debit"
	input.mandate.ageSeconds < 3600
	input.amount.minor > 500000
} else := {"decision": "step-up", "reason": "unknown-device"} if {
	input.kind == "payment"
	not input.knownDevice
	input.amount.minor > 50000
} else := {"decision": "step-up", "reason": "passkey-on-unknown-device"} if {
	# Otherwise a thief with the authenticator could add a passkey, and pass the rule above with it.
	input.kind == "passkey"
	not input.knownDevice
} else := {"decision": "allow"}

#!/usr/bin/env bash
# targets.sh FOLDER N [debits]: prints N creates, or debits, for vegeta -format=json, one per line. Each has a new Idempotency-Key and X-Request-ID,
# which no earlier run has used. If a key is used twice, the bank repeats its first answer, which costs it next to nothing.
. "$(dirname "$0")/demo.sh"
jq -nc --argjson count "${1:?how many requests?}" --arg kind "${2:-creates}" --arg run "${EPOCHREALTIME//[.,]/}" \
	--arg url "$partner_url" --arg back "$redirect_uri" --slurpfile drive "$drive" '
	($drive[0] // {
		instructedAmount: {currency: "CNY", amount: "128.00"}, creditorAccount: {iban: "DE89370400440532013000"}, creditorName: "Shop"
	}) as $drive |
	def create: {
		url: "\($url)/v1/payments/domestic-transfers",
		header: {"TPP-Redirect-URI": [$back]},
		body: {creditorAccount: $drive.creditorAccount, creditorName: $drive.creditorName}
	};
	def debit: {url: "\($url)/v1/mandates/\($drive.mandates[. % ($drive.mandates|length)])/debits"};
	range($count) | ("00000000000\(.)" | .[-12:]) as $n | (if $kind == "debits" then debit else create end) * {
		method: "POST",
		header: {
			"Content-Type": ["application/json"],
			"Idempotency-Key": ["load-\($run)-\($n)"],
			"X-Request-ID": ["\($run[0:8])-\($run[8:12])-4\($run[12:15])-8\($run[15:16])00-\($n)"]
		},
		body: {endToEndIdentification: "load-\($n)", instructedAmount: $drive.instructedAmount}
	} | .body |= (tojson | @base64)'

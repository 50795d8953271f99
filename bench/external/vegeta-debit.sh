#!/usr/bin/env bash
# vegeta-debit.sh FOLDER [vegeta attack's flags]: debits the test customers' mandates over mutual TLS at a constant rate. The targets end
# after as many debits as `netbank-lab drive` has announced. A rejected debit is answered with 201 too, so read the audit.
. "$(dirname "$0")/demo.sh"
[ -s "$drive" ] || fail "debits need mandates; run: netbank-lab drive $data -- $0 $*"
vegeta attack -format=json -lazy -root-certs="$ca" -cert="$cert" -key="$key" "${connect_to[@]}" "$@" \
	< <("$here/targets.sh" "$data" "$(jq .paymentsMax "$drive")" debits 2>/dev/null)

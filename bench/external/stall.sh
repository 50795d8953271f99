#!/usr/bin/env bash
# stall.sh DATA_DIR WAIT SECONDS COMMAND…: runs COMMAND. WAIT seconds after its start, it freezes the bank for SECONDS, with kill -STOP
# and kill -CONT. As with any server that hangs, the kernel continues to accept connections and data.
[ -r "${1:-}/bank.pid" ] || { echo "only a demo bank can be frozen: give the data directory of a running netbank-lab dev --alone" >&2; exit 2; }
. "$(dirname "$0")/demo.sh"
wait=${1:?after how many seconds?}
seconds=${2:?for how many seconds?}
shift 2
bank=$(<"$data/bank.pid")
trap 'kill -CONT "$bank"' EXIT
(
	sleep "$wait"
	kill -STOP "$bank"
	sleep "$seconds"
	kill -CONT "$bank"
) &
"$@"
wait $!

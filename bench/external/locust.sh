#!/usr/bin/env bash
# locust.sh FOLDER [Locust's flags] Payment|Debit: runs locustfile.py under `netbank-lab drive`.
PYTHONDONTWRITEBYTECODE=1 exec locust -f "$(dirname "$0")/locustfile.py" --folder "${1:?which folder? run this under netbank-lab drive}" "${@:2}"

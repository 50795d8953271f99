#!/usr/bin/env bash
# jmeter.sh FOLDER [JMeter's flags]: runs payments.jmx without JMeter's window, under `netbank-lab drive`.
exec jmeter -n -t "$(dirname "$0")/payments.jmx" "-Jfolder=${1:?which folder? run this under netbank-lab drive}" "${@:2}"

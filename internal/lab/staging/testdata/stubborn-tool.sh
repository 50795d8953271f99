#!/bin/sh
# stubborn-tool.sh FOLDER PIPE: starts a tool that ignores Ctrl-C, and that writes FOLDER to PIPE.
(
	trap '' INT
	echo "\"$1\""
	sleep 60
	echo "still running"
) >"$2" &
wait

#!/bin/bash
# retry COMMAND... runs a command until it succeeds, pausing for up to two minutes.
set -euo pipefail
pause=2
until "$@"; do
	echo "retry: $* failed with status $?; trying again in $pause s" >&2
	sleep "$pause"
	pause=$((pause < 60 ? pause * 2 : 120))
done

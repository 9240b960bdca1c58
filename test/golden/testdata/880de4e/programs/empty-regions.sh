# shellcheck shell=bash
# A pair of regions: the dev in STANDBY_DIR is the standby of the one in REDOUBT_DIR.
unset REDOUBT_API REDOUBT_API_CA REDOUBT_TOKEN

# at says which line of this script printed what follows. It omits the fields whose presence depends on timing.
at() {
	echo "${BASH_LINENO[0]}"
	"$@" | jq 'del(.waiting, .findings, .peer_phase, .peer_error, .heartbeat, .complete_until, .shards[]?.time)'
}

at redoubt standby status --dir "$STANDBY_DIR" --json
at redoubt promote --dir "$STANDBY_DIR" --dry-run --json
at redoubt switchover --if-generation 1 --timeout 1m --json
at redoubt standby detach --dir "$STANDBY_DIR" --if-generation 2 --json

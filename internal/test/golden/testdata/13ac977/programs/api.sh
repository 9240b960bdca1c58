# Requests to the API, mainly those that are new in this release. REDIS is an empty redis-server.

# call METHOD PATH [BODY] prints the answer with its code, and keeps it in the file answer.
call() {
	echo "${BASH_LINENO[0]}"
	: >answer
	local code
	code=$(curl -sS --cacert "$REDOUBT_API_CA" -H "Authorization: Bearer $REDOUBT_TOKEN" \
		-X "$1" ${3:+-H 'Content-Type: application/json' -d "$3"} -o answer -w '%{http_code}' "$REDOUBT_API$2")
	printf '{"code": %s, "answer": %s}\n' "$code" "$([ -s answer ] && cat answer || echo null)"
}

# field NAME is a field of the last answer.
field() { sed -n 's/.*"'"$1"'": *"\([^"]*\)".*/\1/p' answer | head -n 1; }

call GET /healthz
call GET '/v1/clusters?limit=1'
call GET /v1/clusters/shop
call GET /v1/clusters/nobody
call GET /v1/live
call GET /v1/live/shop/storage >/dev/null # its list of segments depends on what is sealed by now
grep -q '"snapshots"' answer
call POST /v1/clusters '{"name":"api","node_memory":"64MiB","acl_name":"open-access","num_replicas_per_shard":0,"tls_enabled":false,"tags":{"a":"b"}}'
redoubt operation wait "$(field operation)" >&2
call GET /v1/clusters/api/import
call POST /v1/clusters/api/start-import '{"sources":["'"$REDIS"'"],"skip_unsupported":true}'
redoubt cluster import start api --from "$REDIS" --skip-unsupported --wait --timeout 1m >&2
call GET /v1/clusters/api/import
echo '"cluster import"'
redoubt cluster import cancel api --timeout 1m --json
redoubt cluster import start api --from "$REDIS" --wait --timeout 1m --json
redoubt cluster import show api --json
redoubt cluster import switch api --writers-stopped --timeout 1m --json
call POST /v1/clusters/api/switch-import '{"writers_stopped":true}'
call POST /v1/clusters/api/cancel-import
call DELETE /v1/clusters/api
call POST /v1/clusters/copy/check-source '{"restore_from":"shop"}'
call POST /v1/clusters/copy/check-source '{"restore_from":"shop","restore_at":"2001-01-01T00:00:00Z"}'
echo '"changes"'
curl -sS --fail --cacert "$REDOUBT_API_CA" -H "Authorization: Bearer $REDOUBT_TOKEN" \
	"$REDOUBT_API/v1/clusters/shop/changes?from=oldest&match=after&db=0&once=true"
call PATCH /v1/parameter-groups/small '{"version":2,"parameters":{"log-retention":"7d","replica-fresh-reads":"yes"}}'
call GET /v1/users/app
call GET /v1/snapshots/kept
call GET /v1/hosts/laptop-c
call GET /v1/tokens
call GET /v1/tokens/self
call POST /v1/tokens '{"role":"read","clusters":["shop","shop-*"],"description":"of a test"}'
call DELETE "/v1/tokens/$(field id)"

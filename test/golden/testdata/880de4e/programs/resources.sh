# shellcheck shell=bash
# The life of each resource, first by redoubt's commands and then by requests to the API.

# at says which line of this script printed what follows.
at() { echo "${BASH_LINENO[0]}"; "$@"; }

# call METHOD PATH [BODY] prints the answer with its code, and keeps it in the file answer.
call() {
	echo "${BASH_LINENO[0]}"
	: >answer
	local code
	code=$(curl -sS --cacert "$REDOUBT_API_CA" -H "Authorization: Bearer $REDOUBT_TOKEN" \
		-X "$1" ${3:+-H 'Content-Type: application/json' -d "$3"} -o answer -w '%{http_code}' "$REDOUBT_API$2")
	printf '{"code": %s, "answer": %s}\n' "$code" "$([ -s answer ] && cat answer || echo null)"
}

echo 'only for this script' >password
at redoubt user create script --access-string 'on ~* +@read' --password-file password --tags a=b,c=d --json
at redoubt user update script --access-string 'on ~* +@all' --authentication no-password-required --tags a=b --json
at redoubt user show script --json
at redoubt user ls --json
at redoubt acl create script --user-names script,reader --tags a=b --json
at redoubt acl update script --user-names script --json
at redoubt acl show script --json
at redoubt acl ls --json
at redoubt parameter-group create script --description 'of a script' --parameters timeout=300,maxclients=500 --tags a=b --json
at redoubt parameter-group update script --parameters timeout=600 --json
at redoubt parameter-group show script --json
at redoubt parameter-group ls --json

at redoubt cluster create script --node-memory 64MiB --num-replicas-per-shard 0 --num-shards 1 --acl-name script --parameter-group-name script \
	--description 'of a script' --availability-zones b,c --snapshot-name kept --maintenance-window sun:23:00-mon:01:30 \
	--tls-enabled=false --tags a=b --wait --timeout 1m --json
at redoubt snapshot create script --cluster script --tags a=b --json
at redoubt snapshot update script --tags c=d --json
redoubt snapshot delete script --cluster script >&2
redoubt cluster delete script --final-snapshot-name script-last --wait --timeout 1m >&2
redoubt snapshot delete script-last --cluster script >&2
at redoubt acl delete script --json
at redoubt user delete script --json
at redoubt parameter-group delete script --json

at redoubt event ls --resource users/script --limit 5 --json
at redoubt operation ls --resource clusters/script --limit 5 --json
at redoubt token ls --json

call POST /v1/clusters '{"name":"api","node_memory":"64MiB","acl_name":"open-access","num_replicas_per_shard":7}'
call PATCH /v1/clusters/shop '{"description":"without a version"}'
call PATCH /v1/clusters/shop '{"version":99,"description":"of another version"}'
call POST /v1/clusters/copy/check-source '{"restore_from":"shop","restore_at":"2001-01-01T00:00:00Z"}'
call POST /v1/users '{"name":"api","access_string":"on ~* +@read","unknown":1}'
call GET /v1/users/app
call GET /v1/acls/app
call GET /v1/parameter-groups/small
call PATCH /v1/snapshots/kept '{"version":1,"tags":{"a":"b"}}'
call PUT /v1/snapshots/kept '{"version":2,"name":"kept","cluster_name":"shop"}'
call POST /v1/tokens '{"role":"read","description":"of a test"}'
call DELETE "/v1/tokens/$(jq -r .id answer)"

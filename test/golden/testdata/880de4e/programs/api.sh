# shellcheck shell=bash
# Requests to the API. SPARE_ETCD is the URL of an empty etcd.

# call METHOD PATH [BODY] prints the answer with its code, and keeps it in the file answer.
call() {
	echo "${BASH_LINENO[0]}"
	: >answer
	local code
	code=$(curl -sS --cacert "$REDOUBT_API_CA" -H "Authorization: Bearer $REDOUBT_TOKEN" \
		-X "$1" ${3:+-H 'Content-Type: application/json' -d "$3"} -o answer -w '%{http_code}' "$REDOUBT_API$2")
	printf '{"code": %s, "answer": %s}\n' "$code" "$([ -s answer ] && cat answer || echo null)"
}

call GET '/v1/clusters/shop/keys?match=user:*&type=hash&db=0'
call GET '/v1/clusters/shop/value?key=user:1&db=0'
call GET '/v1/clusters/shop/value?key=document'
call GET '/v1/clusters/shop/value?key=absent'
call GET /v1/clusters/shop/restore
call POST /v1/clusters/shop/cancel-restore
call POST /v1/clusters/shop/plan-restore '{"at_seq":1,"before_flush":true}'
call PUT /v1/etcd-clusters/api '{"endpoints":["'"$SPARE_ETCD"'"]}'
call GET /v1/etcd-clusters
call GET /v1/etcd-clusters/api
call POST /v1/etcd-clusters/api/drain
call POST /v1/etcd-clusters/api/undrain
call DELETE /v1/etcd-clusters/api
call GET /v1/etcd-clusters/api

call GET /healthz
call GET '/v1/clusters?limit=1'
call GET /v1/clusters/nobody
call GET /v1/hosts/laptop-c
call GET /v1/snapshots/kept
call GET /v1/tokens/self
call POST /v1/users '{"name":"api","access_string":"on ~* +@read","passwords":["only for this test"],"tags":{"a":"b"}}'
call PATCH /v1/users/api '{"version":1,"access_string":"on ~* +@write"}'
call POST /v1/acls '{"name":"api","user_names":["api"]}'
call DELETE /v1/users/api
call PUT /v1/acls/api '{"version":1,"name":"api","user_names":["reader"]}'
call DELETE /v1/acls/api
call DELETE /v1/users/api
call POST /v1/parameter-groups '{"name":"api","parameters":{"resume-connections":"no","activedefrag":"no"}}'
call DELETE /v1/parameter-groups/api

# A dev's control plane has no other region, so it refuses these.
call POST /v1/clusters '{"name":"api","node_memory":"64MiB","acl_name":"app","mirror_store":"west","mirror_retention":"7d","standby":true}'
call GET /v1/clusters/shop/region
call POST /v1/clusters/shop/switchover '{"generation":1}'
call POST /v1/clusters/shop/cancel-switchover '{"generation":1}'
call GET /v1/clusters/shop/promotion-preview
call POST /v1/clusters/shop/promote '{"generation":1,"allow_data_loss":true}'
call POST /v1/clusters/shop/detach '{"generation":1}'
call GET '/v1/clusters/shop/lost-writes?promotion=1&match=user:*&db=0'
call DELETE /v1/clusters/shop '{"generation":7}'

call GET /writable/shop
call GET /writable/nobody
call POST /v1/clusters/nobody/finalize-upgrade '{"after":"30d"}'
call GET /v1/health | jq 'del(objects | .answer.conditions[])' # they depend on the age of the data

call GET /v1/clusters/shop/settings
call POST /v1/snapshots/kept/plan-delete
call POST /v1/users/reader/plan-delete

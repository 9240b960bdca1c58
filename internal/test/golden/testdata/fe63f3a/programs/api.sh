# shellcheck shell=bash
# Requests to the API that are new in this release. SPARE_ETCD is the URL of an empty etcd.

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

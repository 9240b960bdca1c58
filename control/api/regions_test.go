package api_test

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/s3segments"
)

// The store has no URL, so no request here reaches a bucket.
func TestMirrorRequests(t *testing.T) {
	a := apitest.StartWith(t, api.Access{MirrorStores: map[string]s3segments.Config{"west": {}}})
	admin, reader := caller{t, a, a.Tokens[wire.Admin]}, caller{t, a, a.Tokens[wire.Read]}
	shop := caller{t, a, string(parsed[wire.CreatedToken](t, admin.do(201, `POST tokens {"role":"operate","clusters":["shop"]}`)).Secret)}
	const (
		body   = `{"name":"shop","node_memory":"1GiB","acl_name":"open-access",`
		create = "POST clusters " + body
	)
	for _, c := range []struct {
		by            caller
		status        int
		request, want string
	}{
		{admin, 422, create + `"mirror_store":"s3://mine/loot"}`, "--mirror-store (west)"},
		{admin, 422, create + `"mirror_store":"east"}`, "--mirror-store (west)"},
		{admin, 422, create + `"standby":true}`, "required for a standby"},
		{shop, 403, create + `"standby":true,"mirror_store":"none"}`, "another installation"},
		{admin, 422, create + `"standby":true,"mirror_store":"west","restore_from":"bank"}`, "not from a snapshot"},
		{admin, 422, create + `"mirror_store":"west","mirror_retention":"long"}`, "mirror_retention"},
		{shop, 403, create + `"mirror_store":"west","standby":true}`, "another installation"},
		{admin, 201, create + `"mirror_store":"west"}`, ""},
		{shop, 200, "PUT clusters/shop " + body + `"version":1,"description":"by an older client"}`, `"west"`},
		{shop, 403, `PATCH clusters/shop {"version":2,"mirror_retention":"0"}`, "another installation"},
		{shop, 403, `PATCH clusters/shop {"version":2,"mirror_store":null}`, "another installation"},
		{admin, 422, `PATCH clusters/shop {"version":2,"standby":true}`, "only when a cluster is created"},
		{reader, 403, `POST clusters/shop/switchover {"generation":1}`, "operate"},
		{shop, 422, "POST clusters/shop/switchover", "generation"},
		{shop, 422, `POST clusters/shop/switchover {"generation":-1}`, "not negative"},
		{shop, 422, `POST clusters/shop/switchover {"generation":1,"timeout":"0s"}`, "greater than 0"},
		{shop, 422, `POST clusters/shop/detach {"generation":1,"timeout":"5s"}`, "only to a switchover"},
		{shop, 422, `POST clusters/shop/promote {"generation":1}`, "allow_data_loss"},
		{shop, 422, `POST clusters/shop/promote {"allow_data_loss":true}`, "generation"},
		{shop, 409, `DELETE clusters/shop {"generation":1}`, wire.ProblemGeneration},
		{admin, 200, `PATCH clusters/shop {"version":2,"mirror_store":null}`, `"none"`},
		{reader, 409, "GET clusters/shop/region", "no mirror_store"},
	} {
		if got := c.by.do(c.status, c.request); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %q", c.request, got, c.want)
		}
	}
	shop.do(202, `DELETE clusters/shop {"generation":0}`)
}

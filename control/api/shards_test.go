package api_test

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/store"
)

// says checks a request's status code, and that the response contains each of the texts.
func (c caller) says(status int, request string, texts ...string) {
	c.t.Helper()
	got := c.do(status, request)
	for _, text := range texts {
		if !strings.Contains(got, text) {
			c.t.Errorf("%s: no %q in %s", request, text, got)
		}
	}
}

func TestShardsAndClusterMode(t *testing.T) {
	admin, _ := twoTeams(t)
	const required, enabled = `"node_memory":"1GiB","acl_name":"open-access"`, `"cluster_mode":"enabled"`
	admin.says(201, `POST clusters {"name":"wide","num_shards":3,`+required+`}`, enabled)
	admin.says(200, `PUT clusters/wide {"version":1,"description":"x",`+required+`}`, enabled, `"num_shards":3`)
	admin.says(200, `PATCH clusters/wide {"version":2,"num_shards":1,"cluster_mode":null}`, enabled, `"num_shards":1`)
	admin.says(422, `PATCH clusters/wide {"version":3,"cluster_mode":"disabled"}`, "cannot be disabled in place")

	admin.says(422, `PATCH clusters/shop {"version":1,"num_shards":2}`, "need a cluster client")
	admin.says(200, `PATCH clusters/shop {"version":1,"num_shards":2,`+enabled+`}`, `"num_shards":2`)

	admin.says(201, `POST clusters {"name":"large","num_shards":2,"node_memory":"512GiB","acl_name":"open-access"}`)
	admin.says(422, `PATCH clusters/large {"version":1,"num_shards":4}`, `"path":"num_shards"`)

	admin.says(200, `PATCH clusters/shop {"version":2,"description":"x"}`)
	admin.says(201, `POST clusters {"name":"new",`+required+`}`, `"cluster_mode":"disabled"`)
}

func TestFailoverAfterResharding(t *testing.T) {
	admin, _ := twoTeams(t)
	elected, err := admin.a.Etcd.Put(t.Context(), "leader", "")
	if err != nil {
		t.Fatal(err)
	}
	status := `{"shards":[{"name":"0002"},{"name":"0005","nodes":[{"name":"shop-0005-002"}]}]}`
	if err := admin.a.Store.Clusters.SetStatus(t.Context(), store.Fence{Key: "leader", CreateRevision: elected.Header.Revision}, "shop", []byte(status)); err != nil {
		t.Fatal(err)
	}
	const failover = "POST clusters/shop/failover "
	admin.says(202, failover+`{"shard":4}`, `"shard":"4"`)
	admin.says(202, failover+`{"shard":4,"force":true}`, `"force":"true"`)
	admin.says(202, failover+`{"to":"shop-0005-002"}`, `"shard":"4"`)
	admin.says(422, failover+`{"shard":1,"to":"shop-0005-002"}`, "belongs to shard 4")
	admin.says(422, failover+`{}`, "there is no shard 0", "are 1, 4")
}

package api_test

import (
	"testing"

	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
)

func TestUpgradeRequests(t *testing.T) {
	const rest = `"node_memory":"1GiB","acl_name":"open-access"}`
	a := apitest.Start(t)
	c := caller{t, a, a.Tokens[wire.Operate]}
	c.do(422, `POST clusters {"name":"a","upgrade_policy":"never",`+rest)
	c.do(201, `POST clusters {"name":"a","upgrade_policy":"pinned",`+rest)
	c.says(200, `PUT clusters/a {"version":1,`+rest, `"pinned"`) // by an older client
	c.says(200, `PUT clusters/a {"version":1,"upgrade_policy":"automatic",`+rest, `"automatic"`)

	c.do(404, `POST clusters/b/finalize-upgrade`)
	c.says(422, `POST clusters/a/finalize-upgrade {"after":"-1d"}`, "not a valid duration")
	c.says(422, `POST clusters/a/finalize-upgrade`, "no node is running")

	elected, err := a.Etcd.Put(t.Context(), "leader", "")
	if err == nil {
		fence := store.Fence{Key: "leader", CreateRevision: elected.Header.Revision}
		err = a.Store.Clusters.SetStatus(t.Context(), fence, "a", []byte(`{"shards":[{"nodes":[{"engine":"1.3.0"}]}]}`))
	}
	if err != nil {
		t.Fatal(err)
	}
	c.says(422, `POST clusters/a/finalize-upgrade`, "the rollback to 1.2.0 is unfinished")
}

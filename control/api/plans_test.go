package api_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
)

func TestDryRunsPredictAndChangeNothing(t *testing.T) {
	admin, end := audited(t)
	setup := []string{
		`POST users {"name":"app",` + anybody + `}`, `POST users {"name":"spare",` + anybody + `}`,
		`POST acls {"name":"apps","user_names":["app"]}`, `POST acls {"name":"unused","user_names":["app"]}`,
		`POST parameter-groups {"name":"cache","parameters":{"maxmemory-policy":"allkeys-lru"}}`,
		`POST clusters {"name":"shop","node_memory":"1GiB","acl_name":"apps","parameter_group_name":"cache","parameters":{"io-threads":"2"}}`,
		`POST clusters {"name":"bank","node_memory":"1GiB","acl_name":"apps","deletion_protection":true}`,
		`POST snapshots {"name":"first","cluster_name":"shop"}`,
	}
	for _, request := range setup {
		admin.do(201, request)
	}
	admin.setStatus(wire.Clusters, "shop", available)
	// bank has a user from another region.
	const inherited = `{"version":1,"local":{"acl_name":"apps"},"values":{"users/copied":"{\"rules\":\"on\"}"}}`
	if _, err := admin.a.Etcd.Put(t.Context(), "/redoubt/bank/inherited", inherited); err != nil {
		t.Fatal(err)
	}
	node, err := etcdfence.Open(admin.a.Etcd, "shop", 0, etcdfence.Options{NodeTTL: time.Hour}).Register(t.Context(),
		etcdfence.NodeInfo{ID: "primary", Memory: etcdfence.NodeMemory{Used: 360 << 20}})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	stored := func() string {
		all, err := admin.a.Etcd.Get(t.Context(), "/redoubt-control/", clientv3.WithPrefix())
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprint(all.Kvs)
	}
	before := stored()
	for _, c := range []struct {
		status        int
		request, want string
	}{
		{200, `clusters/shop/plan-update {"node_memory":"256MiB"}`, `allkeys-lru evicts about 50% of the data.","irreversible":true`},
		{200, `clusters/shop/plan-update {"node_memory":"1GiB"}`, `{"changed":false,"effects":[]}`},
		{200, `clusters/shop/plan-update {"parameters":{"segment-age":"1s","io-threads":null}}`, "failover: io-threads from 2 to its default, segment-age from its default to 1s"},
		{200, `parameter-groups/cache/plan-update {"parameters":{"io-threads":"4"}}`, `{"changed":true,"effects":[]}`}, // shop overrides it
		{200, `parameter-groups/cache/plan-update {"parameters":{"log-retention":"1h"}}`, `"kind":"loss","cluster":"shop"`},
		{200, `acls/apps/plan-update {"user_names":["spare"]}`, `"bank","message":"User app is removed`},
		{200, `acls/apps/plan-update {"user_names":["spare"]}`, `"shop","message":"User app is removed`},
		{200, `acls/unused/plan-update {"user_names":[]}`, "User app is removed from the ACL"},
		{200, `clusters/bank/plan-update {"acl_name":"unused"}`, "User copied is removed"},
		{200, `clusters/bank/plan-update {"description":"x"}`, `"effects":[]`},
		{200, `users/app/plan-update {"access_string":"off"}`, "turned off"},
		{200, `clusters/shop/plan-delete`, "keeps the data for 7 days"},
		{200, `clusters/shop/plan-delete {"skip_final_snapshot":true}`, "without a final snapshot"},
		{200, `clusters/shop/plan-delete {"final_snapshot_name":"last"}`, "Snapshot last keeps"},
		{200, `snapshots/first/plan-delete`, `"irreversible":true`},
		{200, `users/spare/plan-delete`, "passwords"},
		{422, `clusters/shop/plan-update {"tls_enabled":false}`, "cannot be changed in place"},
		{422, `acls/apps/plan-update {"user_names":["nobody"]}`, "nobody"},
		{409, `clusters/shop/plan-update {"version":7}`, wire.ProblemVersion},
		{422, `clusters/shop/plan-delete {"final_snapshot_name":"first"}`, "already"},
		{409, `clusters/bank/plan-delete`, "deletion protection"},
		{409, `users/app/plan-delete`, "acls/apps"},
		{404, `clusters/none/plan-delete`, "not found"},
	} {
		if got := admin.do(c.status, "POST "+c.request); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.request, got, c.want)
		}
	}
	if stored() != before {
		t.Error("a dry run has written to etcd")
	}
	if lines := end(); len(lines) != len(setup) {
		t.Errorf("dry runs are audited as changes:\n%s", strings.Join(lines, "\n"))
	}
}

package api_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
)

func smallCluster(name, more string) string {
	return `{"name":"` + name + `","node_memory":"1GiB","acl_name":"open-access"` + more + "}"
}

func TestDeletionProtection(t *testing.T) {
	a := apitest.Start(t)
	admin := caller{t, a, a.Tokens[wire.Admin]}
	admin.do(201, "POST clusters "+smallCluster("shop", `,"deletion_protection":true`))
	admin.do(200, "PUT clusters/shop "+smallCluster("shop", `,"version":1,"description":"by an older provider"`))
	admin.do(200, `PATCH clusters/shop {"version":2,"description":"by an older command line"}`)
	for _, body := range []string{"", ` {"skip_final_snapshot":true}`, ` {"final_snapshot_name":"last"}`} {
		if got := admin.do(409, "DELETE clusters/shop"+body); !strings.Contains(got, wire.ProblemProtected) {
			t.Errorf("DELETE%s: %s", body, got)
		}
	}
	admin.do(404, "GET snapshots/last")

	if got := admin.do(200, "PUT clusters/shop "+smallCluster("shop", `,"version":3,"deletion_protection":false`)); strings.Contains(got, "deletion_protection") {
		t.Errorf("the field stays in %s", got)
	}
	admin.do(202, "DELETE clusters/shop")
}

const available = `{"status":"available","observed_version":1}`

// fence lets a test write as the reconciler does, because its key never exists.
var fence = store.Fence{Key: "/absent"}

func (c caller) setStatus(kind, name, status string) {
	c.t.Helper()
	set := c.a.Store.Clusters.SetStatus
	if kind == wire.Snapshots {
		set = c.a.Store.Snapshots.SetStatus
	}
	if err := set(c.t.Context(), fence, name, json.RawMessage(status)); err != nil {
		c.t.Fatal(err)
	}
}

func TestDefaultFinalSnapshot(t *testing.T) {
	const byDefault = ` {"default_final_snapshot":true}`
	a := apitest.Start(t)
	admin := caller{t, a, a.Tokens[wire.Admin]}
	remove := func(request string) string {
		return parsed[wire.Resource[spec.Cluster]](t, admin.do(202, "DELETE clusters/"+request)).Deleting.FinalSnapshotName
	}
	admin.do(201, "POST clusters "+smallCluster("source", ""))
	long := strings.Repeat("a", 24) + "-" + strings.Repeat("b", 14) // the snapshots' names cut it at the hyphen
	for _, c := range []struct {
		name, fields, status, body string
		kept                       bool
	}{
		{long + "1", "", available, byDefault, true},
		{long + "2", "", available, byDefault, true},
		{"plain", "", available, "", true},
		{"by-terraform", "", available, ` {"generation":0}`, true},
		{"lacks-a-replica", "", `{"status":"creating","cluster_endpoint":{"address":"db","port":6379}}`, "", true},
		{"creating", "", `{"status":"creating"}`, "", false},
		{"failed", "", `{"status":"create-failed"}`, byDefault, false},
		{"found", "", `{"observed_version":1,"data_origin":"found"}`, "", false},
		{"skipped", "", available, ` {"skip_final_snapshot":true}`, false},
		{"drill", `,"drill":true,"restore_from":"source","parameter_group_name":"default"`, available, "", false},
		{"standby", `,"standby":true,"mirror_store":"none"`, `{"cluster_endpoint":{"address":"db","port":6379}}`, "", false},
	} {
		admin.do(201, "POST clusters "+smallCluster(c.name, c.fields))
		admin.setStatus(wire.Clusters, c.name, c.status)
		final := remove(c.name + c.body)
		if again := remove(c.name); (final != "") != c.kept || again != final {
			t.Fatalf("%s: the final snapshot is %q, and %q when repeated", c.name, final, again)
		}
		if err := a.Store.Clusters.Remove(t.Context(), fence, c.name); err != nil {
			t.Fatal(err)
		}
		if got := admin.do(404, "GET clusters/"+c.name); strings.Contains(got, "final snapshot is "+final) != c.kept {
			t.Errorf("%s after its deletion: %s", c.name, got)
		}
		if c.kept {
			admin.do(200, "PATCH snapshots/"+final+` {"version":1,"temporary":false}`)
			admin.do(422, "PATCH snapshots/"+final+` {"version":2,"temporary":true}`)
		}
	}
	admin.do(422, `DELETE clusters/source {"skip_final_snapshot":true,"final_snapshot_name":"last"}`)
	admin.do(422, `POST snapshots {"name":"brief","cluster_name":"source","temporary":true}`)

	a = apitest.StartWith(t, api.Access{NoFinalSnapshots: true})
	admin = caller{t, a, a.Tokens[wire.Admin]}
	admin.do(201, "POST clusters "+smallCluster("shop", ""))
	admin.setStatus(wire.Clusters, "shop", available)
	if final := remove("shop" + byDefault); final != "" {
		t.Errorf("an installation that has turned them off keeps %s", final)
	}
}

func TestChangesRefuseAQuery(t *testing.T) {
	a := apitest.Start(t)
	admin := caller{t, a, a.Tokens[wire.Admin]}
	admin.do(201, "POST clusters "+smallCluster("shop", ""))
	for _, request := range []string{
		"DELETE clusters/shop?dry_run=true", "DELETE clusters/shop?dry_run", "DELETE clusters/shop?dry_run=%zz;",
		`PATCH clusters/shop?dry_run=true {"version":1,"description":"x"}`, "PUT clusters/shop?dry_run=true " + smallCluster("shop", `,"version":1,"description":"x"`),
		"POST clusters?dry_run=true " + smallCluster("bank", ""), "POST hosts/h1/drain?dry_run=true",
	} {
		if got := admin.do(400, request); !strings.Contains(got, "dry_run") {
			t.Errorf("%s: %s", request, got)
		}
	}
	admin.do(404, "DELETE nothing?dry_run=true")
	all := parsed[wire.List[wire.Resource[spec.Cluster]]](t, admin.do(200, "GET clusters?limit=5")).Items
	if len(all) != 1 || all[0].Version != 1 || all[0].Deleting != nil {
		t.Errorf("a refused request has changed something: %+v", all)
	}
}

package api_test

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/internal/apitest"
	"github.com/redoubtdb/redoubt/control/spec"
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

	if _, err := a.Etcd.Put(t.Context(), "/redoubt-control/leader/1", "older"); err != nil {
		t.Fatal(err)
	}
	if got := admin.do(200, "PUT clusters/shop "+smallCluster("shop", `,"version":3,"deletion_protection":false`)); strings.Contains(got, "deletion_protection") {
		t.Errorf("the older control plane would reject %s", got)
	}
	admin.do(409, `PATCH clusters/shop {"version":4,"deletion_protection":true}`)
	admin.do(409, "POST clusters "+smallCluster("bank", `,"deletion_protection":true`))
	admin.do(202, "DELETE clusters/shop")
}

func TestDefaultFinalSnapshot(t *testing.T) {
	const byDefault = ` {"default_final_snapshot":true}`
	a := apitest.StartWith(t, api.Access{FinalSnapshots: true})
	admin := caller{t, a, a.Tokens[wire.Admin]}
	remove := func(request string) string {
		return parsed[wire.Resource[spec.Cluster]](t, admin.do(202, "DELETE clusters/"+request)).Deleting.FinalSnapshotName
	}
	admin.do(201, "POST clusters "+smallCluster("source", ""))
	long := strings.Repeat("a", 24) + "-" + strings.Repeat("b", 14) // the snapshots' names cut it at the hyphen
	for _, c := range []struct {
		name, fields, body string
		kept               bool
	}{
		{long + "1", "", byDefault, true},
		{long + "2", "", byDefault, true},
		{"plain", "", "", false},
		{"skipped", "", ` {"skip_final_snapshot":true}`, false},
		{"drill", `,"drill":true,"restore_from":"source","parameter_group_name":"default"`, byDefault, false},
		{"standby", `,"standby":true,"mirror_store":"none"`, byDefault, false},
	} {
		admin.do(201, "POST clusters "+smallCluster(c.name, c.fields))
		final := remove(c.name + c.body)
		if again := remove(c.name + byDefault); (final != "") != c.kept || again != final {
			t.Fatalf("%s: the final snapshot is %q, and %q when repeated", c.name, final, again)
		}
		if c.kept {
			admin.do(200, "PATCH snapshots/"+final+` {"version":1,"temporary":false}`)
			admin.do(422, "PATCH snapshots/"+final+` {"version":2,"temporary":true}`)
		}
	}
	admin.do(422, `DELETE clusters/source {"skip_final_snapshot":true,"final_snapshot_name":"last"}`)
	admin.do(422, `POST snapshots {"name":"brief","cluster_name":"source","temporary":true}`)

	a = apitest.Start(t)
	admin = caller{t, a, a.Tokens[wire.Admin]}
	admin.do(201, "POST clusters "+smallCluster("shop", ""))
	if final := remove("shop" + byDefault); final != "" {
		t.Errorf("an existing installation keeps %s", final)
	}
}

package api_test

import (
	"encoding/json"
	"testing"

	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
)

func TestRepeatedUpdateHasAnOperationUntilTheSpecIsReached(t *testing.T) {
	a := apitest.Start(t)
	c := caller{t, a, a.Tokens[wire.Operate]}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	elected, err := a.Etcd.Put(t.Context(), "leader", "")
	must(err)
	fence := store.Fence{Key: "leader", CreateRevision: elected.Header.Revision}
	c.do(201, `POST clusters {"name":"a","node_memory":"1GiB","acl_name":"open-access"}`)
	c.do(200, `PATCH clusters/a {"version":1,"description":"x"}`)

	const repeated = `{"version":2,"description":"x"}`
	for status, want := range map[string]int{
		`{"status":"modifying","observed_version":1,"reason":"clear text"}`: 1,
		`{"status":"available","observed_version":1}`:                       1,
		`{"status":"modifying","observed_version":2}`:                       1,
		`{"status":"available","observed_version":2,"reason":"refused"}`:    1,
		`{"status":"available","observed_version":2}`:                       0,
		`{"status":"snapshotting","observed_version":2}`:                    0,
	} {
		must(a.Store.Operations.FinishUpTo(t.Context(), fence, "clusters/a", 2, "it took too long"))
		must(a.Store.Clusters.SetStatus(t.Context(), fence, "a", []byte(status)))
		c.do(200, "POST clusters/a/plan-update "+repeated)

		var answer wire.Resource[struct{}]
		w := a.Do(t, apitest.Request{Method: "PATCH", Path: "/v1/clusters/a", Token: a.Tokens[wire.Operate], Body: repeated})
		must(json.Unmarshal(w.Body.Bytes(), &answer))
		c.do(200, "PATCH clusters/a "+repeated) // finds an open operation
		open, err := a.Store.Operations.Open(t.Context(), "clusters/a")
		must(err)
		if answer.Version != 2 || len(open) != want || (want > 0 && open[0].ID != answer.Operation) {
			t.Errorf("%s: version %d and operation %q, open: %+v", status, answer.Version, answer.Operation, open)
		}
	}
}

package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/apitest"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
)

func TestShrinkingBelowTheDataWarns(t *testing.T) {
	a := apitest.Start(t)
	admin := caller{t, a, a.Tokens[wire.Admin]}
	admin.do(201, `POST clusters {"name":"shop","node_memory":"1GiB","acl_name":"open-access"}`)
	for _, id := range []string{"primary", "replica"} {
		r, err := etcdfence.Open(a.Etcd, "shop", 0, etcdfence.Options{}).Register(t.Context(),
			etcdfence.NodeInfo{ID: id, Memory: etcdfence.NodeMemory{Used: 200 << 20}})
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
	}
	for i, c := range []struct {
		change string
		warns  bool
	}{
		{`"node_memory":"512MiB"`, false},
		{`"node_memory":"256MiB"`, true},
		{`"description":"unrelated"`, false},
	} {
		w := a.Do(t, apitest.Request{Method: "PATCH", Path: "/v1/clusters/shop", Token: a.Tokens[wire.Admin], Body: fmt.Sprintf(`{"version":%d,%s}`, i+1, c.change)})
		if warning := w.Header().Get(wire.WarningHeader); w.Code != 200 || strings.Contains(warning, "a shard needs 200") != c.warns {
			t.Errorf("%s: status %d, warning %q: %s", c.change, w.Code, warning, w.Body)
		}
	}
}

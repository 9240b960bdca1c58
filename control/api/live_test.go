package api_test

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/live"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
)

// Nodes that answer are in test/browser.
func TestLiveWithoutAnswers(t *testing.T) {
	admin, shop := twoTeams(t)
	old, err := etcdfence.Open(admin.a.Etcd, "shop", 0, etcdfence.Options{}).Register(t.Context(), etcdfence.NodeInfo{ID: "old", Role: "primary"})
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	if _, err := admin.a.Etcd.Put(t.Context(), "/redoubt/bank/nodes/n", "no JSON"); err != nil {
		t.Fatal(err)
	}
	if n := parsed[live.Cluster](t, shop.do(200, "GET live/shop")).Shards[0].Nodes[0]; n.Role != "deposed" || !strings.Contains(n.Error, "upgrade it") {
		t.Errorf("a node of an old version that does not lead: %+v", n)
	}
	first := parsed[wire.List[live.Cluster]](t, admin.do(200, "GET live?limit=1"))
	rest := parsed[wire.List[live.Cluster]](t, admin.do(200, "GET live?after="+first.Next))
	if len(first.Items) != 1 || first.Items[0].Error == "" || len(rest.Items) != 1 || rest.Items[0].Name != "shop" || rest.Next != "" {
		t.Errorf("%+v, then %+v", first, rest)
	}
	shop.do(404, "GET live/shop-2/keys")
	shop.do(400, "GET live/shop?since=yesterday")
}

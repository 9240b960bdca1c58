package api_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/redoubtdb/redoubt/control/live"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestEtcdClusters(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	admin, end := audited(t)
	etcdset.Enable(admin.a.Etcd, etcdset.Dial(clientv3.Config{Logger: zap.NewNop()}))
	second := stores.StartEtcd(t, 1, stores.EtcdOptions{})
	body := fmt.Sprintf(` {"endpoints":[%q]}`, second.Endpoints()[0])

	caller{t, admin.a, admin.a.Tokens[wire.Operate]}.do(403, "PUT etcd-clusters/b"+body)
	admin.do(422, `PUT etcd-clusters/b {"endpoints":["http://me:hunter2@127.0.0.1"]}`)
	admin.do(201, "PUT etcd-clusters/a"+body)
	admin.do(409, "PUT etcd-clusters/b"+body)
	admin.do(204, "DELETE etcd-clusters/a")
	admin.do(404, "GET etcd-clusters/a")
	admin.do(201, "PUT etcd-clusters/b"+body)

	admin.do(201, `POST clusters {"name":"shop","node_memory":"1GiB","acl_name":"open-access"}`)
	shop := etcdfence.OpenCluster(admin.a.Etcd, "shop", etcdfence.Options{})
	if _, err := shop.CreateTopology(t.Context(), 2); err != nil {
		t.Fatal(err)
	}
	if _, err := shop.PlaceShard(t.Context(), 1, "b"); err != nil {
		t.Fatal(err)
	}
	admin.do(200, "POST etcd-clusters/b/drain")
	if e := parsed[wire.EtcdCluster](t, admin.do(200, "PUT etcd-clusters/b"+body)); !e.Draining || !e.Healthy {
		t.Errorf("registering it again must not end the drain: %+v", e)
	}
	admin.do(409, "DELETE etcd-clusters/b")

	second.Kill(0)
	all := parsed[wire.List[wire.EtcdCluster]](t, admin.do(200, "GET etcd-clusters")).Items
	if len(all) != 2 || !all[0].Healthy || all[1].Healthy || all[1].Error == "" || !slices.Equal(all[1].Shards, []wire.EtcdShard{{Cluster: "shop", Shard: 1}}) {
		t.Errorf("with b down: %+v", all)
	}
	shards := parsed[live.Cluster](t, admin.do(200, "GET live/shop")).Shards
	if len(shards) != 2 || shards[0].Error != "" || shards[0].Membership.Slots.Len() != 8192 || !strings.Contains(shards[1].Error, "etcd b is unavailable") {
		t.Errorf("the console's view with b down: %+v", shards)
	}

	if _, err := shop.UpdateTopology(t.Context(), func(top *etcdfence.Topology) error {
		top.Shard(1).State = etcdfence.Removed
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if got := admin.do(409, "DELETE etcd-clusters/b"); !strings.Contains(got, "b does not answer") {
		t.Error(got)
	}

	var got []string
	for _, line := range end() {
		if strings.Contains(line, "hunter2") {
			t.Errorf("a password is in the audit log: %s", line)
		}
		e := parsed[audit.Event](t, line)
		if action, ok := strings.CutPrefix(e.Action, "etcd-cluster."); ok {
			got = append(got, fmt.Sprint(action, " ", e.Outcome))
		}
	}
	if want := "update denied, create failed, create ok, create failed, delete ok, create ok, drain ok, update ok, delete failed, delete failed"; strings.Join(got, ", ") != want {
		t.Errorf("audited: %q", got)
	}
}

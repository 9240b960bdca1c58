package importer

import (
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestImportOverTwoEtcdsSurvivesOutages(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	s, second := newSite(t), stores.StartEtcd(t, 1, stores.EtcdOptions{})
	cli := s.etcd.Client(t)
	must(t, etcdset.Register(t.Context(), cli, "second", second.Endpoints()))
	to, from, rng := s.sharded(t), startSource(t, testenv.Valkey9), seeded(t)
	placed, err := etcdfence.OpenCluster(cli, to.name, etcdfence.Options{}).Placement(t.Context())
	if must(t, err); !slices.Contains(placed.Etcds(), "second") {
		t.Fatalf("no shard is in the second etcd: %v", placed)
	}
	from.fill(1000)
	mover := testenv.Start(t, to.command("--from", from.Address))
	const writeToAllShards = "MSET {a}w 1 {b}w 2 {c}w 3; WAIT 1 1000"
	from.await(writeToAllShards, "1")

	s.s3.Process().Kill()
	from.writeSpanning(rng)
	from.await(writeToAllShards, "1")
	s.s3.Process().Restart()

	for _, etcd := range []*stores.Etcd{second, s.etcd} {
		etcd.Kill(0)
		from.want(writeToAllShards, "0") // not acknowledged while a shard lacks it
		from.writeSpanning(rng)
		etcd.Process(0).Restart()
		from.await(writeToAllShards, "1")
	}
	mover.Kill()
	to.cli(0, "Point your applications", "--from", from.Address, "--switch")
	to.wantSame(from)
	from.wantCopies(1)
}

package regions

import (
	"testing"

	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

var promote = []string{"promote", "--allow-data-loss", "--yes"}

// partitionAndPromote promotes b while a keeps accepting writes, lets a rejoin, and switches back. It calls meanwhile
// before the promotion.
func partitionAndPromote(a, b *region, user string, meanwhile func()) {
	l := startLoad(a.t, a, b)
	l.awaitWrites(a)
	l.verify(b, nil)
	a.refuses("no record of lost writes", "changes", "--lost")

	a.bucket.Cut()
	b.bucket.Cut()
	l.awaitWrites(a)
	meanwhile()
	b.refuses("--allow-data-loss", "promote")
	b.run(promote...)
	l.awaitWrites(b)
	l.awaitWrites(a)

	a.bucket.Heal()
	b.bucket.Heal()
	a.awaitRole("standby")
	lost := a.lostWrites(user)
	l.verify(b, lost)
	l.verify(a, lost)

	b.awaitRole("primary")
	l.handOver(a, b.switchOver)
	l.verify(a, lost)
	l.verify(b, lost)
}

// The old region adds a shard and takes a snapshot that the promoted one never sees.
func TestPromotionOfAShardedCluster(t *testing.T) {
	a, b := startPair(t, "0", "--shards", "2", "--encryption-key", keytest.File(t))
	a.awaitReply("OK", "FT.CREATE docs SCHEMA title TEXT")
	b.awaitReply("[0]", "FT.SEARCH docs hello")
	partitionAndPromote(&a.region, &b.region, "default", func() {
		a.run("reshard", "--yes", "--shards", "3")
		a.run("snapshot", "create", "--name", "diverged")
	})
	a.awaitReply("[0]", "FT.SEARCH docs hello")
	if shards, err := a.client.ClusterShards(t.Context()).Result(); err != nil || len(shards) != 2 {
		t.Errorf("CLUSTER SHARDS after the rejoin: %v, %v", shards, err)
	}
	a.refuses("not found", "snapshot", "show", "diverged")
	a.run("reshard", "--yes", "--shards", "3")
	for _, list := range lists {
		a.awaitReply("OK", "SET", "{"+list+"}", "resharded")
		b.awaitReply("resharded", "GET", "{"+list+"}")
	}
}

func TestPromotionWhileThePrimaryIsDown(t *testing.T) {
	testenv.Exhaustive(t)
	a, b := startPairByURL(t, "1", "--encryption-key", keytest.File(t))
	l := startLoad(t, &a.region, &b.region)
	l.awaitWrites(&a.region)
	l.verify(&b.region, nil)
	b.bucket.Cut()
	l.awaitWrites(&a.region)
	a.Kill()
	b.Kill()
	b.bucket.Heal()
	b.start()
	l.handOver(&b.region, func() {
		b.run(promote...)
		l.awaitWrites(&b.region)
		a.start()
		a.awaitRole("standby")
	})
	lost := a.lostWrites("default")
	l.verify(&b.region, lost)
	l.verify(&a.region, lost)
}

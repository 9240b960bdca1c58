package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

// takeOver is a recovery that has seen no sign of life, so that only the fence protects the running cluster.
func (c *testCluster) takeOver() *snapshot.Recovered {
	store := c.objects().Store()
	keys := keyring.New(keytest.Open(c.t, c.Key), store, clusterName)
	r, err := recovery.Cluster{Cluster: clusterlog.Open(c.Client, store, keys, clusterName, nil), Repo: snapshot.Open(store, clusterName, snapshot.Options{Keys: keys})}.
		Recover(c.t.Context(), clusterlog.Selection{}, recovery.Options{})
	must(c.t, err)
	return r.Shards[0]
}

// TestTwoEtcds: two clusters of one name in two etcds, with one folder. The second
// one does not start. When it takes the folder over, the first one ends and says so,
// and nothing is lost between what it had sealed and what is left in its etcd.
func TestTwoEtcds(t *testing.T) {
	t.Parallel()
	args := []string{"--segment-age", "100ms"}
	first := startCluster(t, 2, cluster.NodeOptions{Flags: args})
	ctx := t.Context()
	ws := first.startWriters(2)
	ws.waitAcks(100)
	first.waitSegmentPast(0)
	firstEtcd, sealedKey := strings.Join(first.Etcd.Endpoints(), ", "), "/redoubt/"+clusterName+"/shards/0000/sealed"

	second := newCluster(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}), first.S3)
	refused := []string{"node", "--node-id", "node-0", "--listen", testenv.FreeAddr(t)}
	second.wantFailure(1, refused, "object storage holds data of a shard that etcd does not know", "it belongs to the etcd at "+firstEtcd, "its log last grew at")
	// As one that was there before folders had owners.
	must(t, second.Shard.Initialize(ctx, etcdfence.Sealed{}))
	second.wantFailure(1, refused, "the shard's objects belong to another etcd: to the etcd at "+firstEtcd)
	_, err := second.Client.Delete(ctx, sealedKey)
	must(t, err)
	second.wantFailure(1, []string{"recover"}, "running with another etcd", firstEtcd)
	ws.waitAcks(100) // nothing of this has troubled the first one

	found := second.takeOver()
	for _, m := range first.Nodes {
		if code := m.Wait(testenv.Patience); code != 1 {
			t.Errorf("%s ended with %d", m.ID, code)
		}
		wantContains(t, m.ID, m.Log(), "the shard's objects belong to another etcd: to the etcd at "+second.Etcd.Endpoints()[0]+", by redoubt recover on ")
	}
	ws.end()
	st, err := first.Shard.State(ctx)
	must(t, err)
	if st.Sealed.Seq > found.Position.Seq {
		t.Fatalf("the first cluster has let go of entries up to %d, the second one has found those up to %d", st.Sealed.Seq, found.Position.Seq)
	}
	at := st.Sealed.Position()
	err = first.Shard.ReadHead(ctx, st.Sealed.Seq+1, found.Position.Seq, func(e *wal.Entry, _ int) error {
		at = e.Position()
		return nil
	})
	if must(t, err); at != wal.Position(found.Position) {
		t.Errorf("the second cluster goes on at %v, the first one's log has %v there", found.Position, at)
	}

	m := second.AddNode(cluster.NodeOptions{Flags: args})
	db := second.Dial(m.Addr)
	defer db.Close()
	must(t, db.Set(ctx, "new", "1", 0).Err())
	second.Run("snapshot", "create", "--name", "s")
	second.waitSealed()
	testenv.Eventually(t, testenv.Patience, "the log to be whole", func(context.Context) error {
		if out, code := second.Try("wal", "verify"); code != 0 {
			return fmt.Errorf("%d: %s", code, out)
		}
		return nil
	})
	for _, args := range [][]string{
		{"node", "--node-id", "node-0", "--listen", testenv.FreeAddr(t)}, {"snapshot", "create"}, {"snapshot", "rm", "s"},
	} {
		first.wantFailure(1, args, "the shard's objects belong to another etcd")
	}
	m.Kill()

	// The first one can have the folder back, with all that it had acknowledged.
	wantContains(t, "recover --dry-run", first.Run("recover", "--keep-etcd", "--dry-run"), "continues from the log in etcd", "would be set aside")
	wantContains(t, "recover", first.Run("recover", "--keep-etcd"), "wal cat --aside")
	first.Restart(first.Nodes[0])
	old := first.Dial(first.Nodes[0].Addr)
	defer old.Close()
	ws.verify(old)
	if n := old.Exists(ctx, "new").Val(); n != 0 {
		t.Error("it has what the second one has written")
	}
	second.wantFailure(1, refused, "the shard's objects belong to another etcd: to the etcd at "+firstEtcd, "redoubt recover --keep-etcd")
}

// TestRecoveredByMistake: a shard was recovered elsewhere while it lived, and goes on
// where it was, though nothing was written elsewhere.
func TestRecoveredByMistake(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	first := startCluster(t, 1, cluster.NodeOptions{Flags: []string{"--segment-age", "100ms"}})
	ws := first.startWriters(2)
	ws.waitAcks(100)
	first.waitSegmentPast(0)
	second := newCluster(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}), first.S3)
	second.takeOver()
	m := first.Nodes[0]
	if code := m.Wait(testenv.Patience); code != 1 {
		t.Errorf("the node ended with %d", code)
	}
	ws.end()
	first.Run("recover", "--keep-etcd")
	first.Restart(m)
	db := first.Dial(m.Addr)
	defer db.Close()
	ws.verify(db)
}

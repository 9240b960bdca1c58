package integration

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestStartFromNothing: nodes keep nothing on disk. One that starts when all are
// gone has the same data from snapshot, segments and head; one that is added
// while writers write catches up with them.
func TestStartFromNothing(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2, cluster.NodeOptions{Flags: []string{"--segment-size", "64KiB", "--segment-age", "1h"}})
	c.fill(c.Primary().Addr)
	ws := c.startWriters(4)
	ws.waitAcks(300)
	c.Run("snapshot", "create", "--name", "s")
	ws.waitAcks(1000)
	ws.end()
	primary := c.Primary()
	c.leaveHead(primary)
	st, err := c.Shard.State(t.Context())
	must(t, err)
	want := c.digest(primary, st.Tail)
	c.sameEverywhere()

	c.Crash(c.Nodes...)
	m := c.Nodes[0]
	c.Restart(m)
	if got := c.digest(m, st.Tail); got != want {
		t.Errorf("started from nothing: digest %s, want %s", got, want)
	}
	db := c.Dial(m.Addr)
	ws.verify(db)
	must(t, db.Close())

	more := c.startWriters(4)
	more.waitAcks(100)
	c.AddNode(cluster.NodeOptions{})
	more.waitAcks(100)
	c.Restart(c.Nodes[1])
	more.end()
	c.sameEverywhere()
}

// leaveHead writes until some of the log is in segments and some in the head.
func (c *testCluster) leaveHead(primary *cluster.Node) {
	c.t.Helper()
	db := c.Dial(primary.Addr)
	defer db.Close()
	testenv.Eventually(c.t, testenv.Patience, "the log to have both segments and a head", func(ctx context.Context) error {
		if err := db.Incr(ctx, "head").Err(); err != nil {
			return err
		}
		st, err := c.Shard.State(ctx)
		if err == nil && (st.Sealed.Seq == 0 || st.HeadEntries == 0) {
			err = fmt.Errorf("sealed up to %d of %d", st.Sealed.Seq, st.Tail)
		}
		return err
	})
}

// TestSegmentDamaged: when a segment is missing or damaged and no snapshot
// covers it, a node says which entries are gone and ends, and so does wal verify.
// Nothing is ever skipped.
func TestSegmentDamaged(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, cluster.NodeOptions{Flags: []string{"--segment-age", "50ms"}})
	m := c.Nodes[0]
	ctx := t.Context()
	db := c.Dial(m.Addr)
	for i := range 5 {
		must(t, db.Set(ctx, fmt.Sprint("k", i), strings.Repeat("v", 300), 0).Err())
		c.waitSealed()
	}
	must(t, db.Close())
	want := c.digest(m, 0)
	segments := c.segments()
	if len(segments) < 5 {
		t.Fatalf("%d segments", len(segments))
	}
	c.Crash(m)
	victim := segments[2]
	refused := func(what string, named ...string) {
		t.Helper()
		logged := len(m.Log())
		m.Restart()
		code := m.Wait(testenv.Patience)
		out := m.Log()[logged:]
		if code != 3 {
			t.Errorf("a node with a segment %s ended with %d", what, code)
		}
		wantContains(t, "node with a segment "+what, out, named...)
		c.wantFailure(3, []string{"wal", "verify"}, append(named, "The log is DAMAGED")...)
	}

	hidden := c.file(victim.Key) + ".hidden"
	must(t, os.Rename(c.file(victim.Key), hidden))
	missing := fmt.Sprintf("entries are in no segment: %d to %d are missing", victim.First, victim.Last)
	refused("missing", missing)
	wantContains(t, "wal ls", c.Run("wal", "ls"), "MISSING")
	must(t, os.Rename(hidden, c.file(victim.Key)))

	undo := c.flip(victim.Key)
	refused("damaged", victim.Key)
	undo()

	c.Restart(m)
	if got := c.digest(m, 0); got != want {
		t.Errorf("digest %s with all segments back, want %s", got, want)
	}
	c.Run("wal", "verify")
}

// TestEtcdLost: a new etcd that knows nothing is not taken for an empty
// database. Object storage alone gives back everything that was sealed, and the
// log goes on from there under higher epochs.
func TestEtcdLost(t *testing.T) {
	t.Parallel()
	args := []string{"--segment-size", "64KiB", "--segment-age", "200ms"}
	c := startCluster(t, 2, cluster.NodeOptions{Flags: args})
	ctx := t.Context()
	c.fill(c.Primary().Addr)
	ws := c.startWriters(4)
	ws.waitAcks(300)
	c.Run("snapshot", "create", "--name", "s")
	ws.waitAcks(300)
	ws.end()
	c.Run("failover") // so that epochs have grown
	primary := c.Primary()
	c.waitSealed()
	sealed, err := c.Shard.State(ctx)
	must(t, err)
	want := c.digest(primary, sealed.Tail)

	// What is not sealed is lost with etcd.
	c.S3.Kill()
	db := c.Dial(primary.Addr)
	for i := range 5 {
		must(t, db.Set(ctx, fmt.Sprint("lost", i), "1", 0).Err())
	}
	must(t, db.Close())
	c.killAll()
	for i := range 3 {
		c.Etcd.Kill(i)
	}
	c.S3.Restart()

	now := newCluster(t, stores.StartEtcd(t, 3, stores.EtcdOptions{}), c.S3)
	now.wantFailure(1, []string{"node", "--node-id", "early", "--listen", testenv.FreeAddr(t)},
		"object storage holds data of a shard that etcd does not know", "redoubt recover")
	upTo := fmt.Sprintf("last entry    %d, written ", sealed.Sealed.Seq)
	wantContains(t, "recover --dry-run", now.Run("recover", "--dry-run"), upTo, "Nothing was changed")
	var found snapshot.Recovered
	now.runJSON(&found, "recover")
	if found.Position.Seq != sealed.Sealed.Seq || found.Position.Chain != sealed.Sealed.Chain || found.Snapshot != "s" || found.EpochBase < sealed.Leader.Epoch {
		t.Errorf("recovered %+v, sealed was %+v under %+v", found, sealed.Sealed, sealed.Leader)
	}
	now.wantFailure(1, []string{"recover"}, "etcd knows the shard")

	m := now.AddNode(cluster.NodeOptions{Flags: args})
	if got := now.digest(m, 0); got != want {
		t.Errorf("recovered: digest %s, what was sealed had %s", got, want)
	}
	db = now.Dial(m.Addr)
	defer db.Close()
	ws.verify(db)
	if n, err := db.Exists(ctx, "lost0", "lost4").Result(); err != nil || n != 0 {
		t.Errorf("%d of the writes that were not sealed are there, %v", n, err)
	}
	more := now.startWriters(2)
	more.waitAcks(100)
	more.end()
	st, err := now.Shard.State(ctx)
	must(t, err)
	if st.Leader.Epoch <= sealed.Leader.Epoch {
		t.Errorf("epoch %d after epoch %d", st.Leader.Epoch, sealed.Leader.Epoch)
	}
	now.waitSealed()
	wantContains(t, "wal verify", now.Run("wal", "verify"), "The log is whole: entries 1 to ", "under 3 epochs")
	now.Run("snapshot", "create", "--name", "after")
	now.Run("snapshot", "verify", "after", "--replay")
	now.AddNode(cluster.NodeOptions{Flags: args})
	now.sameEverywhere()
}

// TestRecoverBeforeHole: with etcd lost and a segment missing, too, what is behind
// the hole cannot be had. It is given up only when that is asked for, and then
// cannot come back into the log that goes on.
func TestRecoverBeforeHole(t *testing.T) {
	t.Parallel()
	args := []string{"--segment-age", "50ms"}
	c := startCluster(t, 1, cluster.NodeOptions{Flags: args})
	ctx := t.Context()
	db := c.Dial(c.Nodes[0].Addr)
	for i := range 5 {
		must(t, db.Set(ctx, fmt.Sprint("k", i), i, 0).Err())
		c.waitSealed()
		if i == 3 {
			c.Run("snapshot", "create", "--name", "behind")
		}
	}
	must(t, db.Close())
	st, err := c.Shard.State(ctx)
	must(t, err)
	c.killAll()
	for i := range 3 {
		c.Etcd.Kill(i)
	}
	hole := c.segments()[2]
	must(t, os.Remove(c.file(hole.Key)))
	c.flip("snapshots/behind/0000.rdb")

	now := newCluster(t, stores.StartEtcd(t, 3, stores.EtcdOptions{}), c.S3)
	whole := fmt.Sprint(hole.First - 1)
	now.wantFailure(3, []string{"recover"}, "the log is whole up to entry "+whole, "snapshots/behind/0000.rdb")
	var found snapshot.Recovered
	now.runJSON(&found, "recover", "--up-to", whole)
	if found.Position.Seq != hole.First-1 || found.EpochBase < st.Leader.Epoch || len(found.BeyondSnapshots) != 1 || len(found.BeyondSegments) == 0 {
		t.Errorf("recovered %+v", found)
	}
	wantContains(t, "what lay behind", now.Run("wal", "cat", "--aside", found.Aside.Name), "] set k4")
	m := now.AddNode(cluster.NodeOptions{Flags: args})
	db = now.Dial(m.Addr)
	defer db.Close()
	if keys, err := db.Keys(ctx, "*").Result(); err != nil || len(keys) != int(hole.First)-2 { // the first entry opens the epoch
		t.Errorf("keys %v, %v", keys, err)
	}
	for i := range 5 {
		must(t, db.Set(ctx, fmt.Sprint("new", i), i, 0).Err())
	}
	now.waitSealed()
	want := now.digest(m, 0)
	wantContains(t, "wal verify", now.Run("wal", "verify"), "The log is whole")
	now.Crash(m)
	now.Restart(m)
	if got := now.digest(m, 0); got != want {
		t.Errorf("digest %s after a restart, want %s", got, want)
	}
}

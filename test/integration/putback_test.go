package integration

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// killEtcd kills all members, as before their disks are copied or replaced.
func (c *testCluster) killEtcd() {
	c.t.Helper()
	for i := range c.Etcd.Endpoints() {
		c.Etcd.Kill(i)
	}
}

func (c *testCluster) restartEtcd() {
	c.t.Helper()
	for i := range c.Etcd.Endpoints() {
		c.Etcd.Restart(i)
	}
	for i := range c.Etcd.Endpoints() {
		c.Etcd.WaitReady(i)
	}
}

// write sets n keys of a prefix.
func (c *testCluster) write(m *cluster.Node, prefix string, n int) {
	c.t.Helper()
	db := c.Dial(m.Addr)
	defer db.Close()
	for i := range n {
		must(c.t, db.Set(c.t.Context(), fmt.Sprint(prefix, i), i, 0).Err())
	}
}

// has counts the keys of a prefix.
func (c *testCluster) has(m *cluster.Node, prefix string) int {
	c.t.Helper()
	db := c.Dial(m.Addr)
	defer db.Close()
	keys, err := db.Keys(c.t.Context(), prefix+"*").Result()
	must(c.t, err)
	return len(keys)
}

// refuses starts a node, which must end by itself and say why.
func (c *testCluster) refuses(m *cluster.Node, want ...string) {
	c.t.Helper()
	logged := len(m.Log())
	m.Restart()
	if code := m.Wait(testenv.Patience); code != 3 {
		c.t.Errorf("%s ended with %d", m.ID, code)
	}
	wantContains(c.t, m.ID, m.Log()[logged:], want...)
}

// TestEtcdPutBack: the disks of all etcd members are replaced by an older copy. Nodes,
// clean-up and snapshots refuse to go on from there; what was sealed comes back, and so
// does what a second history has acknowledged meanwhile.
func TestEtcdPutBack(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	args := []string{"--lease-ttl", "1s", "--segment-age", "50ms"}
	c := startCluster(t, 0, cluster.NodeOptions{}, cluster.Bare)
	m := c.AddNode(cluster.NodeOptions{Flags: args})
	c.Primary()
	c.write(m, "before", 20)
	c.waitSealed()
	c.Run("snapshot", "create", "--name", "s")
	c.killAll()
	c.killEtcd()
	old := c.Etcd.SaveData()
	c.restartEtcd()
	c.Restart(m)
	c.write(m, "after", 200)
	c.waitSealed()
	c.killAll()
	c.killEtcd()
	newer := c.Etcd.SaveData()

	c.Etcd.PutBack(old)
	c.restartEtcd()
	putBack := []string{"etcd was restored from a backup", "redoubt recover --dry-run"}
	c.refuses(m, putBack...)
	objects := len(c.segments())
	c.wantFailure(3, []string{"snapshot", "gc", "--keep-snapshots", "1"}, putBack...)
	c.wantFailure(3, []string{"snapshot", "create"}, putBack...)
	c.wantFailure(3, []string{"wal", "verify"}, putBack...)
	if now := len(c.segments()); now != objects {
		t.Errorf("%d segments of %d are left", now, objects)
	}

	// The newer etcd is still there: all is well with it.
	c.killEtcd()
	c.Etcd.PutBack(newer)
	c.restartEtcd()
	c.Restart(m)
	if got := c.has(m, "after"); got != 200 {
		t.Errorf("%d of 200 keys with the true etcd", got)
	}
	c.killAll()

	// It is not, and a node that saw nothing wrong has gone on with the old one.
	c.killEtcd()
	c.Etcd.PutBack(old)
	c.restartEtcd()
	testenv.Eventually(t, testenv.Patience, "the leases of the copy to end", func(ctx context.Context) error {
		st, err := c.Shard.State(ctx)
		if err == nil && st.Leader != nil {
			err = errors.New("there is a leader")
		}
		return err
	})
	trusting := testenv.Start(t, testenv.Command{
		Name: "trusting",
		Path: testenv.RedoubtWithTags(t, "broken"),
		Args: m.Command.Args,
		Env:  append(c.S3.Env(), "REDOUBT_BROKEN="+string(broken.OldLogTrusted)),
	})
	c.Primary()
	c.write(m, "second", 30)
	trusting.Kill()
	c.refuses(m, "redoubt recover --dry-run")
	wantContains(t, "recover --dry-run", c.Run("recover", "--dry-run"), "Nothing was changed", "set aside")
	out := c.Run("recover")
	wantContains(t, "recover", out, "set aside")
	c.Restart(m)
	if after, second := c.has(m, "after"), c.has(m, "second"); after != 200 || second != 0 {
		t.Errorf("%d of 200 keys, and %d of the second history", after, second)
	}
	command := regexp.MustCompile(`redoubt (wal cat --aside \S+)`).FindStringSubmatch(out)
	if command == nil {
		t.Fatalf("no command to read what was set aside in\n%s", out)
	}
	if kept := strings.Count(c.Run(strings.Fields(command[1])...), "] set second"); kept != 30 {
		t.Errorf("%d of 30 writes of the second history are kept", kept)
	}
	c.write(m, "then", 10)
	c.waitSealed()
	wantContains(t, "wal verify", c.Run("wal", "verify"), "The log is whole")
	c.Run("snapshot", "create", "--name", "t")
	c.Run("snapshot", "gc", "--log-retention", "0", "--keep-snapshots", "1", "--delete-named")
	c.wantFailure(1, []string{"recover"}, "There is nothing to recover")
}

// TestEtcdPutBackUnderNodes: what nodes hold in memory and the etcd that comes back does
// not is kept, said, and served on when the true etcd is there again. No node goes on with
// the old log: not the primary, which had to drop its data since it could not commit all
// of it, nor one that starts anew.
func TestEtcdPutBackUnderNodes(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2, cluster.NodeOptions{Flags: []string{"--lease-ttl", "1s", "--segment-age", "1h"}}, cluster.NoRelay)
	c.write(c.Primary(), "before", 5)
	c.killEtcd()
	old := c.Etcd.SaveData()
	c.restartEtcd()
	primary := c.Primary()
	replica := c.Nodes[0]
	if replica == primary {
		replica = c.Nodes[1]
	}
	ws := c.startWriters(2)
	ws.waitAcks(100)
	st, err := c.Shard.State(t.Context())
	must(t, err)
	c.digest(replica, st.Tail) // it can get that entry only while etcd runs
	c.killEtcd()
	newer := c.Etcd.SaveData()
	c.Etcd.PutBack(old)
	c.restartEtcd()
	notices := func(m *cluster.Node, logged int) {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, m.ID+" to notice", func(context.Context) error {
			if !strings.Contains(m.Log()[logged:], "etcd was restored from a backup") {
				return errors.New("it says nothing")
			}
			return nil
		})
	}
	notices(replica, 0)
	notices(primary, 0)
	c.digest(replica, st.Tail) // it still has that entry, and answers
	primary.Kill()
	logged := len(primary.Log())
	primary.Restart()
	notices(primary, logged)
	if now, err := c.Shard.State(t.Context()); err != nil || now.Tail >= st.Tail || now.Leader != nil {
		t.Errorf("a node has gone on with the old log: %+v, %v", now, err)
	}
	if out, code := c.Try("recover"); code != 1 || !strings.Contains(out, replica.ID+" at "+replica.Addr) {
		t.Errorf("recover beside living nodes: exit %d, %s", code, out)
	}

	c.killEtcd()
	c.Etcd.PutBack(newer)
	c.restartEtcd()
	ws.waitAcks(10)
	ws.end()
	db := c.Dial(c.Primary().Addr)
	defer db.Close()
	ws.verify(db)
	c.sameEverywhere()
}

// TestEtcdGoneUnderNodes: an etcd that knows nothing of the shard, or an older one, is all
// there is. What the nodes have in memory is saved, and the shard goes on with every
// acknowledged write.
func TestEtcdGoneUnderNodes(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	for _, lost := range []bool{true, false} {
		t.Run(fmt.Sprintf("lost=%v", lost), func(t *testing.T) {
			c := newCluster(t, stores.StartEtcd(t, 3, stores.EtcdOptions{}), stores.StartVersityGW(t))
			o := cluster.NodeOptions{Flags: []string{"--lease-ttl", "1s", "--segment-age", "1h"}}
			if !lost {
				c.AddNodes(2, o)
			}
			c.killEtcd()
			old := c.Etcd.SaveData()
			c.restartEtcd()
			if lost {
				c.AddNodes(2, o)
			}
			ws := c.startWriters(2)
			ws.waitAcks(200)
			replica := c.Nodes[0]
			if replica == c.Primary() {
				replica = c.Nodes[1]
			}
			ws.end()
			st, err := c.Shard.State(t.Context())
			must(t, err)
			c.digest(replica, st.Tail) // it has all of it
			c.killEtcd()
			c.Etcd.PutBack(old)
			c.restartEtcd()

			if lost {
				stranger := newCluster(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartVersityGW(t))
				addr := stranger.AddNode(cluster.NodeOptions{}).Addr
				c.wantFailure(1, stranger.AsClient("snapshot", "create", "--from-node", addr), "belong to another etcd")
			}
			wantContains(t, "snapshot create", c.Run(c.AsClient("snapshot", "create", "--name", "saved", "--from-node", replica.Addr)...),
				"etcd lacks entries that were saved from memory", "redoubt recover")
			c.killAll()
			wantContains(t, "recover", c.Run("recover"), "from snapshot saved", "has what one node had applied when its memory was saved")
			c.Restart(replica)
			db := c.Dial(replica.Addr)
			defer db.Close()
			ws.verify(db)
		})
	}
}

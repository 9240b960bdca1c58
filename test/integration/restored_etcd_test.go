package integration

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// refusesToLead waits until a node reports a restored etcd, and checks that the log still ends before entry lost.
func (c *testCluster) refusesToLead(m *cluster.Node, logged int, lost uint64, why string) {
	c.t.Helper()
	testenv.Eventually(c.t, testenv.Patience, m.ID+" to decide", func(context.Context) error {
		log := m.Log()[logged:]
		if !strings.Contains(log, why) && !strings.Contains(log, "won the election") {
			return errors.New("it has not")
		}
		return nil
	})
	st, err := c.Shard.State(c.t.Context())
	if log := m.Log()[logged:]; err != nil || st.Tail >= lost || strings.Contains(log, "won the election") {
		c.t.Fatalf("a second history has begun: %+v, %v\n%s", st, err, log)
	}
}

// The backup was taken while the cluster was shut down, so it has neither a lease nor a registration to wait for.
// A node that starts when etcd returns still hears from the one that holds the lost write.
func TestRestoredEtcdWithoutRegistrations(t *testing.T) {
	t.Parallel()
	c := newCluster(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartVersityGW(t))
	o := cluster.NodeOptions{Flags: []string{"--lease-ttl", shortTTL, "--segment-age", "1h"}}
	starting := c.AddNode(o)
	starting.Terminate(testenv.Patience)
	c.killEtcd()
	backup := c.Etcd.SaveData()
	c.restartEtcd()
	running := c.AddNode(o)
	c.write(running, "lost", 5)
	st, err := c.Shard.State(t.Context())
	must(t, err)

	c.killEtcd()
	testenv.Eventually(t, testenv.Patience, "the primary to give up on etcd", func(context.Context) error {
		if !strings.Contains(running.Log(), "cannot record the end of the term in etcd") {
			return errors.New("it has not")
		}
		return nil
	})
	c.Etcd.PutBack(backup)
	logged := len(starting.Log())
	starting.Restart()
	c.restartEtcd()
	c.refusesToLead(starting, logged, st.Tail, fmt.Sprintf("node %s has applied entry", running.ID))
}

// A replica was cut off before the backup was taken, so the restored log contains all that it has applied. Only a
// segment knows the lost entries.
func TestRestoredEtcdUnderLaggingReplica(t *testing.T) {
	t.Parallel()
	c := newCluster(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartVersityGW(t))
	o := cluster.NodeOptions{Flags: []string{"--lease-ttl", shortTTL, "--segment-age", "50ms"}}
	primary := c.AddNode(o)
	link := testenv.NewProxy(t, strings.TrimPrefix(c.Etcd.Endpoints()[0], "http://"))
	o.EtcdURLs = []string{"http://" + link.Addr()}
	replica := c.AddNode(o)
	c.waitSealed()
	link.Cut()
	testenv.Eventually(t, testenv.Patience, "the replica's registration to expire", func(ctx context.Context) error {
		nodes, err := c.Shard.Nodes(ctx)
		if err == nil && len(nodes) > 1 {
			err = errors.New("it is registered")
		}
		return err
	})
	c.waitSealed()
	c.Etcd.Stop(0)
	backup := c.Etcd.SaveData()
	c.Etcd.Cont(0)
	c.write(c.PrimaryOtherThan(replica), "lost", 5)
	c.waitSealed()
	st, err := c.Shard.State(t.Context())
	must(t, err)

	primary.Kill()
	c.killEtcd()
	c.Etcd.PutBack(backup)
	c.restartEtcd()
	logged := len(replica.Log())
	link.Heal()
	c.refusesToLead(replica, logged, st.Tail, "etcd was restored from a backup: segment")
}

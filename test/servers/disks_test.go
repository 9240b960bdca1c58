package servers

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestRecoveryReadsTheSurvivorsDisk(t *testing.T) {
	testenv.Exhaustive(t)
	step := steps(t)
	s3, program := stores.StartVersityGW(t), testenv.Redoubt(t)
	a, b, c := newMachine(t, "a", program), newMachine(t, "b", program), newMachine(t, "c", program)
	nodes, agents := filepath.Join(t.TempDir(), "node.yaml"), filepath.Join(t.TempDir(), "agent.yaml")
	must(t, os.WriteFile(nodes, []byte("segment-age: 1h\n"), 0o600))
	must(t, os.WriteFile(agents, []byte("node-config: "+nodes+"\n"), 0o600))
	a.Start(a.InitArgs(s3, "--agent-config", agents)...).AwaitReady()
	b.Start(append(a.JoinArgs(), "--agent-config", agents)...).AwaitReady()
	app := a.createShop()
	c.Start(a.JoinArgs()...)
	c.AwaitReady()
	c.awaitThreeVoters()
	for range 3 {
		app.write(a)
	}

	step("the machines of both nodes are lost")
	etcd, err := member.Dial(c.Dir, c.State().Self.ClientURL())
	must(t, err)
	defer etcd.Close()
	testenv.Eventually(t, patience, "the survivor has caught up", func(ctx context.Context) error {
		_, err := etcd.Get(ctx, "any")
		return err
	})
	a.Kill()
	b.Kill()
	a.PowerOff()
	b.PowerOff()
	must(t, os.RemoveAll(s3.ObjectPath("prod/shop/shards/0000/rescue"))) // in case the nodes had time to save
	c.AwaitServers("No quorum", "c voter waiting")

	step("a log that grows refuses the recovery before etcd is replaced")
	stop := writeElsewhere(t, s3)
	contains(t, c.Run(1, "recover", "--all", "--yes", "--force", "--allow-data-loss", "--cluster", "busy"), "running with another etcd")
	if stop(); c.State().View.Generation != 1 {
		t.Fatal("etcd was replaced")
	}

	step("directories are read only if their member has stopped")
	contains(t, c.Run(2, "recover", "--all", "--dry-run", "--etcd-data-dir", c.Dir.Path(home.Etcd)), "is running")
	contains(t, c.Run(0, "recover", "--all", "--dry-run", "--etcd-data-dir", a.Dir.Path(home.Etcd)), "Found 1 log head")

	step("the survivor recovers")
	out := c.Run(0, "recover", "--all", "--yes", "--force")
	t.Log(out)
	contains(t, out, "from etcd's disks", "may have been lost", "watching the bucket", "waiting for its nodes")

	step("the first write waits for no grace period")
	app.write(c)
	assigned, err := fleet.Open(etcd, fleet.Options{}).Overview(t.Context())
	must(t, err)
	if first := "shop-0001-001"; assigned.Assigned["a"][first].Goal != fleet.Stop && assigned.Assigned["b"][first].Goal != fleet.Stop {
		t.Errorf("no lost node was given up: %+v", c.shop().Shards)
	}

	step("the lost machines are removed")
	peers := peer.NewClient(b.Dir)
	defer peers.Close()
	if disks, err := peer.OldDisks.Call(t.Context(), peers, c.State().Self, peer.None{}); len(disks) != 1 || len(disks[0].Heads) != 1 || len(disks[0].Heads[0].Entries) < 3 {
		t.Errorf("another machine gets %+v, %v", disks, err)
	}
	c.Run(0, "server", "remove", "a")
	c.Run(0, "server", "remove", "b")
	app.write(c)
}

// writeElsewhere keeps writing to the cluster "busy", which has the servers' bucket and an etcd of its own.
func writeElsewhere(t *testing.T, s3 *stores.S3) (stop func()) {
	busy := cluster.New(t, "busy", stores.StartEtcd(t, 1, stores.EtcdOptions{}), s3, cluster.NoEncryption)
	n := busy.AddNode(cluster.NodeOptions{Flags: []string{"--store", s3.URL("prod"), "--segment-age", "200ms"}})
	db := busy.Dial(n.Addr)
	ctx, cancel := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for backoff.Sleep(ctx, 100*time.Millisecond) == nil {
			db.Incr(ctx, "n")
		}
	})
	return func() {
		cancel()
		writer.Wait()
		must(t, db.Close())
		n.Kill()
	}
}

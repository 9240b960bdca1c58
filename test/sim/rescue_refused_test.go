package sim

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/recoverall"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// secondSite is the cluster's bucket with an empty etcd.
func (c *moveTest) secondSite() recovery.Cluster {
	c.AddEtcd("wrong")
	wrong, err := etcdset.Client(c.ctx, c.Admin.Etcd, "wrong")
	c.ok(err)
	return recovery.Cluster{Cluster: clusterlog.Open(wrong, c.Admin.Store, nil, Cluster, nil), Repo: c.repo()}
}

// ask begins a recovery, which cleans nothing up when it is killed.
func (c *moveTest) ask(cluster recovery.Cluster) (kill func()) {
	ctx, kill := context.WithCancel(c.ctx)
	_, err := (&recovery.Rescue{Cluster: cluster}).Ask(ctx)
	c.ok(err)
	return kill
}

func (c *moveTest) wantNoRequest() {
	c.t.Helper()
	if r, err := rescue.Open(c.Admin.Store, 0).Request(c.ctx); r != nil || err != nil {
		c.t.Errorf("a request is left: %+v, %v", r, err)
	}
}

// unchanged returns a check that shard 0 has neither a request, nor a new owner or segment.
func (c *moveTest) unchanged() (check func()) {
	list := func() (keys []string) {
		c.ok(c.Admin.Store.List(c.ctx, "shards/0000/", func(o s3segments.ObjectInfo) error {
			if !strings.HasPrefix(o.Key, rescue.Prefix(0)) {
				keys = append(keys, o.Key)
			}
			return nil
		}))
		return keys
	}
	before := list()
	return func() {
		c.t.Helper()
		if c.wantNoRequest(); !slices.Equal(before, list()) {
			c.t.Errorf("the objects were %v, and are %v", before, list())
		}
	}
}

func (c *moveTest) pauseEtcd() {
	c.World.Etcd.Stop()
	time.Sleep(15 * time.Second)
	c.World.Etcd.Start()
	time.Sleep(15 * time.Second)
}

// One of the busy cluster's nodes is cut off from etcd, and answers. So does the quiet cluster's, with unsealed entries.
func TestRefusedOrCancelledRecoveryChangesNoCluster(t *testing.T) {
	testenv.Extended(t)
	withMoves(t, ShardedOptions{Shards: 1}, func(busy *moveTest) {
		quiet := &moveTest{t: busy.t, ctx: busy.ctx, Sharded: StartSharded(busy.t, ShardedOptions{Shards: 1, Nodes: 1, Configure: neverSeal})}
		quiet.ok(quiet.AwaitHealthy(quiet.ctx))
		sites := map[string]recovery.Cluster{"quiet": quiet.secondSite(), "busy": busy.secondSite()}
		in := recoverall.Installation{AcceptLoss: true, Step: func(string, ...any) {},
			Open: func(_ context.Context, name string, _ []string) (recovery.Cluster, error) { return sites[name], nil }}
		plan := &recoverall.Plan{Clusters: []recoverall.Cluster{{Name: "quiet"}, {Name: "busy"}}}
		replica := busy.Shards[0].Nodes[1-slices.Index(busy.Shards[0].Nodes, busy.primary(0))]
		a := busy.startAppending("b", 500*time.Millisecond)
		defer a.stop()
		defer busy.Fabric.Add(fabric.Rule{From: memetcd.Host, To: replica.ID, Effect: fabric.Drop})()
		defer quiet.Fabric.Add(fabric.Rule{From: memetcd.Host, To: quiet.Shards[0].Nodes[0].ID, Effect: fabric.Drop})()
		check := quiet.unchanged()
		for _, run := range []struct {
			limit time.Duration
			want  error
		}{{15 * time.Second, context.DeadlineExceeded}, {time.Hour, recovery.ErrAlive}} {
			ctx, cancel := context.WithTimeout(busy.ctx, run.limit)
			_, err := in.Run(ctx, plan)
			if cancel(); !errors.Is(err, run.want) {
				busy.t.Fatalf("%v, want %v", err, run.want)
			}
			check()
			busy.wantNoRequest()
		}
		for _, c := range []*moveTest{quiet, busy} {
			if reports, err := rescue.Open(c.Admin.Store, 0).Reports(c.ctx); !slices.ContainsFunc(reports, func(r rescue.Report) bool { return r.Answers != "" }) {
				c.t.Errorf("no node has answered: %v", err)
			}
		}
	})
}

func TestRequestLastsAsLongAsItsRecovery(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 1, Nodes: 1}, func(c *moveTest) {
		ctx, kill := context.WithCancel(c.ctx)
		defer kill()
		r, n := &recovery.Rescue{Cluster: c.secondSite()}, c.Shards[0].Nodes[0]
		_, err := r.Ask(ctx)
		c.ok(err)
		c.pauseEtcd()
		if time.Sleep(2 * rescue.Lifetime); !n.Running() || n.Is(node.RolePrimary) {
			c.t.Fatalf("the node does not wait for a running recovery: %v", n.Err())
		}
		kill()
		if time.Sleep(rescue.Lifetime + 5*time.Second); !errors.Is(n.Err(), node.ErrRestart) {
			c.t.Fatalf("the node still waits for a killed recovery: %v", n.Err())
		}
		if err := r.Confirm(c.ctx); !errors.Is(err, rescue.ErrLapsed) {
			c.t.Errorf("a recovery that was only paused continues: %v", err)
		}
	})
}

func TestRequestOfAnEarlierVersionExpires(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 1, Nodes: 1}, func(c *moveTest) {
		c.ok(c.Admin.Store.Put(c.ctx, rescue.Prefix(0)+"request-00000000000000000001", []byte(`{"format":1,"id":"A","generation":1}`), s3segments.PutOptions{}))
		time.Sleep(rescue.Lifetime)
		c.pauseEtcd()
		c.want(0, "SET k v", "OK")
		c.rescue()
	})
}

func TestExpiryLiftsNoFence(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 1, Nodes: 1}, func(c *moveTest) {
		site, n := c.secondSite(), c.Shards[0].Nodes[0]
		c.awaitSealed(0)
		r := &recovery.Rescue{Cluster: site}
		_, err := rebuild(c.ctx, r)
		c.ok(errors.Join(err, r.Close(c.ctx)))
		folder := rescue.Open(c.Admin.Store, 0)
		request, err := folder.Request(c.ctx)
		c.ok(err)
		c.ok(folder.Withdraw(c.ctx, request))
		if time.Sleep(2 * rescue.Lifetime); !n.Running() || n.Is(node.RolePrimary) {
			c.t.Fatalf("the node does not wait with its data: %v", n.Err())
		}
	})
}

// Shard 0 has a primary in the restored etcd, with another history than the replica that was cut off.
func TestRefusedRescueDeposesNoPrimary(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 1, Configure: neverSeal}, func(c *moveTest) {
		backup, primary := c.World.Etcd.Backup(), c.primary(0)
		replica := c.Shards[0].Nodes[1-slices.Index(c.Shards[0].Nodes, primary)]
		c.run(0, 0, "SET k first")
		time.Sleep(time.Second)
		defer c.Fabric.Add(fabric.Rule{From: replica.ID, To: memetcd.Host, Effect: fabric.Drop})()
		primary.Kill()
		rollBack(c.World.Etcd, backup)
		primary.Start()
		time.Sleep(30 * time.Second)
		before, err := c.Shards[0].Fence.State(c.ctx)
		c.ok(err)
		check := c.unchanged()
		if _, err := runRescue(c.ctx, &recovery.Rescue{Cluster: c.recovery()}); !errors.Is(err, recovery.ErrWouldLose) {
			c.t.Fatal(err)
		}
		check()
		if after, err := c.Shards[0].Fence.State(c.ctx); after.Leader == nil || after.Leader.LeaseID != before.Leader.LeaseID {
			c.t.Errorf("the primary is %+v: %v", after.Leader, err)
		}
	})
}

func TestFailedRecoveryTakesNothingOver(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 1, Nodes: 1}, func(c *moveTest) {
		c.awaitSealed(0)
		segments, err := c.repo().ShardObjects(0).List(c.ctx)
		c.ok(err)
		c.saveShard(0)
		c.run(0, 0, "SET k v")
		c.awaitSealed(0)
		later, err := c.repo().ShardObjects(0).List(c.ctx)
		c.ok(err)
		c.ok(c.Admin.Store.Put(c.ctx, later[len(segments)].Key, []byte("damaged"), s3segments.PutOptions{}))
		defer c.unchanged()()
		if _, err := recovery.RecoverMirror(c.ctx, c.secondSite(), clusterlog.Selection{}, recovery.Options{}); err == nil {
			c.t.Error("a damaged log was recovered")
		}
	})
}

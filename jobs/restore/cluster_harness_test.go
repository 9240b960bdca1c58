package restore

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/jobs/reshard"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim"
)

// cluster is shards of real nodes under virtual time, and a Restorer for them. Of two shards, the first starts with
// the hash tags {b} and {c}, and the second with {a} and {d}.
type cluster struct {
	*sim.Sharded
	*Restorer
	t    *testing.T
	ctx  context.Context
	made int // moves and snapshots
}

func inCluster(t *testing.T, o sim.ShardedOptions, test func(t *testing.T, c *cluster)) {
	bubble.Test(t, func(t *testing.T) {
		o.Log, o.Configure = logOnFailure(t), func(c *node.Config) { c.SegmentAge = 200 * time.Millisecond }
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		c := &cluster{Sharded: sim.StartSharded(t, o), t: t, ctx: ctx}
		c.Restorer = Open(clusterlog.Open(c.Admin.Etcd, c.Admin.Store, nil, sim.Cluster, nil), 0, Primary{Dial: c.dial})
		test(t, c)
	})
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) dial(ctx context.Context, shard int) (net.Conn, error) {
	return dialPrimary(ctx, c.Admin, c.cluster.Shard(shard).Fence)
}

// send sends commands in one pipeline to a shard's primary, and returns the last reply.
func (c *cluster) send(shard int, commands ...string) (respreply.Reply, error) {
	return send(c.ctx, &link{primary: Primary{Dial: c.dial, Name: "application"}, shard: shard}, commands)
}

func (c *cluster) do(shard int, commands ...string) respreply.Reply {
	c.t.Helper()
	reply, err := c.send(shard, commands...)
	c.must(err)
	return reply
}

func (c *cluster) members() []int {
	top, err := c.Etcd.Topology(c.ctx)
	c.must(err)
	return top.Members()
}

// sets are the members of each key, sorted and joined by spaces.
type sets map[string]string

// data reads all keys, which must be sets, and each on one shard.
func (c *cluster) data() sets {
	c.t.Helper()
	all := sets{}
	for _, shard := range c.members() {
		for _, key := range c.do(shard, "KEYS *").List {
			var members []string
			for _, m := range c.do(shard, "SMEMBERS "+key.String()).List { // any other shard answers MOVED
				members = append(members, m.String())
			}
			slices.Sort(members)
			all[key.String()] = strings.Join(members, " ")
		}
	}
	return all
}

func (c *cluster) expect(want sets) {
	c.t.Helper()
	if got := c.data(); !maps.Equal(got, want) {
		c.t.Fatalf("the data is\n%q, want\n%q", got, want)
	}
}

func (c *cluster) flushAll() {
	for _, shard := range c.members() {
		c.do(shard, "FLUSHALL")
	}
}

// moment returns a time that no write is close to.
func (c *cluster) moment() time.Time {
	time.Sleep(2 * time.Millisecond) // virtual, as everywhere here
	defer time.Sleep(2 * time.Millisecond)
	return time.Now()
}

func (c *cluster) await(reached func() bool) {
	c.t.Helper()
	for !reached() {
		c.must(backoff.Sleep(c.ctx, 20*time.Millisecond))
	}
}

func (c *cluster) reshardTo(shards int) error {
	_, err := reshard.Run(c.ctx, reshard.Config{Etcd: c.Admin.Etcd, Cluster: sim.Cluster, Dialer: c.Admin.Network}, reshard.Goal{Shards: shards}, 0, nil)
	return err
}

func slotsOf(tag string) (s slot.Set) {
	s.Add(slot.Of([]byte(tag)))
	return s
}

// startMove returns a function that waits for the end of the move, and returns why it was aborted.
func (c *cluster) startMove(slots slot.Set, source, target int, rate int64) (finish func() string) {
	c.made++
	id := fmt.Sprint("m", c.made)
	c.must(c.Etcd.RequestMove(c.ctx, etcdfence.MoveRequest{ID: id, Slots: slots, Source: source, Target: target, BytesPerSecond: rate}))
	return func() (reason string) {
		c.await(func() bool {
			all, err := c.Etcd.Moves(c.ctx)
			c.must(err)
			m := all[slices.IndexFunc(all, func(m etcdfence.Move) bool { return m.ID == id })]
			reason = m.Reason
			return m.Finished() && len(c.published()[source].Moves())+len(c.published()[target].Moves()) == 0
		})
		return reason
	}
}

func (c *cluster) published() etcdfence.Slots {
	all, err := c.Etcd.Slots(c.ctx)
	c.must(err)
	return all
}

func (c *cluster) move(slots slot.Set, source, target int) {
	c.t.Helper()
	if reason := c.startMove(slots, source, target, 0)(); reason != "" {
		c.t.Fatal(reason)
	}
}

// remove moves all slots of a shard to another, and removes it.
func (c *cluster) remove(shard, heir int) {
	c.t.Helper()
	c.await(func() bool { return c.published()[shard] != nil })
	c.move(c.published()[shard].Owned(), shard, heir)
	for _, n := range c.Shards[shard].Nodes {
		n.Stop()
	}
	for _, state := range []etcdfence.ShardState{etcdfence.Leaving, etcdfence.Removed} {
		_, err := c.Etcd.UpdateTopology(c.ctx, func(top *etcdfence.Topology) error {
			top.Shard(shard).State = state
			return nil
		})
		c.must(err)
	}
}

func (c *cluster) tail(shard int) uint64 {
	st, err := c.log(shard).Log.State(c.ctx)
	c.must(err)
	return st.Tail
}

// snapshot saves a shard up to an entry, or as it is now.
func (c *cluster) snapshot(shard int, upTo uint64) {
	c.made++
	source := c.log(shard).Source()
	source.Slots = slot.All().String()
	_, err := c.cluster.Snapshots.Create(c.ctx, snapshot.CreateOptions{Name: fmt.Sprint("s", c.made), Shards: []snapshot.Source{source}, UpTo: upTo})
	c.must(err)
}

func (c *cluster) plan(r Request) *Plan {
	c.t.Helper()
	p, err := c.Plan(c.ctx, r, nil)
	if err != nil {
		c.t.Fatalf("%+v: %v", r, err)
	}
	c.t.Cleanup(p.Close)
	return p
}

func (c *cluster) restore(r Request) Result {
	c.t.Helper()
	result, err := c.plan(r).Apply(c.ctx, nil)
	c.must(err)
	return result
}

func (c *cluster) resume() (Result, error) {
	p, err := c.Resume(c.ctx, nil)
	if err != nil {
		return Result{}, err
	}
	defer p.Close()
	return p.Apply(c.ctx, nil)
}

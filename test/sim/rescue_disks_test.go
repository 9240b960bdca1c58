package sim

import (
	"errors"
	"testing"

	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/snapshot/ownership"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
	"github.com/redoubtdb/redoubt/wal"
)

// headOnDisk is a shard's head on a member that has not recorded the last commit.
func (c *moveTest) headOnDisk(n int) rescue.Head {
	o, err := c.repo().ShardObjects(n).Owner(c.ctx)
	c.ok(err)
	st, err := c.Shards[n].Fence.State(c.ctx)
	c.ok(err)
	h := rescue.Head{Cluster: Cluster, Shard: n, Owner: o.ID}
	c.ok(c.Shards[n].Fence.ReadHead(c.ctx, st.Sealed.Seq+1, st.Tail, func(e *wal.Entry, _ int) error {
		h.Committed, h.End, h.Entries = h.End, e.Position(), append(h.Entries, wal.Encode(nil, e))
		return nil
	}))
	return h
}

func TestRescueFromDisks(t *testing.T) {
	for name, test := range map[string]struct {
		change  func(*moveTest, *rescue.Disk)
		refused bool
		loss    recovery.Loss
		want    string
	}{
		"intact":                    {func(*moveTest, *rescue.Disk) {}, false, recovery.PossibleLoss, "last"},
		"with an old copy":          {func(*moveTest, *rescue.Disk) {}, false, recovery.PossibleLoss, "last"},
		"of another etcd":           {func(_ *moveTest, d *rescue.Disk) { d.Heads[0].Owner = "other" }, false, recovery.PossibleLoss, "stored"},
		"unreadable":                {func(_ *moveTest, d *rescue.Disk) { *d = rescue.Disk{Error: "damaged"} }, true, recovery.PossibleLoss, "stored"},
		"with a gap":                {func(_ *moveTest, d *rescue.Disk) { h := &d.Heads[0]; h.Entries = h.Entries[len(h.Entries)-1:] }, true, recovery.CertainLoss, "stored"},
		"left behind by its quorum": {func(c *moveTest, _ *rescue.Disk) { c.run(1, 0, "SET {a}k later"); c.saveShard(1) }, false, recovery.PossibleLoss, "committed"},
	} {
		t.Run(name, func(t *testing.T) {
			withMoves(t, ShardedOptions{Shards: 2, Nodes: 1, Configure: neverSeal}, func(c *moveTest) {
				c.run(0, 0, "SET {b}k stored")
				c.saveShard(0)
				c.saveShard(1)
				c.run(0, 0, "SET {b}k copied")
				oldCopy := rescue.Disk{Term: 9, Heads: []rescue.Head{c.headOnDisk(0)}}
				c.run(0, 0, "SET {b}k committed")
				c.run(0, 0, "SET {b}k last")
				disks := []rescue.Disk{{Heads: []rescue.Head{c.headOnDisk(0), c.headOnDisk(1)}}}
				if test.change(c, &disks[0]); name == "with an old copy" {
					disks = append(disks, oldCopy)
				}
				c.killShards(0, 1)
				wipe(c.World.Etcd)
				if check := c.unchanged(); test.refused {
					if _, err := runRescue(c.ctx, &recovery.Rescue{Cluster: c.recovery(), Disks: disks}); !errors.Is(err, recovery.ErrWouldLose) {
						c.t.Fatal(err)
					}
					check()
				}
				// An earlier run was killed after its takeover.
				c.ask(c.recovery())()
				_, err := ownership.Shard{Etcd: c.Shards[0].Fence, Objects: c.repo().ShardObjects(0), By: "redoubt recover"}.TakeOver(c.ctx)
				c.ok(err)
				out, err := runRescue(c.ctx, &recovery.Rescue{Cluster: c.recovery(), Disks: disks, AcceptLoss: test.refused})
				c.ok(err)
				c.resumeAfter(out, test.loss, recovery.PossibleLoss)
				c.ownerOf("{b}k", test.want)
			})
		})
	}
}

package restore

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/jobs/changes"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/sim"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// changesUntil follows the key a until a member is added to it, and returns the number of changes.
func (c *cluster) changesUntil(from changes.Position, member string) (n int, _ error) {
	stream, err := c.changes().Open(c.ctx, changes.Options{From: changes.After(from), Match: []string{"a"}})
	if err != nil {
		return 0, err
	}
	defer stream.Close()
	err = stream.Run(c.ctx, func(b changes.Batch) error {
		for _, change := range b.Changes {
			if n++; fmt.Sprintf("%s", change.Effects[0].Command) == "[SADD a "+member+"]" {
				return errEnough
			}
		}
		return nil
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return n, err
}

func (c *cluster) changes() *changes.Source {
	return changes.NewSource(clusterlog.Open(c.Admin.Etcd, c.Admin.Store, nil, sim.Cluster, nil), 0)
}

func (c *cluster) position(from string) changes.Position {
	c.t.Helper()
	start, err := changes.ParseStart(from, time.Now())
	c.must(err)
	stream, err := c.changes().Open(c.ctx, changes.Options{From: start})
	c.must(err)
	defer stream.Close()
	return stream.Position()
}

// Restores, streams and histories need a removed shard's log only for the time in which it had slots, and never its etcd.
func TestRemovedShardLosesItsEtcdOrItsLog(t *testing.T) {
	testenv.Extended(t)
	for _, lost := range [][]string{{"etcd"}, {"log"}, {"etcd", "log"}} {
		t.Run(fmt.Sprint(lost), func(t *testing.T) {
			inTwoShards(t, func(t *testing.T, c *cluster) {
				early, behind := []Request{{At: c.moment()}, {AtShards: Points{{Shard: 1, Seq: c.tail(1)}}}}, c.position("now")
				c.do(1, "SADD a 2")
				c.remove(1, 0)
				late, caughtUp := c.moment(), c.position("now")
				if slices.Contains(lost, "etcd") {
					for _, prefix := range []string{"/shards/0001/", "/slots/0001"} {
						_, err := c.Admin.Etcd.Delete(c.ctx, "/redoubt/"+sim.Cluster+prefix, clientv3.WithPrefix())
						c.must(err)
					}
				}
				var outOfReach, gone error
				if slices.Contains(lost, "log") {
					time.Sleep(5 * time.Second)
					gc, err := c.cluster.Snapshots.PlanRemoved(c.ctx, snapshot.GCOptions{Grace: time.Second, Removed: map[int]snapshot.Head{1: c.Shards[1].Fence}})
					c.must(err)
					_, err = c.cluster.Snapshots.RunGC(c.ctx, gc, nil)
					c.must(err)
					outOfReach, gone = snapshot.ErrOutOfReach, changes.ErrGone
				}
				starts := []changes.Position{caughtUp, c.position("now"), c.position(late.Format(time.RFC3339Nano))}
				c.do(0, "SADD a 3", "FLUSHALL")
				for _, from := range starts {
					if n, err := c.changesUntil(from, "3"); n != 1 || err != nil {
						t.Errorf("from %v: %d changes, %v", from, n, err)
					}
				}
				if n, err := c.changesUntil(behind, "3"); !errors.Is(err, gone) || err == nil && n != 2 {
					t.Errorf("from before the removal: %d changes, %v", n, err)
				}
				searched, err := c.changes().History(c.ctx, changes.HistoryOptions{Key: []byte("a")}, func(*changes.Change) error { return nil })
				if c.must(err); (searched.Oldest > 0) != (gone != nil) {
					t.Errorf("the history has searched %+v", searched)
				}

				for members, r := range map[string]Request{"1 2": {At: late, Mode: Exact}, "1 2 3": {BeforeFlush: true, Mode: Exact}} {
					c.restore(r)
					c.expect(sets{"a": members, "b": "1", "c": "1", "d": "1"})
				}
				for _, r := range early {
					if r.Mode = Exact; outOfReach != nil {
						_, err := c.Plan(c.ctx, r, nil)
						wantError(t, err, outOfReach)
						continue
					}
					c.flushAll()
					c.restore(r)
					c.expect(fourKeys)
				}
			})
		})
	}
}

package restore

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/jobs/changes"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/sim"
	"github.com/redoubtdb/redoubt/test/testenv"
)

var fourKeys = sets{"a": "1", "b": "1", "c": "1", "d": "1"}

// inTwoShards starts with fourKeys, and restores one key per batch.
func inTwoShards(t *testing.T, test func(t *testing.T, c *cluster)) {
	inCluster(t, sim.ShardedOptions{Shards: 2, Nodes: 1}, func(t *testing.T, c *cluster) {
		c.batchKeys = 1
		c.do(0, "SADD b 1", "SADD c 1")
		c.do(1, "SADD a 1", "SADD d 1")
		test(t, c)
	})
}

func TestEveryMomentOfAMoveHasEveryKeyOnce(t *testing.T) {
	testenv.Extended(t)
	inTwoShards(t, func(t *testing.T, c *cluster) {
		first := []uint64{c.tail(0), c.tail(1)}
		c.move(slotsOf("b"), 0, 1)
		var requests []Request
		for shard, from := range first {
			for seq, last := from, c.tail(shard); seq < last; seq++ {
				end, err := c.log(shard).endOf(c.ctx, seq, last)
				c.must(err)
				requests = append(requests, Request{At: through(end)}, Request{AtShards: Points{{Shard: shard, Seq: seq}}}, Request{AtShards: Points{{Shard: shard, Seq: seq, Units: 1}}})
				c.snapshot(shard, seq)
			}
		}
		for _, r := range requests {
			if r.Mode = Exact; c.plan(r).Summary.Steps() != 0 {
				t.Errorf("the move is a change: %+v", c.plan(r).Summary)
			}
		}
		c.flushAll()
		handovers := 0
		for _, r := range requests {
			p := c.plan(r)
			if got := fmt.Sprint(p.Summary.Create); got != "{4 [{0 c} {0 a} {0 b} {0 d}]}" {
				t.Errorf("%+v creates %s", r, got)
			}
			if p.then[0].Ownership.Has(migration.Released) && p.then[1].Ownership.Has(migration.Ready) {
				handovers++
			}
		}
		if handovers == 0 {
			t.Error("no moment was between release and acquire")
		}
	})
}

// With clocks that differ, a cut by time may find the target past a step that the source's fixed point has not reached.
func TestCutMovesBackRatherThanPassAnExactPoint(t *testing.T) {
	inTwoShards(t, func(t *testing.T, c *cluster) {
		time.Sleep(time.Minute)
		before := Point{Seq: c.tail(0)}
		c.move(slotsOf("b"), 0, 1)
		cut, err := c.cluster.Snapshots.LocateCut(c.ctx, c.cluster.Logs(), snapshot.CutQuery{Exact: Points{before}, At: time.Now()}, nil)
		if c.must(err); cut[0].CutPoint != before || cut[0].Slots.Len() != cut[1].Slots.Len() {
			t.Errorf("the cut is %v", pointsOf(cut))
		}
		_, err = c.Plan(c.ctx, Request{AtShards: Points{before, {Shard: 1, Seq: c.tail(1)}}}, nil)
		wantError(t, err, snapshot.ErrInconsistent)
	})
}

func TestRestoreToEachChangeOfAHistory(t *testing.T) {
	inCluster(t, sim.ShardedOptions{Nodes: 1}, func(t *testing.T, c *cluster) {
		c.do(0, "SADD a 1", "SADD a 2")
		unsharded := c.tail(0)
		c.do(0, "SADD a 3")
		early := c.plan(Request{AtSeq: unsharded, Mode: Exact})
		_, err := c.StartShard(c.ctx, 1)
		c.must(err)
		c.must(c.reshardTo(2))
		_, err = early.Apply(c.ctx, nil)
		wantError(t, err, ErrResharded)
		c.do(1, "SADD a 4", "SADD a 5")
		c.remove(0, 1)
		_, err = early.Apply(c.ctx, nil)
		wantError(t, err, ErrResharded)

		var after Points
		_, err = c.changes().History(c.ctx, changes.HistoryOptions{Key: []byte("a")}, func(ch *changes.Change) error {
			after = append(after, Point{Shard: *ch.Shard, Seq: ch.Seq - 1, Units: ch.Index + 1})
			return nil
		})
		if c.must(err); len(after) != 5 {
			t.Fatalf("the history is %v", after)
		}
		for i, at := range after {
			c.restore(Request{AtShards: Points{at}, Mode: Exact})
			c.expect(sets{"a": "1 2 3 4 5"[:2*i+1]})
		}
		result := c.restore(Request{AtSeq: unsharded, Mode: Exact})
		c.expect(sets{"a": "1 2"})
		c.restore(Request{AtShards: result.Basis.Positions(), Mode: Exact})
		c.expect(sets{"a": "1 2 3 4 5"})

		for want, requests := range map[error][]Request{
			ErrRequest:             {{AtSeq: c.tail(0)}, {AtShards: Points{{Shard: 7, Seq: 1}}}, {AtShards: Points{{Seq: 1}, {Seq: 2}}}},
			snapshot.ErrOutOfReach: {{AtShards: Points{{Shard: 1, Seq: 1000}}}, {At: time.Now().Add(-time.Hour)}, {At: time.Now().Add(time.Hour)}},
			ErrNoFlush:             {{BeforeFlush: true}},
		} {
			for _, r := range requests {
				_, err := c.Plan(c.ctx, r, nil)
				wantError(t, err, want)
			}
		}
	})
}

func TestFlushesOfAllShardsCountAsOne(t *testing.T) {
	inTwoShards(t, func(t *testing.T, c *cluster) {
		c.do(1, "FLUSHALL")
		time.Sleep(flushGap / 2)
		c.do(0, "SADD b 2", "FLUSHALL")
		time.Sleep(58 * time.Second) // the search's first horizon is between the two
		notes := c.plan(Request{BeforeFlush: true}).Summary.Notes
		c.restore(Request{BeforeFlush: true})
		c.expect(fourKeys)
		_, hint, _ := strings.Cut(fmt.Sprint(notes), "--at-seq ")
		each, err := ParsePoints(strings.TrimRight(hint, ".]"))
		c.must(err)
		c.restore(Request{AtShards: each, Mode: Exact})

		c.do(1, "SADD a 2", "FLUSHDB")
		if result := c.restore(Request{BeforeFlush: true, Mode: Exact}); result.Steps != 2 {
			t.Errorf("after a flush of one shard: %+v", result)
		}
		c.expect(sets{"a": "1 2", "b": "1 2", "c": "1", "d": "1"})
	})
}

// The slot leaves and returns, so only the other shard's log has the write. The second round of checks must notice too.
func TestPlanIsRefusedOnceItsKeysHaveMoved(t *testing.T) {
	for phase, state := range map[string]State{"": "", "beginning the restore": Cancelled} {
		inTwoShards(t, func(t *testing.T, c *cluster) {
			c.flushAll()
			p, unaffected := c.plan(Request{BeforeFlush: true}), c.plan(Request{BeforeFlush: true, Match: []string{"[cd]"}})
			roundTrip := sync.OnceFunc(func() {
				c.move(slotsOf("a"), 1, 0)
				c.do(0, "SADD a job", "SPOP a")
				c.move(slotsOf("a"), 0, 1)
			})
			if phase == "" {
				roundTrip()
			}
			result, err := p.Apply(c.ctx, func(doing string, _, _ int64) {
				if doing == phase {
					roundTrip()
				}
			})
			if wantError(t, err, ErrResharded); result.State != state {
				t.Errorf("got %+v", result)
			}
			c.expect(sets{})
			_, err = unaffected.Apply(c.ctx, nil)
			c.must(err)
			c.expect(sets{"c": "1", "d": "1"})
		})
	}
}

func TestRestoreDoesNotBeginDuringAMove(t *testing.T) {
	inTwoShards(t, func(t *testing.T, c *cluster) {
		then := c.moment()
		c.do(0, "DEL b")
		for i := range 8 {
			c.do(0, fmt.Sprintf("SETRANGE {b}%d 100000 x", i))
		}
		finish := c.startMove(slotsOf("b"), 0, 1, 100_000)
		c.await(func() bool { return c.published()[0].Undecided() })
		p := c.plan(Request{At: then})
		_, err := p.Apply(c.ctx, nil)
		if wantError(t, err, ErrResharded); finish() != "" || len(p.Summary.Notes) != 1 {
			t.Errorf("the move ended with %q, and the plan noted %q", finish(), p.Summary.Notes)
		}
		c.restore(Request{At: then, Mode: Exact})
		c.expect(fourKeys)
	})
}

// Shard 0 has finished its part and is removed, while shard 1 keeps its slots.
func TestReshardingDuringAnInterruptedRestore(t *testing.T) {
	inCluster(t, sim.ShardedOptions{Shards: 3, Nodes: 1}, func(t *testing.T, c *cluster) {
		c.do(0, "SADD b 1")
		c.do(1, "SADD c 1")
		c.flushAll()
		ctx, progress := stopAt(t, 1)
		_, err := c.plan(Request{BeforeFlush: true}).Apply(ctx, progress)
		wantError(t, err, context.Canceled)
		for _, refusal := range []string{fmt.Sprint(c.reshardTo(1)), c.startMove(slotsOf("c"), 1, 2, 0)()} {
			if !strings.Contains(refusal, "live restore") {
				t.Errorf("the resharding ended with %q", refusal)
			}
		}
		c.remove(0, 2)
		c.do(2, "SPOP b")
		if result, err := c.resume(); err != nil || result.State != Finished || result.Created != 1 || result.Unrecorded != 1 {
			t.Errorf("got %+v, %v", result, err)
		}
		c.must(c.reshardTo(1))
		c.expect(sets{"c": "1"})
	})
}

func TestResumeOrCancelOnAllShards(t *testing.T) {
	inTwoShards(t, func(t *testing.T, c *cluster) {
		c.flushAll()
		ctx, interrupt := context.WithCancel(c.ctx)
		defer interrupt()
		p, other := c.plan(Request{BeforeFlush: true}), c.plan(Request{BeforeFlush: true})
		_, err := p.Apply(ctx, func(doing string, done, _ int64) {
			if doing == "beginning the restore" && done == 1 {
				interrupt()
				synctest.Wait()
			}
		})
		wantError(t, err, context.Canceled)
		_, err = other.Apply(c.ctx, nil)
		wantError(t, err, ErrUnfinished)
		c.do(1, "CONFIG SET maxmemory 1")
		result, err := c.resume()
		if wantError(t, err, ErrMemory); result.Created != 2 || result.Steps != 4 || result.State != Unfinished {
			t.Errorf("got %+v", result)
		}
		c.do(1, "CONFIG SET maxmemory 0")
		if last, err := c.Cancel(c.ctx); err != nil || last.State != Cancelled || last.Created != 2 {
			t.Errorf("got %+v, %v", last, err)
		}
		_, err = p.Apply(c.ctx, nil)
		wantError(t, err, ErrCancelled)
		c.expect(sets{"b": "1", "c": "1"})

		// A cancellation that has reached only one shard ends the restore on the others too.
		ctx, progress := stopAt(t, 0)
		_, err = other.Apply(ctx, progress)
		wantError(t, err, context.Canceled)
		c.do(0, "LIVERESTORE CANCEL "+other.Summary.Basis.ID)
		_, err = c.resume()
		wantError(t, err, ErrCancelled)
		_, err = c.Cancel(c.ctx)
		wantError(t, err, ErrNone)
	})
}

func TestTwoProcessesApplyOnePlan(t *testing.T) {
	inTwoShards(t, func(t *testing.T, c *cluster) {
		c.flushAll()
		basis := c.plan(Request{BeforeFlush: true}).Summary.Basis
		var both sync.WaitGroup
		for range 2 {
			both.Go(func() {
				p, err := c.Replan(c.ctx, basis, nil)
				if err != nil {
					t.Error(err)
					return
				}
				defer p.Close()
				if result, err := p.Apply(c.ctx, nil); err != nil || result.Created != 4 || result.State != Finished {
					t.Errorf("got %+v, %v", result, err)
				}
			})
		}
		both.Wait()
		c.expect(fourKeys)
		for _, damage := range []func(*Basis){
			func(b *Basis) { b.Cut, b.Shards = nil, nil }, func(b *Basis) { b.Cut = nil }, func(b *Basis) { b.Cut = b.Cut[:1] },
			func(b *Basis) { b.Shards = b.Shards[1:] }, func(b *Basis) { b.Shards = slices.Concat(b.Shards[1:], b.Shards[:1]) },
		} {
			b := basis
			damage(&b)
			_, err := c.Replan(c.ctx, b, nil)
			wantError(t, err, ErrRequest)
		}
	})
}

func TestStagedKeysCanMoveAfterwards(t *testing.T) {
	inTwoShards(t, func(t *testing.T, c *cluster) {
		for shard, key := range []string{"b", "a"} {
			for range 24 {
				var text strings.Builder
				for text.Len() < 50<<10 {
					text.WriteString(rand.Text())
				}
				c.do(shard, fmt.Sprintf("SADD %s %s", key, &text), "CONFIG SET proto-max-bulk-len 1mb")
			}
		}
		want, pieces := c.data(), 0
		c.flushAll()
		_, err := c.plan(Request{BeforeFlush: true}).Apply(c.ctx, func(doing string, _, _ int64) {
			if strings.Contains(doing, "MiB sent") {
				pieces++
				c.data() // the staging key is in a slot of its shard
			}
		})
		if c.must(err); pieces < 2 {
			t.Errorf("%d pieces were staged", pieces)
		}
		c.move(slotsOf("b"), 0, 1)
		c.expect(want)
	})
}

package snapshot

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/s3segments"
)

func TestNoSnapshotUndoesARepair(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.writeRandom(testRand(1), 20)
	memory := w.memory("")
	repair, slow := Repair{Repo: w.repo, Source: memory.Shard}, *w.repo

	var name string
	slow.save = func(to io.Writer, ks *keyspace.Keyspace, o rdb.SaveOptions) (_ int64, err error) {
		if name, err = repair.PublishMemory(w.ctx, memory.Read); err != nil {
			t.Error(err)
		}
		return rdb.Save(to, ks, o)
	}
	if _, err := slow.Create(w.ctx, w.options("slow")); !errors.Is(err, ErrSuperseded) {
		t.Errorf("a snapshot that began before the repair: %v", err)
	}

	w.delete(rdbKey(name, memory.Shard.Shard))
	if _, err := w.repo.Load(w.ctx, memory.Shard.Shard, LoadOptions{Head: memory.Shard.Head}); !errors.Is(err, ErrDamaged) {
		t.Errorf("a load without the repair's file: %v", err)
	}
	if err := w.repo.RemoveAbandoned(w.ctx, name); err != nil {
		t.Fatal(err)
	}

	_, err := repair.PublishMemory(w.ctx, func(ctx context.Context, to io.Writer) (Shard, error) {
		s, err := memory.Read(ctx, to)
		w.writeRandom(testRand(2), 5)
		_, other := w.repo.Create(ctx, w.options("quick"))
		return s, errors.Join(err, other)
	})
	if !errors.Is(err, ErrSuperseded) {
		t.Errorf("a repair that a snapshot has overtaken: %v", err)
	}
}

func TestRepairStaysWhileTheLogContinuesFromIt(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.writeRandom(testRand(1), 20)
	w.live.DB(0).SetString([]byte("unlogged"), []byte("v"))
	memory := w.memory("")
	repair, heads := Repair{Repo: w.repo, Source: memory.Shard, skippedFrom: 7}, map[int]Head{memory.Shard.Shard: memory.Shard.Head}
	name, err := repair.PublishMemory(w.ctx, memory.Read)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.repo.Verify(w.ctx, name, VerifyOptions{Replay: true, Heads: heads}); err != nil {
		t.Error(err)
	}
	all, err := w.repo.List(w.ctx)
	if gaps := Unreplayable(all, memory.Shard.Shard); !slices.Equal(gaps, []s3segments.Range{{First: 7, Last: 19}}) {
		t.Errorf("gaps %v, %v", gaps, err)
	}
	w.writeRandom(testRand(2), 10)
	w.seal(30)
	if _, err := w.repo.Create(w.ctx, w.options("later")); err != nil {
		t.Fatal(err)
	}
	if w.repo.Remove(w.ctx, name) == nil {
		t.Fatal("the repair was removed")
	}
	for removed := range 2 { // the first clean-up deletes the log
		plan, err := w.repo.PlanGC(w.ctx, GCOptions{Keep: 1, Heads: heads})
		if err != nil || len(plan.Remove) != removed {
			t.Fatalf("clean-up %d: %+v, %v", removed, plan, err)
		}
		if _, err := w.repo.RunGC(w.ctx, plan, nil); err != nil {
			t.Fatal(err)
		}
	}
}

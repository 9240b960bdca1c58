package controlstate

import (
	"errors"
	"fmt"
	"net/http"
	"sync"
	"testing"

	"github.com/redoubtdb/redoubt/s3segments"
)

func TestOnlyTheCurrentEtcdWrites(t *testing.T) {
	s := newWorld(t).empty()
	s.wantCondition(None)
	rival := s.empty()
	rival.beforeUpload(func() error { return s.Save(t.Context()) })
	if err := rival.Save(t.Context()); !errors.Is(err, ErrHalted) {
		t.Fatalf("the second of two first writers: %v", err)
	}
	rival.wantHalted(Foreign)
	if _, err := rival.Restore(t.Context()); !errors.Is(err, ErrHalted) {
		t.Errorf("Restore into another installation: %v", err)
	}
	s.empty().wantHalted(Lost)

	backup, twin := s.clone(), s.clone()
	s.put(tokensPrefix+"a", "1")
	twin.put(tokensPrefix+"b", "1")
	twin.beforeUpload(func() error { return s.Save(t.Context()) })
	if err := twin.Save(t.Context()); !errors.Is(err, ErrHalted) {
		t.Fatalf("a clone that lost the race for a generation: %v", err)
	}
	backup.wantHalted(Outdated)

	s.empty().mustRecover()
	s.wantHalted(Superseded)
}

func TestDelayedUploadUndoesNoRevocation(t *testing.T) {
	s := newWorld(t).empty()
	s.mustSave()
	s.put(tokensPrefix+"a", "1")
	slow := s.on(s.etcd)
	slow.beforeUpload(func() error {
		s.delete(tokensPrefix) // the state equals the newest generation again
		return s.Save(t.Context())
	})
	slow.mustSave()
	if s.saved()[tokensPrefix+"a"] != nil {
		t.Error("the revoked token is in the copy")
	}
}

func TestPruning(t *testing.T) {
	s := newWorld(t).empty()
	s.mustSave()
	twin := s.clone()
	twin.put(tokensPrefix+"b", "1")
	twin.beforeUpload(func() error {
		for i := range keptGenerations + 1 {
			s.put(tokensPrefix+"a", fmt.Sprint(i))
			s.mustSave()
		}
		s.mustSave() // unchanged
		if all, err := s.generations(t.Context()); len(all) != keptGenerations || all[0] != 3 {
			t.Errorf("generations %v, %v", all, err)
		}
		return nil
	})
	if err := twin.Save(t.Context()); !errors.Is(err, ErrHalted) {
		t.Errorf("an upload under a pruned number: %v", err)
	}
}

func TestConcurrentWriters(t *testing.T) {
	s := newWorld(t).empty()
	var all sync.WaitGroup
	for i := range 3 {
		writer := s.on(s.etcd)
		all.Go(func() {
			for j := range 5 {
				key := fmt.Sprint(tokensPrefix, i, j)
				writer.put(key, "1")
				if err := writer.Save(t.Context()); err != nil || writer.saved()[key] == nil {
					t.Errorf("%s is not saved: %v", key, err)
				}
			}
		})
	}
	all.Wait()
}

func TestDamagedGenerationIsNotSkipped(t *testing.T) {
	s, ctx := newWorld(t).empty(), t.Context()
	s.put(tokensPrefix+"a", "1")
	s.mustSave()
	s.delete(tokensPrefix)
	s.mustSave()
	must(t, s.store.Put(ctx, objectKey(2), []byte("{"), s3segments.PutOptions{}))
	if _, err := s.empty().Restore(ctx); !errors.Is(err, ErrDamaged) {
		t.Fatalf("Restore: %v", err)
	}
	for _, gone := range [][]string{{objectKey(2)}, {objectKey(1), objectKey(2)}} {
		must(t, s.store.Delete(ctx, gone...))
		if s.mustSave(); len(s.saved()) > 0 {
			t.Errorf("after deleting %v: %v", gone, s.saved())
		}
	}
}

func TestKeeperDuringAnOutage(t *testing.T) {
	s, ctx := newWorld(t).empty(), t.Context()
	k := NewKeeper(s.Backup)
	s.put(tokensPrefix+"a", "1")
	must(t, k.saveIfDue(ctx))
	s.server.Kill(0)
	backup := s.server.SaveData()
	s.server.Restart(0)
	s.server.WaitReady(0)

	outage := func(*http.Request) error { return errInjected }
	s.intercept(outage)
	s.delete(tokensPrefix)
	if k.Save(ctx) == nil {
		t.Fatal("saved during an outage")
	}
	must(t, k.Check(ctx))
	must(t, NewKeeper(s.Backup).Check(ctx))
	lost := s.empty()
	lost.intercept(outage)
	if err := NewKeeper(lost.Backup).Check(ctx); !errors.Is(err, ErrHalted) {
		t.Errorf("an empty etcd: %v", err)
	}
	s.before.Store(nil)
	if must(t, k.saveIfDue(ctx)); len(s.saved()) > 0 {
		t.Fatal("the revocation was not saved after the outage")
	}

	s.intercept(outage)
	s.server.Kill(0)
	s.server.PutBack(backup)
	s.server.Restart(0)
	s.server.WaitReady(0)
	if err := k.Check(ctx); !errors.Is(err, ErrHalted) {
		t.Errorf("a restored etcd: %v", err)
	}
	s.before.Store(nil)
	s.mustRecover()
	must(t, k.Check(ctx))
}

package snapshot

import (
	"errors"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/badobjects"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// faultyWorld is a world under virtual time whose objects can become unreadable.
type faultyWorld struct {
	*world
	*badobjects.Transport
}

// withOldSnapshot runs a test on ten sealed entries and their snapshot, "old".
func withOldSnapshot(t *testing.T, test func(*testing.T, faultyWorld)) {
	bubble.Test(t, func(t *testing.T) {
		cfg := memoryObjects(t)
		bad := &badobjects.Transport{Next: cfg.Transport}
		cfg.Transport = bad
		w := faultyWorld{newWorldOn(t, t.Context(), cfg, "testing"), bad}
		w.seal(w.grow())
		w.automatic("old")
		test(t, w)
	})
}

// withEachFault runs it for each way to make a snapshot unreadable.
func withEachFault(t *testing.T, test func(t *testing.T, w faultyWorld, hide func(name string))) {
	for _, f := range badobjects.All {
		for _, file := range []string{"/0000.rdb", manifestFile} {
			t.Run(string(f)+file, func(t *testing.T) {
				withOldSnapshot(t, func(t *testing.T, w faultyWorld) { test(t, w, func(name string) { w.Break(name+file, f) }) })
			})
		}
	}
}

// grow writes ten entries an hour later, and returns the last.
func (w faultyWorld) grow() (seq uint64) {
	time.Sleep(time.Hour)
	for range 10 {
		seq = w.write("0 RPUSH list x").Seq
	}
	return seq
}

func (w faultyWorld) automatic(name string) {
	w.t.Helper()
	o := w.options(name)
	o.Source = Automated
	if _, err := w.repo.Create(w.ctx, o); err != nil {
		w.t.Fatal(err)
	}
}

func (w faultyWorld) planCleanUp(o GCOptions) *Plan {
	w.t.Helper()
	o.Heads, o.Automated = map[int]Head{0: w.log}, true
	p, err := w.repo.PlanGC(w.ctx, o)
	if err != nil {
		w.t.Fatal(err)
	}
	return p
}

func TestUnreadableSnapshotIsPassedOver(t *testing.T) {
	withEachFault(t, func(t *testing.T, w faultyWorld, hide func(string)) {
		w.seal(w.grow())
		w.automatic("new")
		hide("new")
		if l := w.mustLoad(); l.Snapshot.Name != "old" || l.Position.Seq != 20 || len(l.Refused) != 1 || errors.Is(l.Refused[0], ErrDamaged) {
			t.Errorf("loaded %+v", l)
		}
		w.grow()
		w.automatic("next")
	})
}

func TestOutageIsNeitherDamagedNorUnreadable(t *testing.T) {
	withOldSnapshot(t, func(t *testing.T, w faultyWorld) {
		m := w.create("new")
		w.Break("", badobjects.CutBody)
		_, err := w.repo.restore(w.ctx, candidate{m, &m.Shards[0]}, w.repo.o.Keyspace, nil)
		for _, err := range []error{err, CheckFiles(w.ctx, w.repo, m)} {
			if Classify(err) != s3segments.FaultOutage {
				t.Error(err)
			}
		}
	})
}

func TestUnreadableSnapshotStillProvesItsEntries(t *testing.T) {
	withEachFault(t, func(t *testing.T, w faultyWorld, hide func(string)) {
		w.grow()
		w.automatic("unsealed")
		hide("unsealed")
		w.goOn(w.mustLoad())
		if rec, err := w.repo.Recover(w.ctx, 0, RecoverOptions{}); !isUnreadable(err) {
			t.Errorf("a recovery gives up its entries: %+v, %v", rec, err)
		}
		if bases, err := Bases(w.ctx, w.repo, 0, math.MaxUint64); err == nil && bases[0].Name != "unsealed" {
			t.Errorf("a promotion would end the log at %s", bases[0].Name)
		}
		w.log.entries = w.log.entries[:15] // etcd is restored from a backup
		_, err := w.load()
		for _, err := range []error{err, w.repo.CheckHistory(w.ctx, 0, w.log)} {
			if !errors.Is(err, ErrEtcdBehind) {
				t.Errorf("with an outdated etcd: %v", err)
			}
		}
	})
}

func TestUnreadableRepairIsNeverPassedOver(t *testing.T) {
	test := func(t *testing.T, w faultyWorld, hide func(string)) {
		time.Sleep(time.Second)
		w.live.DB(0).SetString([]byte("unlogged"), []byte("v"))
		w.digest[10] = w.live.Digest().String()
		memory := w.memory("saved")
		name, err := (&Repair{Repo: w.repo, Source: memory.Shard}).PublishMemory(w.ctx, memory.Read)
		if err != nil {
			t.Fatal(err)
		}
		hide(name)
		_, loadErr := w.load()
		if _, err := w.repo.Create(w.ctx, w.options("next")); !Classify(err).OfObject() || !Classify(loadErr).OfObject() {
			t.Fatalf("the rejected data was used: load: %v; create: %v", loadErr, err)
		}
		time.Sleep(time.Second)
		if _, err := w.repo.CreateFromNode(w.ctx, memory); err != nil {
			t.Fatal(err)
		}
		w.mustLoad()
	}
	withEachFault(t, test)
	withOldSnapshot(t, func(t *testing.T, w faultyWorld) {
		test(t, w, func(name string) { w.put(manifestKey(name), []byte("{")) })
	})
	withOldSnapshot(t, func(t *testing.T, w faultyWorld) {
		test(t, w, func(name string) { // nothing says where it stands
			w.Break(manifestKey(name), badobjects.Denied)
			w.Break(rdbKey(name, 0), badobjects.Denied)
		})
	})
}

func TestUnreadableSnapshotCausesNoDeletion(t *testing.T) {
	withEachFault(t, func(t *testing.T, w faultyWorld, hide func(string)) {
		w.delete(w.keys("shards/0000/segments/")...)
		w.seal(w.grow())
		w.automatic("new")
		for _, c := range []struct {
			hidden string
			o      GCOptions
		}{
			{"new", GCOptions{Keep: 1}},
			{"new", GCOptions{Keep: 1, Quick: true}},
			{"old", GCOptions{Keep: 2}},
			{"old", GCOptions{Keep: 1, Retention: Retention{For: 24 * time.Hour}}},
		} {
			w.Heal()
			hide(c.hidden)
			if p := w.planCleanUp(c.o); p.Objects() > 0 {
				t.Errorf("%+v: removes %v and deletes %v", c, p.Remove, p.Delete)
			}
		}
		if names, err := w.repo.Retained(w.ctx, 0, Retention{For: 24 * time.Hour}); !slices.Contains(names, "old") {
			t.Errorf("retained: %v, %v", names, err)
		}
		if p := w.planCleanUp(GCOptions{Keep: 1}); len(p.Delete) != 1 {
			t.Errorf("it holds the log after it has expired: %+v", p)
		}
	})
}

func TestUnreadableSegmentKeepsItsCopy(t *testing.T) {
	withOldSnapshot(t, func(t *testing.T, w faultyWorld) {
		w.delete(w.keys("shards/0000/segments/")...)
		before, last := w.log.sealed, w.grow()
		w.seal(last - 1)
		w.log.sealed = before // as if the primary had been deposed before the trim
		w.seal(last)
		time.Sleep(2 * DefaultGrace)
		w.Break(w.log.sealed.Segment, badobjects.Unavailable)
		if p := w.planCleanUp(GCOptions{Keep: 1}); p.Objects() > 0 {
			t.Errorf("deletes %v", p.Delete)
		}
		w.Heal()
		if p := w.planCleanUp(GCOptions{Keep: 1}); len(p.Delete) != 1 {
			t.Errorf("with both readable, it deletes %v", p.Delete)
		}
	})
}

func TestCheckerReportsAnUnreadableSegmentWhileItLasts(t *testing.T) {
	withOldSnapshot(t, func(t *testing.T, w faultyWorld) {
		for range 3 {
			w.seal(w.grow())
		}
		c := w.repo.Checker(0)
		round := func() *Loss {
			readErr := c.ReadOne(w.ctx)
			loss, err := c.Look(w.ctx, 40)
			if err := errors.Join(readErr, err); err != nil {
				t.Fatal(err)
			}
			return loss
		}
		round()
		w.Break(w.keys("shards/0000/segments/")[1], badobjects.CutBody)
		if loss := round(); loss == nil || loss.Ranges() != "11 to 20" {
			t.Errorf("loss: %v", loss)
		}
		w.Heal()
		if loss := round(); loss != nil {
			t.Errorf("after it has returned: %v", loss)
		}
	})
}

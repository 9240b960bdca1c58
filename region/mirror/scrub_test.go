package mirror

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
	"github.com/redoubtdb/redoubt/test/keytest"
)

const onlyFile, onlyManifest = "snapshots/only/0000.rdb", "snapshots/only/manifest.json"

func (s *site) scrub() scrub.Status {
	s.t.Helper()
	st, err := scrub.Shard(s.t.Context(), s.Cluster, 0, scrub.Options{})
	must(s.t, err)
	return st
}

func (s *site) cleanUp() {
	plan, err := s.Snapshots.PlanGC(s.t.Context(), snapshot.GCOptions{Keep: 1, Quick: true, Heads: map[int]snapshot.Head{0: s.Shard(0).Fence}})
	must(s.t, err)
	_, err = s.Snapshots.RunGC(s.t.Context(), plan, nil)
	must(s.t, err)
}

func (s *site) get(key string) []byte {
	s.t.Helper()
	b, err := s.Store.Get(s.t.Context(), key)
	must(s.t, err)
	return b
}

// restorableFrom names the snapshot from which on the shard is reported as restorable.
func (s *site) restorableFrom() string {
	reach, err := s.Snapshots.Reach(s.t.Context(), 0, s.Shard(0).Fence)
	if must(s.t, err); reach == nil {
		return "nothing"
	}
	return reach.Snapshot
}

// oneSnapshot leaves an encrypted shard with one snapshot, and returns the three segments after it.
func (s *site) oneSnapshot() []string {
	s.useKey(keytest.File(s.t))
	s.rotate()
	s.segment(0)
	s.snapshot("only")
	s.cleanUp()
	return []string{s.segment(0), s.segment(0), s.segment(0)}
}

func (s *site) scrubMirror() *ScrubStatus {
	s.t.Helper()
	request, err := scrub.Request(s.t.Context(), s.Etcd, name)
	must(s.t, err)
	time.Sleep(5 * time.Second)
	st := s.status().Scrub
	if st.Request != request || st.Error != "" {
		s.t.Fatalf("request %d: %+v", request, st)
	}
	return st
}

func TestEachBucketRepairsTheOther(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		keys := append(a.oneSnapshot(), onlyFile, onlyManifest, a.list(bucketkeys.DataKeys(0))[0])
		b.master = a.master
		run(t, a.copier(b))
		time.Sleep(10 * time.Second)
		found := 0
		for _, key := range keys {
			for _, fault := range []func(*site, string){(*site).damage, (*site).remove} {
				want := a.get(key)
				fault(b, key)
				if st := a.scrubMirror(); st.Found <= found || len(st.Damage) > 0 || !bytes.Equal(b.get(key), want) {
					t.Fatalf("%s in the mirror: %+v", key, st)
				}
				found = a.status().Scrub.Found

				fault(a, key)
				if st := a.scrub(); !st.Critical() {
					t.Fatalf("%s in the source: %+v", key, st)
				}
				time.Sleep(8 * time.Second)
				records, err := scrub.Read(t.Context(), a.Etcd, name)
				if must(t, err); len(records.Shards[0].Damage) > 0 || !bytes.Equal(a.get(key), want) || a.restorableFrom() != "only" {
					t.Fatalf("%s in the source: %+v", key, records)
				}
			}
		}
		b.wantCopyOf(a)
	})
}

func TestDamagedSpilledEntryIsFound(t *testing.T) {
	for _, fault := range []func(*site, string){(*site).damage, (*site).remove} {
		twoSites(t, func(t *testing.T, a, _ *site) {
			incompressible := make([]byte, 2<<20)
			_, _ = rand.NewChaCha8([32]byte{}).Read(incompressible) // never fails
			a.writeValue(0, incompressible)
			if st := a.scrub(); len(st.Damage) > 0 {
				t.Fatalf("before the fault: %+v", st)
			}
			fault(a, last(a.list("shards/0000/spills/")))
			if st := a.scrub(); !st.Critical() || st.Damage[0].Kind != damage.Head {
				t.Errorf("%+v", st)
			}
		})
	}
}

func TestMirrorIsScrubbedByDefault(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		lost := a.segment(0)
		a.segment(0)
		stop := run(t, a.copier(b))
		time.Sleep(10 * time.Second)
		stop()
		time.Sleep(time.Hour - 30*time.Second) // a restart does not postpone the first pass
		run(t, a.copier(b))
		time.Sleep(10 * time.Second)
		b.remove(lost)
		time.Sleep(20 * time.Second)
		b.wantCopyOf(a)
	})
}

func TestDamagedCatalog(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		a.set("parameters/p", strings.Repeat("x", 1000)) // so that the flipped bit changes a value
		stop := run(t, a.copier(b))
		time.Sleep(10 * time.Second)
		b.damage(last(b.list(catalogPrefix)))
		if st := a.scrubMirror(); st.Found != 1 {
			t.Errorf("%+v", st)
		}
		stop()
		must(t, a.copier(b).Once(t.Context()))

		key := last(b.list(catalogPrefix))
		must(t, b.Store.Put(t.Context(), key, []byte("{"), s3segments.PutOptions{}))
		if err := a.copier(b).Once(t.Context()); err == nil || !strings.Contains(err.Error(), "delete it") {
			t.Fatal(err)
		}
	})
}

func TestHoleInTheMirrorDoesNotBlameEtcd(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		segments, c := a.oneSnapshot(), a.copier(b)
		must(t, c.Once(t.Context()))
		b.remove(segments[1])
		wantError(t, c.dest.cleanUp(t.Context()), errHole)
	})
}

func TestRepairNeedsTheRecordedChecksum(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		time.Sleep(time.Second)
		other := newSite(t) // has intact objects of the same names
		other.segment(0)
		other.oneSnapshot()
		segment := a.oneSnapshot()[1]
		run(t, a.copier(b))
		time.Sleep(10 * time.Second)
		for _, key := range []string{segment, onlyFile} {
			must(t, b.Store.Put(t.Context(), key, other.get(key), s3segments.PutOptions{}))
			a.remove(key)
		}
		a.scrub()
		time.Sleep(10 * time.Second)
		if st := a.scrub(); len(st.Damage) != 2 || a.has(segment) || a.has(onlyFile) {
			t.Fatalf("%+v", st)
		}
	})
}

func TestDamageLimitsTheRestorableTimes(t *testing.T) {
	twoSites(t, func(t *testing.T, a, _ *site) {
		segments := a.oneSnapshot()
		expect := func(from string, findings int) {
			t.Helper()
			st, lost := a.scrub(), from == "nothing"
			if got := a.restorableFrom(); got != from || len(st.Damage) != findings || st.Critical() != lost || st.NeedsSnapshot != lost {
				t.Fatalf("restorable from %s, want %s: %+v", got, from, st)
			}
		}
		for _, from := range []string{"nothing", "newer"} {
			for _, key := range []string{onlyFile, segments[1]} {
				a.damage(key)
				expect(from, 1)
				a.damage(key) // flips the bit back
				expect("only", 0)
			}
			if from == "nothing" {
				a.snapshot("newer")
			}
		}
	})
}

// The clean-up runs before each request of a pass in turn, and so does an outage.
func TestScrubRaisesNoFalseAlarm(t *testing.T) {
	twoSites(t, func(t *testing.T, a, _ *site) {
		a.oneSnapshot()
		for turn, reached := int64(1), true; reached; turn++ {
			time.Sleep(time.Second)
			reached = false
			at := a.local.requests.Load() + turn
			a.local.intercept(func(*http.Request) error {
				if a.local.requests.Load() >= at {
					return errors.New("unavailable")
				}
				return nil
			})
			_, _ = scrub.Shard(t.Context(), a.Cluster, 0, scrub.Options{})
			at = a.local.requests.Load() + turn
			a.local.intercept(func(*http.Request) error {
				if a.local.requests.Load() == at {
					reached = true
					a.snapshot(fmt.Sprint("s", turn))
					a.cleanUp()
					a.segment(0)
					a.segment(0)
				}
				return nil
			})
			st := a.scrub()
			if a.local.before.Store(nil); st.Found > 0 || a.has(damage.Prefix) {
				t.Fatalf("before request %d: %+v", turn, st)
			}
		}
	})
}

func TestScrubberKeepsItsScheduleAndRate(t *testing.T) {
	twoSites(t, func(t *testing.T, a, _ *site) {
		a.oneSnapshot()
		a.damage(onlyFile)
		reads, began := 0, time.Now()
		a.local.intercept(func(r *http.Request) error {
			if time.Since(began) < time.Hour {
				t.Errorf("a new cluster is scrubbed after %v", time.Since(began))
			}
			if strings.HasSuffix(r.URL.Path, ".seg") {
				reads++
			}
			return nil
		})
		ctx, stop := context.WithTimeout(t.Context(), 2*time.Hour)
		defer stop()
		s := &scrub.Scrubber{Schedule: scrub.Schedule{Interval: scrub.DefaultInterval, Rate: 4 << 10}, Cluster: a.Cluster}
		s.AfterPass = func(context.Context) { time.Sleep(2 * scrub.PollEvery) }
		var health scrub.Health
		s.Replace = func(context.Context) error {
			health = s.Health()
			stop()
			return nil
		}
		s.Run(ctx)
		if took := health.Verified.Sub(began) - time.Hour; health.Damaged != 1 || reads != 3 || took < 5*time.Minute || took > 6*time.Minute {
			t.Fatalf("%+v after %v and %d segments", health, took, reads)
		}
	})
}

func TestScrubberAwaitsTheSnapshotThatItHasRequested(t *testing.T) {
	twoSites(t, func(t *testing.T, a, _ *site) {
		a.oneSnapshot()
		a.damage(onlyFile)
		ctx, stop := context.WithTimeout(t.Context(), 2*time.Hour)
		defer stop()
		const attemptFailsAfter = 20 * time.Second
		var requests []time.Time
		s := &scrub.Scrubber{Schedule: scrub.Schedule{Interval: time.Minute, Rate: scrub.DefaultRate}, Cluster: a.Cluster}
		s.AfterPass = func(context.Context) {}
		s.Replacing = func(context.Context) bool { return requests != nil && time.Since(requests[0]) < attemptFailsAfter }
		s.Replace = func(context.Context) error {
			if requests = append(requests, time.Now()); len(requests) == 2 {
				stop()
			}
			return nil
		}
		s.Run(ctx)
		if len(requests) != 2 || requests[1].Sub(requests[0]) < attemptFailsAfter {
			t.Fatalf("snapshots were requested at %v", requests)
		}
	})
}

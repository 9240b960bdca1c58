package mirror

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
)

func TestScrubWithoutBudgetForOldObjects(t *testing.T) {
	const newerFile = "snapshots/newer/0000.rdb"
	for name, c := range map[string]struct {
		fault    func(a *site, old, recent string)
		found    int
		critical bool
	}{
		"old objects wait":       {func(a *site, old, _ string) { a.damage(old); a.damage(onlyFile) }, 0, false},
		"a missing one does not": {func(a *site, old, _ string) { a.remove(old) }, 1, false},
		"nor does a short one": {func(a *site, _, _ string) {
			must(a.t, a.Store.Put(a.t.Context(), onlyFile, nil, s3segments.PutOptions{}))
		}, 1, false},
		"the recent log":        {func(a *site, _, recent string) { a.damage(recent) }, 1, true},
		"the newest snapshot":   {func(a *site, _, _ string) { a.damage(newerFile) }, 1, false},
		"and the one before":    {func(a *site, _, _ string) { a.damage(newerFile); a.damage(onlyFile) }, 2, true},
		"and the log before it": {func(a *site, old, _ string) { a.damage(newerFile); a.damage(old) }, 2, true},
	} {
		twoSites(t, func(t *testing.T, a, _ *site) {
			old := a.oneSnapshot()[1]
			a.snapshot("newer")
			c.fault(a, old, a.segment(0))
			for range 2 { // the second pass keeps the findings
				st, err := scrub.Shard(t.Context(), a.Cluster, 0, scrub.Options{Budget: &scrub.Budget{Paced: 1}})
				if must(t, err); len(st.Damage) != c.found || st.Critical() != c.critical {
					t.Errorf("%s: %+v", name, st)
				}
			}
		})
	}
}

// scrubEveryMinute runs the scrubber of a primary until the test ends.
func (s *site) scrubEveryMinute(rate int64) {
	scrubber := &scrub.Scrubber{Schedule: scrub.Schedule{Interval: time.Minute, Rate: rate}, Cluster: s.Cluster, AfterPass: func(context.Context) {}}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		scrubber.Run(s.t.Context())
	}()
	s.t.Cleanup(func() { <-ended })
}

func TestScheduledScrubsReachOldObjects(t *testing.T) {
	twoSites(t, func(t *testing.T, a, _ *site) {
		old := a.oneSnapshot()[1]
		a.snapshot("newer")
		a.damage(old)
		a.damage(onlyFile)
		a.scrubEveryMinute(4 << 10) // about one object a minute
		time.Sleep(time.Hour)
		if records, err := scrub.Read(t.Context(), a.Etcd, name); len(records.Shards[0].Damage) != 2 || records.Shards[0].Unread == 0 {
			t.Errorf("%+v: %v", records, err)
		}
	})
}

func TestScheduledScrubReadsPartOfAMirror(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		value, random := make([]byte, 5<<20), rand.NewChaCha8([32]byte{})
		_, _ = random.Read(value) // never fails
		a.writeValue(0, value)
		a.segment(0)
		for i := range 5 {
			a.snapshot(fmt.Sprint("s", i))
		}
		a.scrubEveryMinute(scrub.DefaultRate)
		run(t, a.copier(b))
		time.Sleep(90 * time.Second)
		if st := a.status(); st.Scrub.Unread < 5<<20 || len(st.Scrub.Rotations) != 1 || st.Received < 15<<20 || st.Received > st.Sent {
			t.Errorf("%+v, %+v", st, st.Scrub)
		}
		if st := a.scrubMirror(); st.Unread != 0 || len(st.Rotations) != 1 {
			t.Errorf("on request: %+v", st)
		}
	})
}

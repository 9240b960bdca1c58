package mirror

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
	"github.com/redoubtdb/redoubt/test/badobjects"
)

func (s *site) recheck() scrub.Status {
	s.t.Helper()
	st, err := scrub.Shard(s.t.Context(), s.Cluster, 0, scrub.Options{Recheck: true})
	must(s.t, err)
	return st
}

func TestUnreadableObjectIsReportedWhileItLasts(t *testing.T) {
	twoSites(t, func(t *testing.T, a, _ *site) {
		segment, dataKey := a.oneSnapshot()[1], a.list(bucketkeys.DataKeys(0))[0]
		for _, key := range []string{segment, onlyFile, onlyManifest, dataKey} {
			for _, fault := range badobjects.All {
				a.bad.Break(key, fault)
				st, records := a.scrub(), len(a.list(damage.Prefix))
				if len(st.Damage) != 1 || !st.Critical() || !st.Damage[0].Unreadable || st.Damage[0].Key != key || st.NeedsSnapshot != (key != dataKey) {
					t.Fatalf("%s, %s: %+v", key, fault, st)
				}
				if st := a.recheck(); !st.Critical() || a.restorableFrom() != "nothing" || len(a.list(damage.Prefix)) != records {
					t.Fatalf("%s, %s, checked again: %+v, records %v", key, fault, st, a.list(damage.Prefix))
				}
				a.bad.Heal()
				if st := a.recheck(); len(st.Damage) > 0 || a.restorableFrom() != "only" {
					t.Fatalf("%s, after %s: %+v", key, fault, st)
				}
			}
		}
	})
}

func TestScrubContinuesAfterAnUnreadableObject(t *testing.T) {
	twoSites(t, func(t *testing.T, a, _ *site) {
		segment := a.oneSnapshot()[1]
		a.snapshot("newer")
		a.bad.Break(onlyFile, badobjects.Archived)
		a.damage(segment)
		for range 2 {
			st := a.scrub()
			listed, err := damage.List(t.Context(), a.Store, damage.Prefix)
			must(t, err)
			found, err := listed.Findings(t.Context(), a.Store, 0)
			if must(t, err); len(found) != 2 || !found[0].Unreadable || found[1].Unreadable || st.Critical() || st.NeedsSnapshot {
				t.Fatalf("stored %+v of %+v", found, st)
			}
			a.bad.Break(last(a.list(damage.Prefix)), badobjects.Unavailable)
		}
	})
}

func TestUnreadableOwnerIsCriticalAndAnOutageIsNot(t *testing.T) {
	twoSites(t, func(t *testing.T, a, _ *site) {
		for key, critical := range map[string]bool{"": false, last(a.list("shards/0000/owners/")): true} {
			a.bad.Break(key, badobjects.Unavailable)
			if st, err := scrub.Shard(t.Context(), a.Cluster, 0, scrub.Options{}); err == nil || st.Critical() != critical {
				t.Errorf("%q: %+v, %v", key, st, err)
			}
			a.bad.Heal()
			if st := a.recheck(); len(st.Damage) > 0 || st.Error != "" {
				t.Errorf("after %q: %+v", key, st)
			}
		}
	})
}

func TestMirrorOverwritesUnreadableObjects(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		keys := append(a.oneSnapshot()[1:], onlyFile, onlyManifest, a.list(bucketkeys.DataKeys(0))[0])
		b.master = a.master
		run(t, a.copier(b))
		time.Sleep(10 * time.Second)
		for _, key := range keys {
			a.bad.Break(key, badobjects.Unavailable)
			a.scrub()
			time.Sleep(15 * time.Second)
			a.get(key)
		}
		for _, key := range append(keys, last(b.list(catalogPrefix))) {
			b.bad.Break(key, badobjects.Archived)
			if found, st := a.status().Scrub.Found, a.scrubMirror(); st.Found <= found || len(st.Damage) > 0 {
				t.Fatalf("%s in the mirror: %+v", key, st)
			}
		}
		b.wantCopyOf(a)
	})
}

func TestMirrorContinuesAfterUnreadableObjects(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		c := a.copier(b)
		must(t, c.Once(t.Context()))
		a.snapshot("only")
		segment := a.segment(0)
		a.snapshot("newer")
		a.segment(0)
		a.bad.Break(segment, badobjects.CutBody)
		a.bad.Break(onlyFile, badobjects.Archived)
		run(t, c)
		time.Sleep(time.Minute)
		if b.wantCopyOf(a); a.status().Error != "" || b.has(onlyManifest) {
			t.Fatalf("%+v", a.status())
		}
		a.bad.Heal()
		if time.Sleep(retryUnreadable + scanEvery); !b.has(onlyManifest) {
			t.Error("the snapshot was not copied after it had returned")
		}
	})
}

package mirror

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
	"github.com/redoubtdb/redoubt/test/keytest"
)

func TestRetentionIsTheMirrorsOwn(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		cfg := a.config(b)
		cfg.Retention = Retention{Keep: 1, Log: snapshot.Retention{For: time.Minute}, Backups: 10 * time.Minute}
		want := func(present bool, prefixes ...string) {
			t.Helper()
			c := New(cfg)
			must(t, New(cfg).Once(t.Context()))
			must(t, inTurn(t.Context(), c.Flush, c.snapshots.copy)) // must copy nothing again
			for _, prefix := range prefixes {
				if b.has(prefix) != present {
					t.Fatalf("want %s present: %v, among %v", prefix, present, b.list(""))
				}
			}
			b.wantCopyOf(a)
		}
		deleted, kept := a.segment(0), a.segment(0)
		want(true, deleted, kept)
		for _, called := range []string{"deleted", "unwanted", "backup", "automatic.1", "automatic.2"} {
			a.segment(0)
			a.snapshot(called)
			want(true, "snapshots/"+called)
		}
		a.remove(deleted)
		a.remove("snapshots/deleted")
		want(true, deleted, "snapshots/deleted")
		b.remove("snapshots/unwanted")
		time.Sleep(2 * time.Minute)
		want(false, deleted, kept, "snapshots/automatic.1", "snapshots/unwanted")
		want(true, "snapshots/deleted", "snapshots/backup")

		const own = "snapshots/backup/manifest.json" // as if a standby had created it
		manifest, err := b.Store.Get(t.Context(), own)
		must(t, errors.Join(err, b.Store.Put(t.Context(), own, manifest, s3segments.PutOptions{})))
		time.Sleep(10 * time.Minute)
		want(false, "snapshots/deleted")
		want(true, own, "snapshots/automatic.2")
	})
}

func TestCopySnapshot(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		key := keytest.File(t)
		a.useKey(key)
		b.useKey(key)
		a.rotate()
		copyTo := func(to *site) error {
			_, err := CopySnapshot(t.Context(), a.config(to).Source, "s", snapshot.Copy{To: to.Store, TempDir: t.TempDir()})
			return err
		}
		wantError(t, copyTo(b), snapshot.ErrNotFound)
		a.snapshot("s")
		must(t, errors.Join(copyTo(b), copyTo(b)))
		b.wantCopyOf(a)
		if err := copyTo(a); err == nil {
			t.Error("a snapshot was copied into a cluster's folder")
		}
		a.remove("snapshots/")
		a.snapshot("s")
		wantError(t, copyTo(b), snapshot.ErrNameTaken)
		b.remove("snapshots/s/manifest.json")
		wantError(t, copyTo(b), snapshot.ErrNameTaken)
	})
}

func TestSnapshotWithAReusedNameIsMirroredAlongsideTheFirst(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		key := keytest.File(t)
		a.useKey(key)
		b.useKey(key)
		a.rotate()
		var originals []*snapshot.Manifest
		for range 2 {
			time.Sleep(time.Second)
			a.remove("snapshots/nightly/")
			a.segment(0)
			a.snapshot("nightly")
			m, err := a.Snapshots.Show(t.Context(), "nightly")
			must(t, errors.Join(err, a.copier(b).Once(t.Context()), a.copier(b).Once(t.Context())))
			originals = append(originals, m)
		}
		catalog, err := ReadCatalog(t.Context(), b.Cluster)
		must(t, err)
		for i, called := range []string{"nightly", datedName("nightly", originals[1].CreatedAt)} {
			m, err := b.Snapshots.Show(t.Context(), called)
			if must(t, err); m.Shards[0].Position != originals[i].Shards[0].Position {
				t.Errorf("%s is at %v, want %v", called, m.Shards[0].Position, originals[i].Shards[0].Position)
			}
			if i == 1 && !catalog.hasCopied(m) {
				t.Errorf("%s would be copied back after a switchover", called)
			}
		}
		if r, err := (&scrub.Pass{Store: b.Store, Guard: func(context.Context) error { return nil }, Expect: func(context.Context) (scrub.Expected, error) {
			return scrub.Expected{}, nil
		}}).Run(t.Context()); err != nil || len(r.Damage) > 0 {
			t.Errorf("a scrub of the copies: %+v, %v", r, err)
		}
		b.remove("shards/0000/segments/")
		b.wantCopyOf(a)
		must(t, snapshot.CheckName(datedName(strings.Repeat("n", 100), time.Now())))
	})
}

package mirror

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/ownership"
)

// mirrorServer mirrors a cluster with its installation, and reports whether that has arrived.
func mirrorServer(a, b *site, term uint64) (*Copier, bool) {
	ctx, cfg := a.t.Context(), a.config(b)
	cfg.Term, cfg.Server = term, a.Store.Folder(ServerFolder)
	must(a.t, cfg.Control.Put(ctx, numbered(statePrefix, 1), []byte("state"), s3segments.PutOptions{}))
	must(a.t, cfg.Server.Put(ctx, "generations/1.json", []byte("{}"), s3segments.PutOptions{}))
	c := New(cfg)
	must(a.t, c.Once(ctx))
	return c, b.has("mirror/_server/generations/")
}

func (s *site) wantMirror(want bool) {
	s.t.Helper()
	if got, err := IsMirror(s.t.Context(), s.Store); got != want || err != nil {
		s.t.Fatalf("IsMirror: %v, %v", got, err)
	}
}

func TestMirrorOfAnyTermIsRecovered(t *testing.T) {
	for _, term := range []uint64{0, 3} {
		twoSites(t, func(t *testing.T, a, b *site) {
			a.set("users/app", "rules")
			c, copied := mirrorServer(a, b, term)
			if !copied {
				t.Errorf("the mirror of term %d lacks the installation", term)
			}
			for range 2 { // the first attempt is interrupted after it has taken a shard
				b.wantMirror(true)
				must(t, TakeOver(t.Context(), b.Cluster))
				b.own()
			}
			b.wantSettings(map[string]string{"users/app": "rules"})
			wantError(t, c.Flush(t.Context()), ErrFenced)
			must(t, Adopt(t.Context(), b.Store))
			b.wantMirror(false)
			later := a.config(b)
			later.Term = term + 1
			wantError(t, New(later).Flush(t.Context()), ErrOtherHistory)
		})
	}
}

// own makes the site's etcd the owner of shard 0.
func (s *site) own() {
	_, err := ownership.Shard{Etcd: s.Shard(0).Fence, Objects: s3segments.NewShard(s.Store, 0)}.TakeOver(s.t.Context())
	must(s.t, err)
}

func TestMirrorInUseIsNotRecovered(t *testing.T) {
	standby := func(b *site) {
		r, err := pairing.Orphan(pairing.Side{NewID: "b"}, 3, time.Now())
		must(b.t, errors.Join(err, pairstore.Open(b.remote).Append(b.t.Context(), r)))
	}
	for what, c := range map[string]struct {
		term uint64
		use  func(*site)
	}{
		"standby":                         {3, standby},
		"standby of an unpaired source":   {0, standby},
		"standby that wins a race":        {3, func(b *site) { b.local.beforePut("pair/", func() { standby(b) }) }},
		"recovered by an earlier release": {3, (*site).own},
	} {
		t.Run(what, func(t *testing.T) {
			twoSites(t, func(t *testing.T, a, b *site) {
				copier, _ := mirrorServer(a, b, c.term)
				c.use(b)
				wantError(t, TakeOver(t.Context(), b.Cluster), pairing.ErrRefused)
				b.wantMirror(false)
				must(t, copier.dest.checkFence(t.Context()))
			})
		})
	}
}

func TestOnlyARecoveryCompletesAStage(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		ctx, c := t.Context(), a.copier(b)
		must(t, c.Flush(ctx))
		st := &staged{stagePrefix + "s", []string{a.segment(0)}}
		o, err := readObject(ctx, a.Store, st.Keys[0])
		must(t, err)
		must(t, o.store(ctx, b.Store.Folder(st.Folder)))
		must(t, c.dest.update(ctx, 0, func(c *Catalog) error { c.Staged = st; return nil }))
		before := b.list("")
		if cat, err := Recoverable(ctx, b.Cluster); cat == nil || !slices.Equal(b.list(""), before) {
			t.Fatalf("the bucket had %v, and has %v: %v", before, b.list(""), err)
		}
		must(t, Complete(ctx, b.Store))
		b.wantCopyOf(a)
	})
}

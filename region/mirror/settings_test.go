package mirror

import (
	"bytes"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/snapshot/ownership"
	"github.com/redoubtdb/redoubt/test/keytest"
)

func TestLostEtcdDeletesNoUsers(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		ctx, cfg := t.Context(), a.config(b)
		cfg.Term = 1
		mirrors := func(user string) {
			t.Helper()
			must(t, New(cfg).Flush(ctx))
			_, err := (&Applier{Local: b.Cluster}).Apply(ctx)
			must(t, err)
			b.wantSettings(map[string]string{user: "rules"})
		}
		b.set("users/earlier", "rules") // the etcd was lost before the term's first copy
		mirrors("users/earlier")
		a.set("users/app", "rules")
		mirrors("users/app")

		a.set("users/app", "")
		_, err := ownership.Shard{Etcd: a.Shard(0).Fence, Objects: a.Shard(0).Log.Segments}.Renew(ctx)
		must(t, err)
		mirrors("users/app")
		a.set("users/new", "rules")
		mirrors("users/new")
	})
}

func TestPlainCatalogsAreReplaced(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		a.useKey(keytest.File(t))
		a.rotate()
		a.set("users/app", "#hash")
		for _, plain := range []bool{true, false, true, false} {
			copier := New(Config{Source: a.Cluster, To: b.remote})
			if plain {
				copier = a.copier(b) // it lacks the master key
			}
			for range 2 * keptNumbers {
				must(t, copier.Flush(t.Context()))
			}
			all := b.list(catalogPrefix)
			readable := slices.ContainsFunc(all, func(key string) bool {
				body, err := b.Store.Get(t.Context(), key)
				must(t, err)
				return bytes.Contains(body, []byte("#hash"))
			})
			must(t, copier.Flush(t.Context()))
			if now := b.list(catalogPrefix); readable != plain || !slices.Equal(all, now) {
				t.Fatalf("plain: %t, readable: %t; an idle mirror went from %s to %s", plain, readable, last(all), last(now))
			}
		}
	})
}

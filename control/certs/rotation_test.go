package certs_test

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/certs"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/keywrap"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/test/kmsstub"
	"github.com/redoubtdb/redoubt/test/stores"
)

const day = 24 * time.Hour

func TestAuthorities(t *testing.T) {
	cli := stores.StartEtcd(t, 1, stores.EtcdOptions{}).Client(t)
	put, err := cli.Put(t.Context(), "/leader", "")
	must(t, err)
	now := time.Now().Add(-10 * day)
	i := &certs.Issuer{Etcd: cli, Fence: reconcile.Fence{Key: "/leader", CreateRevision: put.Header.Revision}, Now: func() time.Time { return now }}
	tend := func(t *testing.T, cluster string, generation int64, trusted int, retiring bool) reconcile.Authority {
		t.Helper()
		a, err := i.Tend(t.Context(), cluster, generation)
		must(t, err)
		if n := strings.Count(a.Bundle, "BEGIN"); n != trusted || a.Retiring != retiring || a.Generation != generation {
			t.Fatalf("%d are trusted, retiring %v, generation %d", n, a.Retiring, a.Generation)
		}
		return a
	}
	issue := func(t *testing.T, cluster string) *fleet.TLS {
		made, err := i.Issue(t.Context(), cluster, "n", "127.0.0.1")
		must(t, err)
		return made
	}

	t.Run("rotate when asked", func(t *testing.T) {
		first := tend(t, "shop", 3, 1, false).Bundle
		both := tend(t, "shop", 4, 2, false).Bundle
		now = now.Add(6 * day)
		tend(t, "shop", 4, 2, false)
		old := issue(t, "shop")
		must(t, shake(t, old, first, "n")) // for a client that has not heard yet
		now = now.Add(day)
		tend(t, "shop", 4, 2, true)
		renewed := issue(t, "shop")
		must(t, shake(t, old, both, "n"))
		must(t, shake(t, renewed, both, "n"))
		must(t, i.Retire(t.Context(), "shop"))
		second := tend(t, "shop", 4, 1, false).Bundle
		must(t, shake(t, renewed, second, "n"))
		if shake(t, old, second, "n") == nil {
			t.Error("the first authority is still trusted")
		}
		tend(t, "shop", 0, 1, false) // a new cluster of the name
	})
	t.Run("are wrapped", func(t *testing.T) {
		defer func() { i.Keys = nil }()
		both := tend(t, "shop", 1, 2, false).Bundle
		kms := kmsstub.Start(t)
		kms.Use(t)
		a, b := "awskms:"+kms.NewKey(), "awskms:"+kms.NewKey()
		for _, keys := range [][]string{{a}, {b, a}, {b}} {
			i.Keys, err = keywrap.Open(keys)
			must(t, err)
			must(t, i.WrapAll(t.Context()))
			kept, err := cli.Get(t.Context(), "/redoubt-control/ca/shop")
			must(t, err)
			if strings.Contains(string(kept.Kvs[0].Value), "PRIVATE KEY") {
				t.Error("a key is plain")
			}
			must(t, shake(t, issue(t, "shop"), both, "n"))
		}
		kms.SetAway(true)
		tend(t, "shop", 1, 2, false)
	})
	t.Run("overlap when asked in their last year", func(t *testing.T) {
		now = tend(t, "aged", 0, 1, false).Signer.NotAfter.Add(-364 * day)
		tend(t, "aged", 0, 2, false)
		now = now.Add(200 * day)
		tend(t, "aged", 1, 2, false)
		now = now.Add(6 * day)
		tend(t, "aged", 1, 2, false)
		now = now.Add(day)
		tend(t, "aged", 1, 2, true)
	})
	t.Run("rotate before they expire", func(t *testing.T) {
		end := tend(t, "old", 0, 1, false).Signer.NotAfter
		tend(t, "late", 0, 1, false)
		now = end.Add(-366 * day)
		tend(t, "old", 0, 1, false)
		now = end.Add(-364 * day)
		tend(t, "old", 0, 2, false)
		now = end.Add(-pki.Life - day)
		tend(t, "old", 0, 2, false)
		now = end.Add(-pki.Life)
		tend(t, "old", 0, 2, true)
		now = end.Add(day)
		tend(t, "late", 0, 2, false)
		tend(t, "late", 0, 2, true)
		issue(t, "late")
	})
}

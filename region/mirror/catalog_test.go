package mirror

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/wal"
)

func TestRemovalsReachTheStandby(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		var created []int
		applier := &Applier{Local: b.Cluster, Create: func(ctx context.Context, n int) error {
			created = append(created, n)
			return b.Shard(n).Fence.Initialize(ctx, etcdfence.Sealed{})
		}}
		cfg := a.config(b)
		cfg.Term = 1
		apply := func() error {
			must(t, New(cfg).Once(t.Context()))
			_, err := applier.Apply(t.Context())
			return err
		}
		want := map[string]string{"parameters/timeout": "5"}
		for i := range 2 * maxOps {
			want[fmt.Sprint("users/", i)] = "rules"
		}
		for key, value := range want {
			a.set(key, value)
		}
		a.shard(etcdfence.Active)
		must(t, apply())
		b.wantSettings(want)
		for key := range want {
			a.set(key, "")
		}
		a.shard(etcdfence.Removed)
		applier.Guards = []clientv3.Cmp{clientv3.Compare(clientv3.Value("role"), "=", "standby")}
		wantError(t, apply(), etcdfence.ErrGuard)
		b.wantSettings(want)
		applier.Guards = nil
		must(t, apply())
		b.wantSettings(nil)
		if got, err := b.Fence.Topology(t.Context()); err != nil || got.Shard(1).State != etcdfence.Removed || !slices.Equal(created, []int{0, 1}) || !b.status().Incoming {
			t.Errorf("the standby has %+v (%v), after creating the shards %v", got, err, created)
		}

		must(t, Fence(t.Context(), b.Store, 2))
		for range 2 { // the second time, the region has users of its own
			b.set("users/own", "rules")
			_, err := (&Applier{Local: b.Cluster, Final: true}).Apply(t.Context())
			must(t, err)
		}
		b.wantSettings(map[string]string{"users/own": "rules"})
	})
}

func TestRemovedUserDoesNotReturn(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		ctx, slow := t.Context(), a.copier(b)
		must(t, slow.Once(ctx))
		a.set("users/removed", "rules")
		b.far.beforePut(catalogPrefix, func() {
			a.set("users/removed", "")
			for i := range 2 * keptNumbers {
				a.set("users/kept", fmt.Sprint(2*keptNumbers-i))
				must(t, a.copier(b).Flush(ctx))
			}
		})
		must(t, slow.Flush(ctx))

		lost := a.config(b)
		lost.Source = clusterlog.Open(newSite(t).Etcd, a.Store, nil, name, nil)
		wantError(t, New(lost).Flush(ctx), s3segments.ErrNotOwner)

		stale, err := newWriter(ctx, b.Cluster, nil)
		must(t, errors.Join(err, TakeOver(ctx, b.Cluster)))
		wantError(t, stale.putSettings(ctx, map[string]string{"users/removed": "rules"}), errOvertaken)
		b.wantSettings(map[string]string{"users/kept": "1"})

		must(t, Adopt(ctx, b.Store))
		if c, err := Recoverable(ctx, b.Cluster); c != nil || err != nil {
			t.Errorf("a second recovery would apply %+v: %v", c, err)
		}
	})
}

func TestMasterKeyHidesTheUsers(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		key := keytest.File(t)
		a.useKey(key)
		a.rotate()
		a.set("users/app", "#hash")
		must(t, New(Config{Source: a.Cluster, To: b.remote}).Flush(t.Context()))
		for _, object := range b.list("mirror/") {
			if body, err := b.Store.Get(t.Context(), object); err != nil || bytes.Contains(body, []byte("#hash")) {
				t.Fatalf("%s has %s: %v", object, body, err)
			}
		}
		_, err := Recoverable(t.Context(), b.Cluster)
		wantError(t, err, masterkey.ErrMissing)
		b.useKey(key)
		must(t, TakeOver(t.Context(), b.Cluster))
		b.wantSettings(map[string]string{"users/app": "#hash"})
	})
}

func TestIncompleteMirrorIsNotRecovered(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		a.damage(a.segment(0))
		wantError(t, a.copier(b).Flush(t.Context()), wal.ErrCorrupt)
		_, err := Recoverable(t.Context(), b.Cluster)
		wantError(t, err, ErrIncomplete)
	})
}

func TestStoredFormats(t *testing.T) {
	const catalog = `{"format":1,"number":7,"source":"ID","term":2,"filled":true,"closed":true,"adopted":true,` +
		`"topology":{"id":"t","shards":[{"number":0,"state":"active","initial":"0-16383"}]},"level":11,"settings":{"users/app":"{}"},"extra":{"a":"b"},` +
		`"encrypted":"AQ==","copied":{"s":"2020-01-01T00:00:00Z"},"pending":{"key":"k","body":"Ag==","metadata":{"kind":"data-key"}}}`
	if c, err := parseCatalog([]byte(catalog), 7); err != nil || string(encode(c)) != catalog {
		t.Errorf("read %s: %v", encode(c), err)
	}
	_, err := parseCatalog([]byte(`{"format":2,"number":"seven"}`), 7)
	wantError(t, err, wal.ErrNewerFormat)
	_, err = parseCatalog([]byte(catalog), 8)
	wantError(t, err, wal.ErrCorrupt)

	const status = `{"destination":"s3://b/shop/","term":2,"incoming":true,"started":"2020-01-01T00:00:00Z","reported":"2020-01-01T00:00:09Z","as_of":"2020-01-01T00:00:08Z","error":"e"}`
	var s Status
	if err := json.Unmarshal([]byte(status), &s); err != nil || string(encode(s)) != status {
		t.Errorf("read %s: %v", encode(s), err)
	}
	for _, stored := range []string{status, status[:len(status)-1] + `,"ends":{"0":7}}`} {
		var beat Heartbeat
		if err := json.Unmarshal([]byte(stored), &beat); err != nil || string(encode(beat)) != stored {
			t.Errorf("read %s: %v", encode(beat), err)
		}
	}
}

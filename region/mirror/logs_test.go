package mirror

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const segments = "shards/0000/segments/"

var errOutage = errors.New("injected outage")

func TestCopyLoadsAndResumesAfterEveryUpload(t *testing.T) {
	testenv.Extended(t)
	twoSites(t, func(t *testing.T, a, b *site) {
		key := keytest.File(t)
		a.useKey(key)
		b.useKey(key)
		must(t, a.copier(b).Once(t.Context()))
		for uploads, err := int64(0), errOutage; err != nil; uploads++ {
			a.rotate()
			a.write(0)
			a.snapshot(fmt.Sprint("s", uploads))
			a.segment(0)
			a.rotate()
			a.segment(0)
			var sent atomic.Int64
			b.far.intercept(func(r *http.Request) error {
				if r.Method == http.MethodPut && sent.Add(1) > uploads {
					return errOutage
				}
				return nil
			})
			err = a.copier(b).Once(t.Context())
			if _, err := b.load(); err != nil {
				t.Fatalf("after %d uploads: %v", uploads, err)
			}
			b.far.before.Store(nil)
			must(t, a.copier(b).Once(t.Context()))
			b.wantCopyOf(a)
		}
		for _, prefix := range []string{segments, "snapshots/", bucketkeys.DataKeys(0)} {
			if got, want := b.list(prefix), a.list(prefix); !slices.Equal(got, want) {
				t.Errorf("the mirror has %v, want %v", got, want)
			}
		}
	})
}

func TestGapIsBridgedByASnapshot(t *testing.T) {
	for cause, lose := range map[string]func(*site, string){"deleted": (*site).remove, "damaged": (*site).damage} {
		t.Run(cause, func(t *testing.T) {
			twoSites(t, func(t *testing.T, a, b *site) {
				c := a.copier(b)
				must(t, c.Once(t.Context()))
				lost := a.segment(0)
				a.segment(0)
				a.write(0)
				a.snapshot("unsealed")
				lose(a, lost)
				run(t, c)
				time.Sleep(time.Minute)
				if s := a.status(); s.Error == "" || s.Lag(time.Now()) < 50*time.Second || len(b.list(segments)) != 1 || b.has("snapshots/") {
					t.Fatalf("%+v, with the objects %v", s, b.list(""))
				}
				a.segment(0)
				time.Sleep(time.Minute)
				b.wantCopyOf(a)
				if s := a.status(); s.Error != "" || b.has(lost) {
					t.Errorf("%+v, with the objects %v", s, b.list(""))
				}
			})
		})
	}
}

func TestDamagedBaseIsSkipped(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		a.snapshot("good")
		a.segment(0)
		a.snapshot("bad")
		a.damage("snapshots/bad/0000.rdb")
		must(t, a.copier(b).Once(t.Context()))
		if b.wantCopyOf(a); b.has("snapshots/bad/") || len(b.list(segments)) != 1 {
			t.Errorf("the mirror has %v", b.list(""))
		}
	})
}

func TestOtherHistoriesAreRefused(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		namesake := newSite(t)
		namesake.keysWritten = 100
		namesake.segment(0)
		must(t, namesake.copier(b).Once(t.Context()))
		a.segment(0)
		refused := func(to *site) {
			t.Helper()
			before := to.list("")
			wantError(t, a.copier(to).Check(t.Context()), ErrOtherHistory)
			wantError(t, a.copier(to).Once(t.Context()), ErrOtherHistory)
			if !slices.Equal(to.list(""), before) {
				t.Fatalf("the destination has changed to %v", to.list(""))
			}
		}
		refused(a)
		refused(namesake)
		refused(b)
		b.remove("mirror/")
		refused(b)

		paired := a.config(b) // only the chain tells these apart
		paired.Term = 1
		wantError(t, New(paired).Flush(t.Context()), ErrOtherHistory)
		b.wantCopyOf(namesake)
	})
}

func TestSingleRegionKeyIsRefused(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		for id, want := range map[string]error{"1234": ErrRegionalKey, "mrk-1234": nil} {
			r := keyring.Record{Format: 1, Generation: 1, Wrapped: masterkey.Wrapped{Key: "awskms:arn:aws:kms:eu-west-1:111122223333:key/" + id}}
			must(t, a.Store.Put(t.Context(), bucketkeys.DataKeys(0)+"0000000001.json", r.Encode(), s3segments.PutOptions{}))
			wantError(t, a.copier(b).Check(t.Context()), want)
		}
	})
}

// shard gives the cluster a second shard, and publishes the slots of both.
func (s *site) shard(second etcdfence.ShardState) {
	ranges := slot.Split(2)
	t := etcdfence.Topology{ID: "id"}
	for n, state := range []etcdfence.ShardState{etcdfence.Active, second} {
		t.Shards = append(t.Shards, etcdfence.ShardEntry{Number: n, State: state, Initial: slot.SetOf(ranges[n])})
		s.publish(n, slot.SetOf(ranges[n]))
	}
	s.set("topology", string(encode(t)))
}

func (s *site) publish(shard int, owned slot.Set) {
	s.set(fmt.Sprintf("slots/%04d", shard), string(migration.Initial(shard, owned).Encode()))
}

func TestShardsOfAMoveAreCopiedInSealingOrder(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		a.shard(etcdfence.Active)
		c := a.copier(b)
		must(t, c.Once(t.Context()))
		var want, got []string
		for _, shard := range []int{1, 1, 1, 0, 1, 0, 0, 0, 1, 0} {
			want = append(want, a.segment(shard))
			time.Sleep(300 * time.Millisecond)
		}
		a.publish(0, slot.All())
		a.publish(1, slot.Set{})
		var mu sync.Mutex
		b.far.intercept(func(r *http.Request) error {
			mu.Lock()
			defer mu.Unlock()
			if _, key, _ := strings.Cut(r.URL.Path, name+"/"); r.Method == http.MethodPut && strings.HasSuffix(key, ".seg") {
				got = append(got, key)
			}
			return nil
		})
		if must(t, c.Flush(t.Context())); !slices.Equal(got, want) {
			t.Errorf("uploaded %v, want %v", got, want)
		}
	})
}

func TestShardIsListedWhileItsLogIsCopied(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		a.snapshot("s")
		cfg := a.config(b)
		cfg.Retention = Retention{Keep: 1}
		must(t, New(cfg).Once(t.Context()))
		key := a.segment(1)
		a.shard(etcdfence.Removed)
		member := func() bool {
			c, err := ReadCatalog(t.Context(), b.Cluster)
			return err == nil && c.Topology.Has(1)
		}
		var during atomic.Bool
		b.far.beforePut(key, func() { during.Store(member()) })
		if must(t, New(cfg).Once(t.Context())); !during.Load() || member() || !b.has(key) {
			t.Fatalf("the shard is a member during the copy: %v, and after it: %v", during.Load(), member())
		}
		time.Sleep(2 * time.Hour)
		must(t, New(cfg).Once(t.Context()))
		if must(t, New(cfg).Flush(t.Context())); b.has(key) || !b.has("removed/0001.json") {
			t.Errorf("after the retention, the mirror has %v", b.list(""))
		}
	})
}

func TestSegmentsDoNotWaitForASnapshot(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		var stalled atomic.Bool
		b.far.intercept(func(r *http.Request) error {
			if strings.HasSuffix(r.URL.Path, ".rdb") {
				stalled.Store(true)
				return backoff.Sleep(r.Context(), time.Hour)
			}
			return backoff.Sleep(r.Context(), 80*time.Millisecond)
		})
		run(t, a.copier(b))
		run(t, a.copier(b))
		time.Sleep(10 * time.Second)
		a.snapshot("large")
		for range 40 {
			key := a.segment(0)
			if time.Sleep(400 * time.Millisecond); !b.has(key) {
				t.Fatalf("%s is late: %+v", key, a.status())
			}
			time.Sleep(350 * time.Millisecond)
		}
		if b.wantCopyOf(a); !stalled.Load() || a.status().Error != "" {
			t.Errorf("the snapshot has stalled: %v; %+v", stalled.Load(), a.status())
		}
	})
}

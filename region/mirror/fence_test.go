package mirror

import (
	"errors"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestNothingButSegmentsArrivesAfterAFence fences the destination while each upload in turn is in flight.
func TestNothingButSegmentsArrivesAfterAFence(t *testing.T) {
	testenv.Extended(t)
	for upload, fenced := int64(1), true; fenced && !t.Failed(); upload++ {
		twoSites(t, func(t *testing.T, a, b *site) {
			ctx, c := t.Context(), a.copier(b)
			must(t, c.Once(ctx))
			a.set("users/late", "rules")
			a.useKey(keytest.File(t))
			a.rotate()
			gap := a.segment(0)
			a.snapshot("base")
			a.remove(gap)
			a.segment(0)
			a.segment(0)
			var sent atomic.Int64
			var point etcdfence.Sealed
			var before []string
			committed := func() []string {
				return slices.Concat(b.list(catalogPrefix), b.list(bucketkeys.DataKeys(0)), b.list(segments))
			}
			b.far.intercept(func(r *http.Request) (err error) {
				if r.Method == http.MethodPut && sent.Add(1) == upload {
					if err = Fence(ctx, b.Store, 0); err == nil {
						point, err = End(ctx, b.Store, 0)
					}
					before = committed()
				}
				return err
			})
			_ = c.Flush(ctx)
			a.snapshot("later")
			_ = c.snapshots.copy(ctx)
			if fenced = before != nil; !fenced {
				return
			}
			time.Sleep(fenceAge)
			next := a.segment(0)
			wantError(t, c.logs.copy(ctx), ErrFenced)
			wantError(t, a.copier(b).Run(ctx), ErrFenced)
			must(t, Sweep(ctx, b.Store, 0, point.Seq, 1000))
			if end, err := End(ctx, b.Store, 0); err != nil || end.Seq != point.Seq || !slices.Equal(committed(), before) || b.has("aside/late-1000/"+next) {
				t.Errorf("upload %d: fenced at entry %d with %v, now at %d (%v) with %v", upload, point.Seq, before, end.Seq, err, b.list(""))
			}
		})
	}
}

func TestTerms(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		flush := func(term uint64) error {
			cfg := a.config(b)
			cfg.Term = term
			return New(cfg).Flush(t.Context())
		}
		must(t, errors.Join(flush(0), flush(1)))
		wantError(t, flush(0), ErrFenced)
		must(t, Fence(t.Context(), b.Store, 2))
		wantError(t, flush(1), ErrFenced)
		must(t, errors.Join(flush(3), Fence(t.Context(), b.Store, 2), flush(3)))
		if s := a.status(); s.Term != 3 {
			t.Errorf("the status is %+v", s)
		}
		must(t, Sweep(t.Context(), b.Store, 0, 0, a.term(0).Epoch()-1))
		b.wantCopyOf(a)

		record := &pairing.Record{Format: 1, Number: 1, Generation: 4, Region: "a", Peer: "b", Phase: pairing.Promoted}
		must(t, pairstore.Open(a.Store).Append(t.Context(), record))
		err := pairstore.Publish(t.Context(), a.Etcd, name, record)
		must(t, err)
		a.segment(0)
		wantError(t, flush(3), ErrFenced)
	})
}

func TestFenceInterruptsABacklog(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		inFlight, next := a.segment(0), a.segment(0)
		b.far.beforePut(inFlight, func() {
			must(t, Fence(t.Context(), b.Store, 0))
			time.Sleep(fenceAge)
		})
		if wantError(t, a.copier(b).Flush(t.Context()), ErrFenced); b.has(next) {
			t.Errorf("%s was uploaded after the fence", next)
		}
	})
}

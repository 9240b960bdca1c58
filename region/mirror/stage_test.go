package mirror

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// ends returns the last entries of both shards in the bucket.
func (s *site) ends() (seqs [2]uint64) {
	for n := range seqs {
		end, err := End(s.t.Context(), s.Store, n)
		must(s.t, err)
		seqs[n] = end.Seq
	}
	return seqs
}

// interruptBridge gives shard 0 a gap and shard 1 more segments, and lets a copier make only so many uploads.
func interruptBridge(a, b *site, uploads int64) (c *Copier, before [2]uint64, _ error) {
	a.segment(1)
	a.shard(etcdfence.Active)
	must(a.t, a.copier(b).Flush(a.t.Context()))
	before = b.ends()
	lost := a.segment(0)
	a.snapshot("base")
	a.remove(lost)
	for _, shard := range []int{1, 0, 1} {
		a.segment(shard)
	}
	var sent atomic.Int64
	b.far.intercept(func(r *http.Request) error {
		if r.Method == http.MethodPut && sent.Add(1) > uploads {
			return errOutage
		}
		return nil
	})
	defer b.far.before.Store(nil)
	c = a.copier(b)
	return c, before, c.Flush(a.t.Context())
}

func TestGapOfSeveralShardsIsBridgedWholeOrNotAtAll(t *testing.T) {
	testenv.Extended(t)
	for next, do := range map[string]func(context.Context, *Copier, *site) error{
		"promotion": func(ctx context.Context, _ *Copier, b *site) error { return Fence(ctx, b.Store, 0) },
		"recovery":  func(ctx context.Context, _ *Copier, b *site) error { return Complete(ctx, b.Store) },
		"retry":     func(ctx context.Context, c *Copier, _ *site) error { return c.Flush(ctx) },
	} {
		t.Run(next, func(t *testing.T) {
			if next != "promotion" {
				testenv.Exhaustive(t)
			}
			for uploads, done := int64(0), false; !done && !t.Failed(); uploads++ {
				twoSites(t, func(t *testing.T, a, b *site) {
					c, before, err := interruptBridge(a, b, uploads)
					done = err == nil || uploads > 30
					must(t, do(t.Context(), c, b))
					if got := b.ends(); got != a.ends() && (got != before || done || next == "retry") || done && b.has(stagePrefix) {
						t.Fatalf("a %s after %d uploads (%v) finds the ends %v, between %v and %v: %v", next, uploads, err, got, before, a.ends(), b.list(""))
					}
					_, err = b.load()
					must(t, err)
				})
			}
		})
	}
}

func TestAbandonedStageIsDeleted(t *testing.T) {
	twoSites(t, func(t *testing.T, a, b *site) {
		_, _, err := interruptBridge(a, b, 5)
		wantError(t, err, errOutage)
		for _, term := range a.terms {
			must(t, term.Close())
		}
		for _, age := range []time.Duration{stageReuse, stageAbandoned} {
			time.Sleep(age) // of virtual time
			if must(t, a.copier(b).Once(t.Context())); b.has(stagePrefix) != (age == stageReuse) {
				t.Errorf("after %v, the stage has %v", age, b.list(stagePrefix))
			}
		}
	})
}

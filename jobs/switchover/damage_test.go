package switchover

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/s3segments"
)

// mirrored writes a key, and waits until the mirror has reported its copy. It returns that segment's key.
func (s *site) mirrored(key string) (segment string, acknowledged time.Time) {
	s.t.Helper()
	s.set(key)
	acknowledged = time.Now()
	s.eventually("the mirror's report", func() error {
		if beat, err := mirror.ReadHeartbeat(s.ctx, s.other.admin.Store); beat == nil || !beat.AsOf.After(acknowledged) {
			return errors.Join(err, errors.New("it is older than the write"))
		}
		return nil
	})
	end, err := mirror.End(s.ctx, s.other.admin.Store, 0)
	s.must(err)
	return end.Segment, acknowledged
}

func TestPromotionRefusesADamagedSegmentUntilItIsRemoved(t *testing.T) {
	for name, c := range map[string]struct{ header, followed, etcdLost bool }{
		"last":           {},
		"header of last": {header: true},
		"before others":  {followed: true},
		"without etcd":   {etcdLost: true},
	} {
		t.Run(name, func(t *testing.T) {
			inPair(t, func(t *testing.T, a, b *site) {
				if b.stop(); c.etcdLost {
					b.loseEtcd()
				}
				a.mirrored("kept")
				segment, acknowledged := a.mirrored("lost")
				if c.followed {
					a.mirrored("later")
				}
				a.stop()
				if p, err := b.PlanPromotion(b.ctx); err != nil || !p.CompleteUntil.After(acknowledged) {
					t.Fatalf("the plan for an intact bucket: %+v, %v", p, err)
				}

				store := b.admin.Store
				body, err := store.Get(b.ctx, segment)
				b.must(err)
				if body = body[:len(body)-1]; c.header {
					body = body[:4]
				}
				b.must(store.Put(b.ctx, segment, body, s3segments.PutOptions{}))
				if _, err := b.Promote(b.ctx, Options{}); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), store.URL(segment)) {
					t.Fatalf("a promotion with a damaged segment: %v", err)
				}
				b.awaitPhase(pairing.Following)

				b.must(store.Delete(b.ctx, segment))
				if p, err := b.PlanPromotion(b.ctx); err != nil || p.CompleteUntil.IsZero() || p.CompleteUntil.After(acknowledged) {
					t.Fatalf("the plan without the write of %v: %+v, %v", acknowledged, p, err)
				}
				b.do(b.Promote)
				b.start()
				a.start()
				b.leads("promoted")
				for _, s := range []*site{a, b} {
					s.awaitKey("kept")
					for _, key := range []string{"lost", "later"} {
						if err := s.get(key); !errors.Is(err, redis.Nil) {
							t.Errorf("GET %s: %v", key, err)
						}
					}
				}
			})
		})
	}
}

// A copier that has just started reports no ends.
func TestGapLimitsThePlanWithoutReportedEnds(t *testing.T) {
	written := time.Unix(100, 0)
	beat := &mirror.Heartbeat{Status: mirror.Status{AsOf: written.Add(time.Hour)}}
	idle, interrupted := Reach{Seq: 1, Time: written.Add(-time.Minute)}, Reach{Shard: 1, Seq: 5, Time: written, gap: true}
	if got := completeUntil(beat, []Reach{idle, interrupted}); !got.Equal(written) {
		t.Errorf("got %v, want %v", got, written)
	}
}

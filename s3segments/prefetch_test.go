package s3segments

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/wal"
)

// listed is a log of segments of one size and one entry each, which are not stored.
func listed(count int, size int64) (infos []SegmentInfo) {
	for seq := uint64(1); len(infos) < count; seq++ {
		infos = append(infos, SegmentInfo{Key: segmentKey(0, seq, seq, 1), First: seq, Last: seq, Epoch: 1, Size: size})
	}
	return infos
}

// readListed reads until ctx is cancelled.
func readListed(ctx context.Context, t *testing.T, s *Shard, infos []SegmentInfo) {
	if _, err := s.ReadSegments(ctx, infos, wal.Position{}, uint64(len(infos)), nil); !errors.Is(err, context.Canceled) {
		t.Errorf("the read ended with %v", err)
	}
}

// unanswered counts requests and answers none.
type unanswered struct{ requests atomic.Int64 }

func (u *unanswered) RoundTrip(r *http.Request) (*http.Response, error) {
	u.requests.Add(1)
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestParallelReadsDependOnSegmentSize(t *testing.T) {
	bubble.Parallel(t)
	for _, c := range []struct{ size, prefetch, want int64 }{
		{500, defaultPrefetch, MaxParallelReads},
		{128 << 10, defaultPrefetch, 64},
		{1 << 20, defaultPrefetch, 8},
		{8 << 20, defaultPrefetch, 8},
		{32 << 20, defaultPrefetch, 2},
		{1 << 30, defaultPrefetch, 1},
		{500, 16 << 20, 64},
		{8 << 20, 16 << 20, 2},
	} {
		t.Run(fmt.Sprint(c.size, " of ", c.prefetch), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				cfg, s3 := noServer(), &unanswered{}
				cfg.Transport = s3
				shard := NewShard(openStore(t, cfg), 0).WithPrefetch(c.prefetch)
				ctx, cancel := context.WithCancel(t.Context())
				var reading sync.WaitGroup
				reading.Go(func() { readListed(ctx, t, shard, listed(1000, c.size)) })
				synctest.Wait()
				if got := s3.requests.Load(); got != c.want {
					t.Errorf("%d requests at once, want %d", got, c.want)
				}
				cancel()
				reading.Wait()
			})
		})
	}
}

// The Store's own transport has a connection for each parallel read. The test hangs if it does not.
func TestParallelReadsGetConnections(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var waiting atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		defer waiting.Add(-1)
		if waiting.Add(1) == int64(MaxConnections(openFileLimit())) {
			cancel()
		}
		<-r.Context().Done()
	}))
	defer server.Close()
	cfg := noServer()
	cfg.Endpoint = server.URL
	readListed(ctx, t, NewShard(openStore(t, cfg), 0), listed(1000, 500))
}

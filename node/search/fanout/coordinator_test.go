package fanout

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/relay/cluster"
	"github.com/redoubtdb/redoubt/test/bubble"
)

func TestCheckHeaders(t *testing.T) {
	current, old := &keyspace.IndexDefinition{Name: "i", Args: []string{"new"}}, &keyspace.IndexDefinition{Name: "i", Args: []string{"old"}}
	header := func(first, last int, d *keyspace.IndexDefinition) *Header {
		return &Header{Slots: Slots{slot.SetOf(slot.Range{First: first, Last: last})}, Definition: d}
	}
	for name, c := range map[string]struct {
		headers []*Header
		stale   []int
		err     string
		gaps    bool
	}{
		"exact":     {headers: []*Header{header(100, 16383, current), header(0, 99, current)}},
		"missing":   {headers: []*Header{header(0, 98, current), header(100, 16383, current)}, err: "no shard serves slots 99"},
		"doubled":   {headers: []*Header{header(0, 100, current), header(100, 16383, current)}, err: "slots 100 have moved"},
		"no shards": {err: "no shard serves slots 0-16383"},
		"stale":     {headers: []*Header{header(100, 199, old), header(0, 99, current), header(200, 16383, nil)}, stale: []int{0, 2}},

		"a gap":                {gaps: true, headers: []*Header{header(100, 199, old), nil, header(0, 99, current)}, stale: []int{0}},
		"without the owner":    {gaps: true, headers: []*Header{nil, header(100, 199, current)}},
		"and without a copy":   {gaps: true, headers: []*Header{nil, header(100, 16383, nil)}, err: "no shard serves slots 0-99"},
		"doubled despite gaps": {gaps: true, headers: []*Header{header(0, 100, current), header(100, 199, current)}, err: "slots 100 have moved"},
	} {
		d, stale, err := checkHeaders(c.headers, c.gaps)
		if c.err != "" && (!isUnavailable(err) || !strings.Contains(err.Error(), c.err)) || c.err == "" && (d != current || !slices.Equal(stale, c.stale)) {
			t.Errorf("%s: got %v, %v, %v", name, d, stale, err)
		}
	}
}

// fakeShard is the only shard of a cluster, and has a copy of the definitions.
type fakeShard struct {
	serve  Handler
	copies atomic.Int32
}

func (s *fakeShard) View() *cluster.View { return &cluster.View{Slots: cluster.Unsharded()} }
func (s *fakeShard) CopiesIndexes() bool { return true }

func (s *fakeShard) ServeShard(ctx context.Context, req *Request, send func(*Part) error) error {
	return s.serve(ctx, req, send)
}

func (s *fakeShard) CopyIndexes(context.Context, *Header) error {
	s.copies.Add(1)
	return nil
}

// withRemoteShard runs a test whose coordinator reaches a shard over connections, which it counts.
func withRemoteShard(t *testing.T, serve Handler, test func(c *Command, s *fakeShard, dials *atomic.Int32)) {
	bubble.Test(t, func(t *testing.T) {
		var running sync.WaitGroup
		var dials atomic.Int32
		ctx, cancel := context.WithCancel(t.Context())
		defer running.Wait()
		defer cancel()
		s := &fakeShard{serve: serve}
		remote := New(Config{Shard: s, Cluster: s, Primary: func(int) (Peer, bool) { return Peer{}, true }})
		c := New(Config{
			Shard: s, Cluster: s, Primary: func(int) (Peer, bool) { return Peer{ID: "remote"}, true },
			Dial: func(context.Context, Peer) (Conn, error) {
				near, far := net.Pipe()
				dials.Add(1)
				running.Go(func() { _ = remote.Serve(ctx, far) })
				return near, nil
			},
		})
		running.Go(func() { _ = c.Run(ctx) })
		test(&Command{Coordinator: c, Patience: time.Second}, s, &dials)
	})
}

func TestSlowShardIsAwaitedOnOneConnection(t *testing.T) {
	slow := func(_ context.Context, req *Request, send func(*Part) error) error {
		if req.Index != "" {
			time.Sleep(2 * maxSilence)
		}
		return send(&Part{Header: &Header{Names: []string{req.Index}}})
	}
	withRemoteShard(t, slow, func(c *Command, s *fakeShard, dials *atomic.Int32) {
		c.Request.Index = "\xff binary"
		if h, err := c.Definitions(context.Background()); err != nil || h.Names[0] != c.Request.Index {
			t.Errorf("got %v, %v", h, err)
		}
		time.Sleep(refreshEvery)
		if s.copies.Load() != 1 || dials.Load() != 1 {
			t.Errorf("%d periodic copies over %d connections", s.copies.Load(), dials.Load())
		}
	})
}

func TestShardStopsWhenTheCoordinatorLeaves(t *testing.T) {
	var stopped atomic.Bool
	endless := func(ctx context.Context, _ *Request, _ func(*Part) error) error {
		<-ctx.Done()
		stopped.Store(true)
		return ctx.Err()
	}
	withRemoteShard(t, endless, func(c *Command, _ *fakeShard, _ *atomic.Int32) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_, err := c.Definitions(ctx)
		if time.Sleep(2 * heartbeat); !errors.Is(err, context.DeadlineExceeded) || !stopped.Load() {
			t.Errorf("got %v; the shard has stopped: %t", err, stopped.Load())
		}
	})
}

func TestDefineSaysThatItRepeats(t *testing.T) {
	var repeated []bool
	failsOnce := func(_ context.Context, req *Request, send func(*Part) error) error {
		if req.Op != Define {
			return send(&Part{Header: &Header{}})
		}
		if repeated = append(repeated, req.Repeated); len(repeated) == 1 {
			return Unavailable("the term has ended")
		}
		return nil
	}
	withRemoteShard(t, failsOnce, func(c *Command, _ *fakeShard, _ *atomic.Int32) {
		if err := c.Define(context.Background()); err != nil || !slices.Equal(repeated, []bool{false, true}) {
			t.Errorf("got %v after the attempts %v", err, repeated)
		}
	})
}

package changes

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/etcdfence"
)

// merge orders the changes of several shards. One lane per shard sends its entries over one channel, after those of
// other shards that they depend on. So the order of the channel is a valid order of the stream.
type merge struct {
	stream *Stream
	sent   *frontier
	steps  chan step
}

// step is one entry of a shard, or the news that the shard has nothing more for now.
type step struct {
	shard   int
	changes []Change // with positions in the shard's log
	end     Position
	idle    bool
}

func newMerge(s *Stream) *merge {
	return &merge{stream: s, sent: newFrontier(), steps: make(chan step)}
}

// run delivers the stream. It returns when all its goroutines have ended.
func (m *merge) run(ctx context.Context, out *batcher) error {
	reading, stop := context.WithCancel(ctx)
	defer stop()
	var readErr error
	go func() {
		defer close(m.steps)
		readErr = m.read(reading)
	}()
	err := m.deliver(ctx, out)
	stop()
	for range m.steps { // until the readers have ended
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		return err
	}
	return errors.Join(readErr, out.flush())
}

// read runs a lane for each shard, also for those that are added meanwhile unless the stream ends by itself.
func (m *merge) read(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	s := m.stream
	start := func(r *shardReader) {
		l := &lane{shardReader: r, from: s.from, sent: m.sent, steps: m.steps}
		g.Go(func() error { return s.explain(ctx, r, l.run(ctx), s.o.keepsData()) })
	}
	for _, r := range s.readers {
		start(r)
	}
	if !s.o.Once {
		g.Go(func() error {
			return s.source.cluster.Fence.WatchTopology(ctx, func(t *etcdfence.Topology) error {
				if t == nil {
					return fmt.Errorf("the position is %w: the cluster is no longer sharded. Start over with a snapshot", ErrOtherLog)
				}
				for _, entry := range t.Shards {
					if s.readers[entry.Number] == nil {
						start(s.addReader(entry))
					}
				}
				return nil
			})
		})
	}
	return g.Wait()
}

// deliver turns the readers' steps into batches, until there are no more.
func (m *merge) deliver(ctx context.Context, out *batcher) error {
	at := maps.Clone(m.stream.from)
	for idle := false; ; {
		var next step
		var more bool
		select {
		case next, more = <-m.steps:
		default:
			if idle {
				if err := out.flush(); err != nil {
					return err
				}
			}
			idle = false
			next, more = <-m.steps
		}
		if !more {
			return nil
		}
		if next.idle {
			idle = true
			continue
		}
		for _, c := range append(next.changes, Change{Position: next.end}) {
			at[next.shard] = c.Position
			c.Position = at.position()
			if err := out.add(ctx, c); err != nil {
				return err
			}
		}
	}
}

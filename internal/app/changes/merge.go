package changes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/etcdfence"
)

// merge is the stream of a sharded cluster. One reader per shard sends its entries over one channel, after those of
// other shards that they depend on. So the order of the channel is a valid order of the stream.
type merge struct {
	source  *Source
	o       Options
	start   Position
	from    vector               // of start
	readers map[int]*shardReader // belongs to one goroutine at a time
	sent    *frontier
	steps   chan step
}

// step is one entry of a shard, or the news that the shard has nothing more for now.
type step struct {
	shard   int
	changes []Change // with positions in the shard's log
	end     Position
	idle    bool
}

func newMerge(s *Source, o Options, start Position) *merge {
	return &merge{source: s, o: o, start: start, from: start.vector(), readers: map[int]*shardReader{}, sent: newFrontier(), steps: make(chan step)}
}

func (s *Source) openMerge(ctx context.Context, o Options) (*merge, error) {
	start, err := s.resolveSharded(ctx, o)
	if err != nil {
		return nil, err
	}
	m := newMerge(s, o, start)
	if err := m.open(ctx); err != nil {
		m.close()
		return nil, err
	}
	return m, nil
}

// open checks the start against every shard that has a log.
func (m *merge) open(ctx context.Context) error {
	t, err := m.source.fence.Topology(ctx)
	if err != nil {
		return err
	}
	for shard := range m.from {
		if t.Shard(shard) == nil {
			return fmt.Errorf("the position is %w: the cluster has never had shard %d. Start over with a snapshot", ErrOtherLog, shard)
		}
	}
	for _, entry := range t.Shards {
		r := m.newReader(entry)
		if err := r.open(ctx); err != nil && (!errors.Is(err, etcdfence.ErrNotInitialized) || m.from[entry.Number] != Position{}) {
			return r.explain(err)
		}
	}
	return nil
}

func (m *merge) close() {
	for _, r := range m.readers {
		r.stream.Close()
	}
}

// run delivers the stream. It returns when all its goroutines have ended.
func (m *merge) run(ctx context.Context, out *batcher) error {
	if m.start.Snapshot {
		if err := m.existing(ctx, out); err != nil {
			return err
		}
	}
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

// existing delivers what is left of the snapshot, shard by shard. Every shard has the function libraries, so they are
// taken from the first that owns slots.
func (m *merge) existing(ctx context.Context, out *batcher) error {
	cursor, libraries := &snapshotCursor{at: m.start, done: m.start.Done}, true
	cursor.at.Done = 0
	for _, shard := range slices.Sorted(maps.Keys(m.from)) {
		r := m.readers[shard]
		if m.from[shard].Entry.Seq == 0 || r.finished {
			continue
		}
		if !m.o.keepsData() {
			if err := r.stream.load(ctx); err != nil {
				return r.explain(err)
			}
		}
		if st := r.stream.data.Ownership(); st == nil || !st.Owned().Empty() {
			cursor.shard = &shard
			if err := r.stream.addExisting(ctx, out, cursor, libraries); err != nil {
				return err
			}
			libraries = false
		}
		if !m.o.keepsData() {
			r.stream.Close()
		}
	}
	out.To = m.from.position()
	return out.flush()
}

// read runs a reader for each shard, also for those that are added meanwhile unless the stream ends by itself.
func (m *merge) read(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, r := range m.readers {
		g.Go(func() error { return r.run(ctx) })
	}
	if !m.o.Once {
		g.Go(func() error {
			return m.source.fence.WatchTopology(ctx, func(t *etcdfence.Topology) error {
				if t == nil {
					return fmt.Errorf("the position is %w: the cluster is no longer sharded. Start over with a snapshot", ErrOtherLog)
				}
				for _, entry := range t.Shards {
					if m.readers[entry.Number] == nil {
						r := m.newReader(entry)
						g.Go(func() error { return r.run(ctx) })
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
	at := maps.Clone(m.from)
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

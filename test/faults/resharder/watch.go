package resharder

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
)

// Watch is the latest known state of a sharded cluster. It is safe for concurrent use.
type Watch struct {
	stop context.CancelFunc
	wg   sync.WaitGroup

	mu      sync.Mutex
	now     state
	changed chan struct{} // closed and replaced at each change
}

type state struct {
	topology *etcdfence.Topology
	slots    etcdfence.Slots
}

func (s state) removed(shard int) bool {
	entry := s.topology.Shard(shard)
	return entry != nil && entry.State == etcdfence.Removed
}

func (s state) owned(shard int) (none slot.Set) {
	if st := s.slots[shard]; st != nil {
		return st.Owned()
	}
	return none
}

// StartWatch returns once it has read the cluster's state. Close ends it.
func StartWatch(ctx context.Context, cluster *etcdfence.Cluster) (*Watch, error) {
	running, stop := context.WithCancel(context.Background())
	w := &Watch{stop: stop, changed: make(chan struct{})}
	// Both watches outlast outages, and return only when they are stopped.
	w.wg.Go(func() {
		_ = cluster.WatchTopology(running, func(t *etcdfence.Topology) error {
			w.update(func() { w.now.topology = t })
			return nil
		})
	})
	w.wg.Go(func() {
		_ = cluster.WatchSlots(running, func(s etcdfence.Slots) { w.update(func() { w.now.slots = s }) })
	})
	err := w.await(ctx, func(s state) bool { return s.topology != nil && len(s.slots) >= len(s.topology.Members()) })
	if err != nil {
		w.Close()
		return nil, fmt.Errorf("wait until every shard has published its slots: %w", err)
	}
	return w, nil
}

// Close ends the watch.
func (w *Watch) Close() {
	w.stop()
	w.wg.Wait()
}

func (w *Watch) update(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
	close(w.changed)
	w.changed = make(chan struct{})
}

func (w *Watch) state() (state, <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.now, w.changed
}

func (w *Watch) await(ctx context.Context, reached func(state) bool) error {
	for {
		s, changed := w.state()
		if reached(s) {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// Members returns the shards that have joined and have not been removed.
func (w *Watch) Members() []int {
	s, _ := w.state()
	return s.topology.Members()
}

// Owners returns the shards that have slots. While the only ones are being handed over, it returns the Members.
func (w *Watch) Owners() (shards []int) {
	s, _ := w.state()
	for _, n := range s.topology.Members() {
		if !s.owned(n).Empty() {
			shards = append(shards, n)
		}
	}
	if shards == nil {
		return s.topology.Members()
	}
	return shards
}

// Joined reports whether a shard is a member or has been one.
func (w *Watch) Joined(shard int) bool {
	s, _ := w.state()
	return s.topology.Shard(shard) != nil
}

// Removed reports whether a shard has been removed.
func (w *Watch) Removed(shard int) bool {
	s, _ := w.state()
	return s.removed(shard)
}

// Key returns a name with a hash tag of one of a shard's slots. Without a watch or slots, it returns the name.
func (w *Watch) Key(shard int, name string) string {
	if w == nil {
		return name
	}
	s, _ := w.state()
	owned := s.owned(shard)
	for n := 0; !owned.Empty(); n++ {
		if tag := fmt.Sprint("{", n, "}"); owned.Has(slot.Of([]byte(tag))) {
			return tag + name
		}
	}
	return name
}

// Moment aims a fault at the source or the target of the next move that reaches a phase. The zero value aims at none.
type Moment struct {
	Phase  migration.Phase
	Target bool
}

// phases are those that a fault can wait for. The others often end before they are published.
var phases = []migration.Phase{
	migration.Copying, migration.CaughtUp, migration.Fenced, migration.Ready, migration.Released, migration.Acquired, migration.Settled,
}

// DrawMoment returns a moment, or the zero value one time in three.
func DrawMoment(r *rand.Rand) Moment {
	if r.IntN(3) == 0 {
		return Moment{}
	}
	return Moment{phases[r.IntN(len(phases))], r.IntN(2) == 0}
}

func (m Moment) String() string {
	if m.Target {
		return "target:" + string(m.Phase)
	}
	return "source:" + string(m.Phase)
}

// Await returns the shard that a moment aims at, as soon as the phase is published.
func (w *Watch) Await(ctx context.Context, at Moment) (shard int, err error) {
	before, _ := w.state()
	err = w.await(ctx, func(s state) bool {
		for n, st := range s.slots {
			for _, m := range st.Moves() {
				if old := before.slots[n].Find(&m); m.Phase != at.Phase || old != nil && old.Phase == at.Phase {
					continue
				}
				if shard = m.Source; at.Target {
					shard = m.Target
				}
				return true
			}
		}
		return false
	})
	if err != nil {
		return 0, fmt.Errorf("waited until a move is %s: %w", at.Phase, err)
	}
	return shard, nil
}

var errLeft = errors.New("the shard has left the cluster")

// noticeWithin is how far the watch may be behind the nodes.
const noticeWithin = time.Second

// WhileInUse calls fn, which expects a shard to serve. If the shard gives up its last slot or is removed meanwhile,
// fn's context ends and its error does not count. A nil Watch only calls fn.
func (w *Watch) WhileInUse(ctx context.Context, shard int, fn func(context.Context) error) error {
	if w == nil {
		return fn(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel(nil)
	before, _ := w.state()
	wg.Go(func() {
		had := !before.owned(shard).Empty()
		if w.await(ctx, func(s state) bool { return s.removed(shard) || had && s.owned(shard).Empty() }) == nil {
			cancel(errLeft)
		}
	})
	err := fn(ctx)
	if err != nil {
		select {
		case <-ctx.Done():
		case <-time.After(noticeWithin):
		}
	}
	if context.Cause(ctx) == errLeft {
		return nil
	}
	return err
}

// AwaitSettled waits until no shard has the record of a move.
func (w *Watch) AwaitSettled(ctx context.Context) error {
	var left []byte
	err := w.await(ctx, func(s state) bool {
		for _, st := range s.slots {
			if len(st.Moves()) > 0 {
				left = st.Encode()
				return false
			}
		}
		return true
	})
	if err != nil {
		return fmt.Errorf("a shard still has moves: %s: %w", left, err)
	}
	return nil
}

package changes

import (
	"context"
	"sync"

	"github.com/redoubtdb/redoubt/wal"
)

// frontier is how far each shard's reader has come. It is safe for concurrent use.
type frontier struct {
	mu      sync.Mutex
	at      map[int]wal.Position
	ended   map[int]bool
	changed chan struct{} // closed at the next change; nil: no reader waits
}

func newFrontier() *frontier { return &frontier{at: map[int]wal.Position{}, ended: map[int]bool{}} }

// advance records that a shard's entries up to a position were sent.
func (f *frontier) advance(shard int, to wal.Position) { f.change(func() { f.at[shard] = to }) }

// end records that a shard's reader sends nothing more.
func (f *frontier) end(shard int) { f.change(func() { f.ended[shard] = true }) }

func (f *frontier) change(fn func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if fn(); f.changed != nil {
		close(f.changed)
		f.changed = nil
	}
}

// await returns when a shard's entries up to a position were sent. A later epoch counts too, because a recovery may
// have discarded the position. Error: errStop if the shard's reader has ended before.
func (f *frontier) await(ctx context.Context, shard int, want wal.Position) error {
	for {
		f.mu.Lock()
		at, ended := f.at[shard], f.ended[shard]
		if f.changed == nil {
			f.changed = make(chan struct{})
		}
		changed := f.changed
		f.mu.Unlock()
		switch {
		case at.Seq >= want.Seq || at.Epoch > want.Epoch:
			return nil
		case ended:
			return errStop
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

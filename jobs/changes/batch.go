package changes

import (
	"context"
	"runtime/debug"
	"time"
)

// Batch is all wanted changes between two positions, which may be none. Each begins where the one before has ended.
type Batch struct {
	From, To Position
	Changes  []Change
}

// A batch is delivered when nothing more is known, or with the change that reaches one of these.
const (
	batchChanges = 1000
	batchBytes   = 1 << 20
	batchAge     = time.Second
)

// largeBatch is the size from which a batch's garbage matters more than the time to collect it.
const largeBatch = 16 << 20

// batcher fills batches.
type batcher struct {
	Batch
	deliver func(Batch) error
	bytes   int
	begun   time.Time
}

// add moves on behind a change, and takes it if it has effects.
func (b *batcher) add(ctx context.Context, c Change) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if b.From == b.To {
		b.begun = time.Now()
	}
	if b.To = c.Position; len(c.Effects) > 0 {
		b.Changes = append(b.Changes, c)
		b.bytes += c.size()
	}
	if len(b.Changes) < batchChanges && b.bytes < batchBytes && time.Since(b.begun) < batchAge {
		return nil
	}
	return b.flush()
}

func (b *batcher) flush() error {
	if b.From == b.To {
		return nil
	}
	if b.bytes >= largeBatch {
		// Otherwise the next large key would be copied before this one's copies have been collected.
		defer debug.FreeOSMemory()
	}

	full := b.Batch
	b.Batch, b.bytes = Batch{From: full.To, To: full.To}, 0
	return b.deliver(full)
}

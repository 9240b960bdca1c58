package changes

import (
	"context"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// ErrMoved is how a Sink says that it is not where the stream is: another runner began it, or it was put back.
var ErrMoved = errors.New("the stored position was changed externally")

// Sink takes a stream and knows how far it has come. It waits out its own outages.
type Sink interface {
	// Position is the stored one; nil: the sink has not begun.
	Position(ctx context.Context) (*Position, error)
	// Begin stores the first position. Error: ErrMoved.
	Begin(ctx context.Context, p Position) error
	// Deliver takes a batch and stores its end. Error: ErrMoved.
	Deliver(ctx context.Context, b Batch) error
}

// idlePause follows a batch without changes, so that a busy log of unwanted keys does not keep a sink busy storing
// positions.
const idlePause = 50 * time.Millisecond

// Pump feeds a sink from its stored position on. From and Snapshot of the options count only while it has none.
func (s *Source) Pump(ctx context.Context, o Options, to Sink) error {
	for {
		if err := s.pump(ctx, o, to); !errors.Is(err, ErrMoved) {
			return err
		}
		s.cluster.Logger.Warn("the stored position was changed externally, resuming from it")
	}
}

func (s *Source) pump(ctx context.Context, o Options, to Sink) error {
	stored, err := to.Position(ctx)
	if err != nil {
		return err
	}
	if stored != nil {
		o.From = After(*stored)
	}
	stream, err := s.Open(ctx, o)
	if err != nil {
		return err
	}
	defer stream.Close()
	if stored == nil {
		if err := to.Begin(ctx, stream.Position()); err != nil {
			return err
		}
	}
	s.cluster.Logger.Info("delivering changes", "after", stream.Position(), "resumed", stored != nil)
	return stream.Run(ctx, func(b Batch) error {
		if err := to.Deliver(ctx, b); err != nil || len(b.Changes) > 0 || b.From == b.To || o.Once {
			return err
		}
		return backoff.Sleep(ctx, idlePause)
	})
}

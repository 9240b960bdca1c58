package exporter

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/logread"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	// markEvery is how often a replica gets a mark, which also serves as the primary's ping.
	markEvery = 250 * time.Millisecond
	// reviewEvery is how often the lag is logged, and the user's rights and repairs are checked.
	reviewEvery = 10 * time.Second
)

// stream sends the log to a connected replica. Its writes have no deadline, because a replica reads nothing while it loads.
type stream struct {
	*client
	history *history
	sending sync.Mutex // keeps the backlog and the connection in the same order
}

// run sends unsent, and then follows the log until an error.
func (s *stream) run(ctx context.Context, unsent net.Buffers) error {
	if _, err := unsent.WriteTo(s.nc); err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	context.AfterFunc(ctx, s.disconnect)
	every := func(period time.Duration, do func(context.Context) error) {
		g.Go(func() (err error) {
			for err == nil && backoff.Sleep(ctx, period) == nil {
				err = do(ctx)
			}
			return err
		})
	}
	every(markEvery, func(context.Context) error { return s.send(nil, nil) })
	every(reviewEvery, s.reviewProgress)
	g.Go(s.readAcknowledgements)
	g.Go(func() error { return s.follow(ctx) })
	return g.Wait()
}

func (s *stream) follow(ctx context.Context) error {
	from, _ := s.history.progress()
	err := s.Shard.Log.Follow(ctx, from.Position, func(e *wal.Entry, _ logread.Place) (err error) {
		var commands []byte
		if e.Kind == wal.KindEffects {
			if commands, err = s.Target.Entry(e.Payload); err != nil {
				return fatal{fmt.Errorf("entry %d: %w", e.Seq, err)}
			}
		}
		return s.send(e, commands)
	}, func() error { return nil })
	if logread.Lasting(err) && !errors.Is(err, s3segments.ErrMissing) { // a clean-up only needs another full sync
		return diverged(err)
	}
	return err
}

func diverged(cause error) error {
	return fatal{fmt.Errorf("the log does not continue the replica's data, which a new export would erase: %w", cause)}
}

// send sends the commands of an entry, which may be nil. Without commands it sends a mark, so the steps of a switch
// are confirmed at once.
func (s *stream) send(e *wal.Entry, commands []byte) error {
	s.sending.Lock()
	defer s.sending.Unlock()
	at, _ := s.history.progress()
	if e != nil {
		at.Position, at.Time = e.Position(), e.Time
	}
	if len(commands) == 0 {
		commands = at.command()
	}
	s.history.add(commands, at)
	_, err := s.nc.Write(commands)
	return err
}

func (s *stream) readAcknowledgements() error {
	for {
		args, err := s.next()
		if err != nil {
			return err
		}
		if len(args) >= 3 && strings.EqualFold(args[0], "REPLCONF") && strings.EqualFold(args[1], "ACK") {
			if offset, err := strconv.ParseInt(args[2], 10, 64); err == nil {
				s.history.acknowledge(offset)
			}
		}
	}
}

func (s *stream) reviewProgress(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, reviewEvery)
	defer cancel()
	before, _ := s.history.progress()
	state, err := s.Shard.Log.State(ctx)
	at, unacknowledged := s.history.progress()
	if err != nil {
		s.log.Warn("the lag is unknown", "seq", at.Position.Seq, "err", err)
		return nil
	}
	if state.Tail < before.Position.Seq { // a watch does not notice that
		return diverged(fmt.Errorf("it ends at entry %d, but the replica was sent entry %d", state.Tail, before.Position.Seq))
	}
	lag := lagOf(at, state.Tail, time.Now())
	s.log.Info("replicating", "seq", at.Position.Seq, "lag_entries", lag.Entries, "lag_ms", lag.Millis, "unacknowledged_bytes", unacknowledged)
	if err := at.checkRepair(ctx, s.Shard); errors.Is(err, errRepaired) { // after other errors, the next review checks again
		return fatal{err}
	}
	return nil
}

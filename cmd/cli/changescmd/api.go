package changescmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"runtime/debug"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/jobs/changes"
	"github.com/redoubtdb/redoubt/snapshot/logread"
)

// changeSource is where `changes` and `history` read: a changes.Source, or an apiChanges.
type changeSource interface {
	Describe(changes.Options) string
	Pump(context.Context, changes.Options, changes.Sink) error
	History(context.Context, changes.HistoryOptions, func(*changes.Change) error) (logread.Searched, error)
	Lost(ctx context.Context, promotion uint64, o changes.Options, fn func(*changes.Change) error) (*changes.LostReport, error)
}

// apiChanges reads a cluster's changes through the control plane. Positions and descriptions are those of
// changes.Source, so a sink can switch between the two.
type apiChanges struct {
	clusters *apiclient.Clusters
	cluster  string
	log      *slog.Logger
}

func (a apiChanges) Describe(o changes.Options) string { return o.Describe(a.cluster, 0) }

func (a apiChanges) History(ctx context.Context, o changes.HistoryOptions, fn func(*changes.Change) error) (searched logread.Searched, _ error) {
	err := a.clusters.History(ctx, a.cluster, apiclient.HistoryQuery{Key: o.Key, DBs: o.DBs, Since: o.Since}, func(l apiclient.Line) error {
		if l.Change != nil {
			c, err := changes.ParseChange(l.Change)
			if err != nil {
				return err
			}
			return fn(&c)
		}
		if at := l.Note.Search; at != nil && o.Progress != nil {
			o.Progress(logread.Searched{Segments: at.Segments, Asked: at.Checked, Matching: at.Matching, Read: at.Read})
		}
		if l.Note.Shard != nil && o.Truncated != nil {
			o.Truncated(*l.Note.Shard, l.Note.Oldest)
		}
		searched.Oldest = l.Note.Oldest
		return nil
	})
	return searched, classProblem(err)
}

func (a apiChanges) Lost(ctx context.Context, promotion uint64, o changes.Options, fn func(*changes.Change) error) (report *changes.LostReport, _ error) {
	err := a.clusters.LostWrites(ctx, a.cluster, apiclient.LostWritesQuery{Promotion: promotion, Match: o.Match, DBs: o.DBs}, func(l apiclient.Line) error {
		if l.Change == nil {
			report = (*changes.LostReport)(l.Note.Lost)
			return nil
		}
		c, err := changes.ParseChange(l.Change)
		if err != nil {
			return err
		}
		return fn(&c)
	})
	if err == nil && report == nil {
		err = apiclient.ErrBroken
	}
	return report, classProblem(err)
}

// Pump reconnects for as long as it takes, once it has received anything.
func (a apiChanges) Pump(ctx context.Context, o changes.Options, to changes.Sink) error {
	var wait backoff.Backoff
	for connected := false; ; {
		feed := &sinkFeed{sink: to}
		err := a.pump(ctx, o, feed)
		if feed.received {
			connected = true
			wait.Reset()
		}
		switch {
		case errors.Is(err, changes.ErrMoved):
			a.log.Warn("the stored position was changed externally, resuming from it")
			continue
		case err == nil, ctx.Err() != nil, feed.failed, !connected, !isTransient(err):
			return classProblem(err)
		}
		a.log.Warn("reconnecting to the control plane", "err", err)
		if err := backoff.Sleep(ctx, wait.Next()); err != nil {
			return err
		}
	}
}

func (a apiChanges) pump(ctx context.Context, o changes.Options, feed *sinkFeed) error {
	q := apiclient.ChangesQuery{From: o.From.String(), Match: o.Match, DBs: o.DBs, Values: o.Values, Deltas: o.Deltas, Snapshot: o.Snapshot, Once: o.Once}
	if o.MaxValue != changes.DefaultMaxValue {
		q.MaxValue = o.MaxValue
	}
	stored, err := feed.sink.Position(ctx)
	if feed.failed = err != nil; feed.failed {
		return err
	}
	if feed.stored = stored != nil; feed.stored {
		q.From, q.Snapshot = stored.String(), false // a position says whether it is within a snapshot
	}
	return a.clusters.Changes(ctx, a.cluster, q, func(l apiclient.Line) error {
		first := !feed.received
		err := feed.take(ctx, l)
		if feed.failed = err != nil; first && !feed.failed {
			a.log.Info("delivering changes", "after", feed.batch.From, "resumed", feed.stored)
		}
		return err
	})
}

// A batch is delivered when no more lines have arrived, or at one of these limits.
const (
	feedChanges = 1000
	feedBytes   = 1 << 20
)

// sinkFeed turns the lines of one connection into batches. Those that it has not delivered are read again.
type sinkFeed struct {
	sink     changes.Sink
	stored   bool // the sink had a position
	received bool // the first line, which says where the stream begins
	failed   bool // the error is not the connection's
	batch    changes.Batch
	bytes    int
}

func (f *sinkFeed) take(ctx context.Context, l apiclient.Line) (err error) {
	if len(l.Change) >= largeLine {
		defer collectEagerly()()
	}

	if l.Change != nil {
		c, err := changes.ParseChange(l.Change)
		if err != nil {
			return err
		}
		f.batch.Changes, f.batch.To, f.bytes = append(f.batch.Changes, c), c.Position, f.bytes+len(l.Change)
	} else if l.Note.Resume == "" {
		return nil
	} else if f.batch.To, err = changes.ParsePosition(l.Note.Resume); err != nil {
		return err
	}
	switch {
	case !f.received:
		if f.received, f.batch.From = true, f.batch.To; !f.stored {
			if err := f.sink.Begin(ctx, f.batch.From); err != nil {
				return err
			}
		}
	case f.batch.From == f.batch.To, l.More && l.Change != nil && len(f.batch.Changes) < feedChanges && f.bytes < feedBytes:
		return nil
	}
	full := f.batch
	f.batch, f.bytes = changes.Batch{From: full.To, To: full.To}, 0
	return f.sink.Deliver(ctx, full)
}

// largeLine is the size from which the garbage of a change matters more than the time to collect it.
const largeLine = 8 << 20

// collectEagerly keeps the heap close to what is in use, until stop is called. A snapshot has a whole key in one line,
// which is copied when it is read, parsed and printed. By default, the heap would grow to twice those copies.
func collectEagerly() (stop func()) {
	before := debug.SetGCPercent(20)
	debug.FreeOSMemory()
	return func() {
		debug.FreeOSMemory()
		debug.SetGCPercent(before)
	}
}

// isTransient reports whether a control plane may accept the same request later.
func isTransient(err error) bool {
	if answer, ok := errors.AsType[*apiclient.Error](err); ok {
		return answer.Status >= http.StatusInternalServerError
	}
	_, unreachable := errors.AsType[*url.Error](err)
	return unreachable || errors.Is(err, apiclient.ErrBroken)
}

// classProblem gives the API's refusals the exit codes that they have without the control plane.
func classProblem(err error) error {
	switch answer, _ := errors.AsType[*apiclient.Error](err); {
	case answer == nil:
	case answer.Type == wire.ProblemMalformed:
		return fmt.Errorf("%w: %w", changes.ErrOptions, err)
	case answer.Type == wire.ProblemGone:
		return fmt.Errorf("%w: %w", admin.ErrNotFound, err)
	}
	return err
}

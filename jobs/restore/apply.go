package restore

import (
	"cmp"
	"context"
	"errors"
)

var errReplaced = errors.New("the restore has ended in another process, and another restore has begun since")

// Apply begins the restore, or continues it if it has begun. It retries through failovers. An empty plan
// changes nothing. The result is valid with an error, too, but may lack the last batch; if its state is
// Unfinished, Restorer.Resume continues.
//
// Errors: ErrUnfinished, ErrResharded, ErrCancelled, ErrMemory, ErrImporting, ErrDenied, ErrIndexRefused.
func (p *Plan) Apply(ctx context.Context, progress Progress) (Result, error) {
	a := &applying{Plan: p, sharded: p.Summary.Basis.Sharded(), progress: progress.orNone(), records: records{}}
	a.result.Status = Status{Basis: p.Summary.Basis, Steps: p.Summary.Steps()}
	if len(p.parts) == 0 {
		refused, err := a.createIndexes(ctx)
		if err == nil {
			a.result.State = Finished
		}
		return a.result, cmp.Or(err, refused)
	}
	var refused error
	left, err := a.begin(ctx)
	if err == nil {
		refused, err = a.createIndexes(ctx)
	}
	for i := 0; err == nil && i < len(left); i++ {
		err = a.run(ctx, left[i])
	}
	if errors.Is(err, ErrCancelled) || errors.Is(err, ErrResharded) || errors.Is(err, ErrUnfinished) {
		// The shards that have begun would block the resharding or the other restore.
		err = errors.Join(err, p.restorer.cancel(ctx, a.records, a.sharded, a.progress))
	}
	if sum := a.records.sum(); sum != nil {
		a.result.Status = *sum
	}
	return a.result, cmp.Or(err, refused)
}

// applying is one call of Apply.
type applying struct {
	*Plan
	sharded  bool
	progress Progress
	records  records
	result   Result
}

func (a *applying) onPrimary(ctx context.Context, pt *part, try func(l *link, advanced func()) error) error {
	return a.restorer.onPrimary(ctx, pt.now.Shard, a.sharded, a.progress, try)
}

// run runs the remaining steps of a part.
func (a *applying) run(ctx context.Context, pt *part) error {
	if pt.steps == nil {
		if err := a.compute(ctx, pt, true, &Summary{Basis: a.Summary.Basis}, a.about(pt, a.progress)); err != nil {
			return err
		}
		defer pt.release()
		if pt.steps.count != pt.count {
			return errOtherPlan
		}
	}
	var queue *stepQueue
	return a.onPrimary(ctx, pt, func(l *link, advanced func()) error {
		st, err := a.join(l, pt)
		if err != nil {
			return err
		}
		if queue == nil || st.last.Done() < queue.first {
			queue = newStepQueue(pt, a.restorer.budget)
		}
		w := &writer{
			applying: a, queue: queue, conn: l.conn, log: a.restorer.log(l.shard),
			record: st.last, elsewhere: a.records.sum().Done() - st.last.Done(), maxBulk: st.maxBulk,
		}
		for w.record.State == Unfinished {
			w.report("restoring keys")
			if err := w.batch(ctx); err != nil {
				return err
			}
			advanced()
		}
		return nil
	})
}

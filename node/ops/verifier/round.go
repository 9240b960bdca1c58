package verifier

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

const (
	// dueEvery is how often a primary checks whether a round is due.
	dueEvery = time.Second
	// firstRecord is when a primary creates the record, so that a shard whose nodes keep restarting becomes overdue.
	firstRecord = time.Minute
	// maxPasses narrow a difference down to one key in four billion.
	maxPasses = 5
	// requestTries is how often a requested round begins before it is reported as void.
	requestTries = 3
)

var (
	// errRestart ends a round without a record of it.
	errRestart     = errors.New("the round must begin again")
	errUnconfirmed = errors.New("a second comparison did not confirm a difference")
)

// round is one verification, on the primary.
type round struct {
	*Verifier
	term     *etcdfence.Term
	record   verdict.Record
	revision int64 // of record
	request  int64 // the newest one when the round began
	failures int   // of earlier rounds and tries
}

// Lead runs the rounds that are due or requested, until ctx ends with the term.
func (v *Verifier) Lead(ctx context.Context, term *etcdfence.Term) {
	for written := int64(0); ctx.Err() == nil; {
		var r *round
		var due bool
		err := v.await(ctx, dueEvery, func(now *view) bool {
			r = &round{Verifier: v, term: term, record: now.record, revision: now.revision, request: now.requested, failures: now.record.Failures}
			due = r.requested() || r.record.Due(time.Now(), v.env.Started, v.interval())
			recorded := r.revision != 0 || time.Since(v.env.Started) >= firstRecord
			outdated := r.record.Pass != nil || recorded && r.record.Interval != v.interval()
			return now.revision >= written && (due || outdated)
		})
		if err != nil {
			return
		}
		if due {
			err = r.run(ctx)
		} else {
			err = r.write(ctx, nil)
		}
		if written = r.revision; err != nil {
			v.env.Logger.Debug("verification was interrupted", "err", err)
			written = 0
			_ = backoff.Sleep(ctx, dueEvery) // the loop checks ctx
		}
	}
}

func (v *Verifier) interval() time.Duration { return time.Duration(v.env.Settings.Interval.Load()) }

func (r *round) requested() bool { return r.request > r.record.Served }

// write stores the record with a pass, or with none. Error: errRestart.
func (r *round) write(ctx context.Context, p *verdict.Pass) error {
	r.record.Pass, r.record.Interval = p, r.interval()
	if r.record.Since.IsZero() {
		r.record.Since = time.Now().UTC()
	}
	value, err := json.Marshal(r.record)
	if err == nil {
		r.revision, err = r.term.RecordVerification(ctx, r.revision, value)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errRestart, err)
	}
	return nil
}

// run compares the parties and records the result.
func (r *round) run(ctx context.Context) error {
	began := time.Now().UTC()
	found, void := r.compare(ctx)
	for try := 1; void != nil; try++ {
		if errors.Is(void, errRestart) || ctx.Err() != nil {
			return void
		}
		if !r.requested() || try == requestTries {
			break
		}
		r.failures++
		found, void = r.compare(ctx)
	}
	r.record.Finish(began, time.Now().UTC(), r.request, found, void)
	if err := r.write(ctx, nil); err != nil {
		return err
	}
	switch log := r.env.Logger; {
	case void != nil:
		log.Info("verification gave no result, and will be repeated", "why", void)
	case found.Differs():
		log.Error("verification found a difference", "outcome", found.Outcome, "seq", found.Seq, "what", found.Summary(), "next", verdict.NameCluster("run `redoubt verify`", r.env.Cluster))
	default:
		log.Debug("verified memory against storage", "seq", found.Seq, "nodes", len(found.Nodes), "took", time.Since(began))
	}
	return nil
}

// compare returns a verdict, or why there is none.
func (r *round) compare(ctx context.Context) (*verdict.Verdict, error) {
	// A shorter pass is less likely to meet whatever voided the last ones.
	p := verdict.Pass{Number: 1, Percent: min(1<<min(r.failures, 5), urgentPercent)}
	if r.requested() {
		p.Percent = urgentPercent
	}
	last, err := r.runPass(ctx, p)
	if err != nil {
		return nil, err
	}
	if !last.Differs() {
		return &last.Verdict, last.incomplete
	}
	r.env.Logger.Warn("verification suspects a difference, and compares again", "seq", last.Seq, "what", last.Summary())
	var named verdict.Named
	for listed := false; !listed && p.Number < maxPasses; {
		p = verdict.Pass{Number: p.Number + 1, Percent: urgentPercent, Scope: p.Scope.Narrow(last.sums)}
		next, err := r.runPass(ctx, p)
		if err == nil && (!next.Confirms(&last.Verdict) || !next.Storage.Unreplayable && len(p.Scope.Narrow(next.sums).Prefixes) == 0) {
			r.record.Unconfirmed++
			return nil, errUnconfirmed
		}
		if err != nil && (p.Number == 2 || errors.Is(err, errRestart)) {
			return nil, err
		}
		if err != nil {
			break // it is confirmed, and only the names are missing
		}
		last = next
		named, listed = verdict.Name(last.sums)
	}
	last.Keys, err = verdict.Seal(r.env.Ring, named)
	return &last.Verdict, err
}

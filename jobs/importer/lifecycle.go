package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/jobs/importer/sink"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// An import is in progress only while all shards are importing. No data changes before it has begun on all of them,
// or after it has ended on one. So if only some are importing, a start or an end was interrupted, and the remedy
// for both is to open the rest as they are.

// survey is the state of a target's shards.
type survey struct {
	*target
	states   []shardState
	underWay bool
	// reopened are the shards on which the survey has ended an import that others did not have.
	reopened []shardState
}

type shardState struct {
	conn      *wire.Conn
	info      wire.Info
	positions map[string]string // nil: the shard is not importing
}

// survey asks all shards, and opens those that an interruption has left behind. Its connections end with ctx.
func (t *target) survey(ctx context.Context) (*survey, error) {
	v := &survey{target: t, states: make([]shardState, len(t.shards))}
	if err := t.each(func(i int, s *targetShard) error { return v.states[i].read(ctx, s) }); err != nil {
		return nil, err
	}
	importing := slices.DeleteFunc(slices.Clone(v.states), func(s shardState) bool { return s.positions == nil })
	if v.underWay = len(importing) == len(v.states); v.underWay {
		return v, nil
	}
	v.reopened = importing
	return v, t.each(func(i int, _ *targetShard) error {
		if v.states[i].positions == nil {
			return nil
		}
		return sink.Release(v.states[i].conn)
	})
}

func (st *shardState) read(ctx context.Context, s *targetShard) (err error) {
	if st.conn, err = s.dial(ctx); err != nil {
		return err
	}
	// A new shard logs its slots soon after it has a primary.
	wait := backoff.Backoff{Most: time.Second}
	for began := time.Now(); ; {
		st.positions, err = sink.Status(st.conn, s.slots)
		if respreply.Code(err) != "TRYAGAIN" || time.Since(began) > dialTimeout || backoff.Sleep(ctx, wait.Next()) != nil {
			break
		}
	}
	if respreply.Standby.In(err) {
		return refusef("%w", err)
	}
	if wire.Refused(err) {
		return refusef("%w; an import needs a user that may run all commands", err)
	}
	if err == nil {
		st.info, err = st.conn.Info()
	}
	return err
}

func (v *survey) keys() (n int64) {
	for _, s := range v.states {
		n += s.info.Keys()
	}
	return n
}

// exporting reports whether an export has stopped the writes of a shard.
func (v *survey) exporting() bool {
	return slices.ContainsFunc(v.states, func(s shardState) bool { return s.info.Int("writes_stopped_by_export") == 1 })
}

// openedCopy reports whether the survey has completed the opening of a copy.
func (v *survey) openedCopy() bool {
	return slices.ContainsFunc(v.reopened, func(s shardState) bool { return len(s.positions) > 0 })
}

var errOpenedRest = fmt.Errorf("%w; it had ended on some shards only, and now all shards accept writes", ErrNoImport)

// begin makes this the importer of all shards, and returns their positions. It changes no data, except that it
// replaces that of a single shard in the same step.
func (a *attempt) begin(ctx context.Context) (stored, error) {
	t, mode := a.target, sink.IfEmpty
	if a.Replace {
		if mode = sink.Replace; t.sharded() {
			mode = sink.Keep
		}
	}
	resume := a.Resume || a.underWay && t.sharded()
	if a.sinks == nil {
		for _, s := range t.shards {
			a.sinks = append(a.sinks, sink.New(s.dial, s.slots, resume))
		}
	}
	a.out = make([]*sink.Session, len(t.shards))
	all, inDoubt := make(stored, len(t.shards)), make([]bool, len(t.shards))
	err := t.firstThenRest(func(i int, _ *targetShard) error {
		session, positions, err := a.sinks[i].Open(ctx, mode)
		a.out[i], all[i], inDoubt[i] = session, readPositions(positions), !sink.Final(err)
		return err
	})
	if errors.Is(err, ErrNoImport) && t.sharded() {
		return nil, errAgain // the next attempt opens the other shards
	}
	if err == nil || resume || !t.sharded() {
		return all, err
	}
	// Do not hold some shards while a resharding or an outage keeps the others.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dialTimeout)
	defer cancel()
	stuck := t.each(func(i int, s *targetShard) error {
		if !inDoubt[i] {
			return nil
		}
		conn, err := s.dial(ctx)
		if err != nil {
			return err
		}
		return sink.Release(conn)
	})
	if stuck != nil {
		err = fmt.Errorf("%w; %w%w", err, ErrInterrupted, advice.RepeatImport)
	}
	return nil, err
}

// wipe drops the data and positions of all shards.
func (a *attempt) wipe() error {
	return a.target.firstThenRest(func(i int, _ *targetShard) error { return a.out[i].Wipe() })
}

// end opens the cluster.
func (a *attempt) end(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, endTimeout)
	defer cancel()
	// The cause is not wrapped: whatever it is, this is what has to be said.
	const unconfirmed = "the cluster has all data but did not confirm the end of the import (%v), and the source's writes stay stopped: "
	switch err := a.target.firstThenRest(func(i int, _ *targetShard) error { return a.out[i].End(ctx) }); {
	case err == nil:
		return nil
	case a.target.sharded():
		return refusef(unconfirmed+"%w%w", err.Error(), ErrInterrupted, advice.OpenShards)
	default:
		return refusef(unconfirmed+"if IMPORT STATUS on the cluster returns nil, point your applications at the cluster; "+
			"otherwise switch again or send CLIENT UNPAUSE to the source", err.Error())
	}
}

// takeOver surveys a target, and makes the survey's connections the importers if an import is in progress.
func takeOver(ctx context.Context, s Server) (*survey, error) {
	t, err := locate(ctx, s)
	if err != nil {
		return nil, atTarget(err)
	}
	for {
		v, err := t.survey(ctx)
		if err != nil || !v.underWay && t.sharded() { // the status of a single shard may be a replica's
			return v, err
		}
		err = v.resume(sink.IfEmpty)
		if v.underWay = err == nil; !errors.Is(err, ErrNoImport) {
			return v, err
		}
		if !t.sharded() {
			return v, nil
		}
	}
}

func (v *survey) resume(mode sink.Mode) error {
	return v.firstThenRest(func(i int, s *targetShard) (err error) {
		v.states[i].positions, err = sink.Resume(v.states[i].conn, s.slots, mode)
		return err
	})
}

// TakeOver reports whether an import is under way, without asking a source. If not, all shards accept writes. It fences
// the last importer, so that no late request of that one opens the cluster after the answer.
func TakeOver(ctx context.Context, target Server) (underWay bool, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	v, err := takeOver(ctx, target)
	return err == nil && v.underWay, err
}

// End ends an import without its source and opens the cluster for writes: with what has arrived, which
// must have been a whole copy at some time, or with discard empty. If it is interrupted, it can be called again.
func End(ctx context.Context, target Server, discard bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	v, err := takeOver(ctx, target)
	switch {
	case err != nil:
		return err
	case !v.underWay:
		return v.endedAs(discard)
	case discard:
		if err := v.resume(sink.Replace); err != nil {
			return err
		}
	case slices.ContainsFunc(v.states, func(s shardState) bool { return !whole(readPositions(s.positions)) }):
		return atTarget(refusef("the initial copy is not complete: resume the import, or drop it with %w (IMPORT END FORCE opens the cluster with the partial data)", advice.CancelImport))
	}
	return v.firstThenRest(func(i int, _ *targetShard) error { return sink.End(v.states[i].conn) })
}

// endedAs returns nil if the survey has completed the kind of end that is asked for.
func (v *survey) endedAs(discard bool) error {
	switch {
	case len(v.reopened) == 0:
		return atTarget(ErrNoImport)
	case discard && v.keys() == 0, !discard && v.openedCopy():
		return nil
	}
	return atTarget(errOpenedRest)
}

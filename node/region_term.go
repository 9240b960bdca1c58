package node

import (
	"context"
	"errors"
	"sync"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/coord/standby"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

// errSwitchover ends a term because its region stops writing.
var errSwitchover = errors.New("node: switchover to another region")

// termRunner runs whole terms, and the steps of one that only ends the log. Node implements it.
type termRunner interface {
	lead(context.Context, *etcdfence.Term) error
	leadStandby(context.Context, *etcdfence.Term) error

	openEpoch(context.Context, *etcdfence.Term) error
	newSealer(*etcdfence.Term, wal.Position) *s3segments.Sealer
	seal(context.Context, *leadership)
	apply(context.Context, *wal.Entry) error
	closeTerm(context.Context, *etcdfence.Term)
}

// lead runs the kind of term that the shard's mode calls for. Its results are those of Node.lead.
func (r *region) lead(ctx context.Context, term *etcdfence.Term) error {
	_ = r.Observe(term.Sealed()) // watch acts on a rewind
	mode := term.Sealed().Mode
	if mode.Standby() {
		return r.terms.leadStandby(ctx, term)
	}
	if _, logged, due := standby.Due(&r.Tracker, mode, term.Tail()); due {
		r.finishEnding(ctx, term, logged)
		return nil
	}
	return r.terms.lead(ctx, term)
}

// awaitEnd is a duty of a primary. It ends the term of a fenced shard, and closes ending for a switchover. Before that it
// seals the head, so writes pause only for a short last segment, and not at all while object storage is unavailable.
func (r *region) awaitEnd(ctx context.Context, p *leadership, ending chan<- struct{}) {
	for {
		s, err := r.Await(ctx, func(s etcdfence.Sealed) bool { return s.Mode.Phase != etcdfence.Writing })
		if err != nil {
			return
		}
		if !s.Mode.Writes() {
			p.end(errFenced)
			return
		}
		err = r.While(ctx, func(m etcdfence.Mode) bool { return m == s.Mode }, p.sealer.SealNow)
		if err == nil {
			close(ending)
		}
		if err == nil || r.Mode() == s.Mode {
			return
		}
	}
}

// endLog ends the log of a term that serves no clients. After a failure, the next term continues.
func (r *region) endLog(ctx context.Context, p *leadership, mode etcdfence.Mode) {
	err := whileLeading(ctx, p.term, func(ctx context.Context) error {
		return standby.EndLog{Modes: r.modes(), Term: p.term, Sealer: p.sealer, Tracker: &r.Tracker, Now: r.now, Apply: r.terms.apply}.Run(ctx, mode)
	})
	if err != nil {
		r.log.Warn("the log was not ended for the switchover", "err", err)
	}
}

// finishEnding is a term that only completes the end of the log.
func (r *region) finishEnding(ctx context.Context, term *etcdfence.Term, logged bool) {
	defer r.terms.closeTerm(ctx, term)
	r.log.Info("ending the log, which another region continues", "epoch", term.Epoch(), "seq", term.Tail().Seq)
	if !logged {
		if err := r.terms.openEpoch(ctx, term); err != nil {
			r.log.Warn("lost the term before it began", "epoch", term.Epoch(), "err", err)
			return
		}
	}
	p := &leadership{term: term, sealer: r.terms.newSealer(term, term.Tail())}
	sealing, stop := context.WithCancel(ctx)
	var sealer sync.WaitGroup
	sealer.Go(func() { r.terms.seal(sealing, p) })
	r.endLog(ctx, p, term.Sealed().Mode)
	stop()
	sealer.Wait()
}

// whileLeading runs work with a context that ends with the term.
func whileLeading(ctx context.Context, term *etcdfence.Term, work func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() {
		select {
		case <-term.Lost():
			cancel()
		case <-ctx.Done():
		}
	})
	return work(ctx)
}

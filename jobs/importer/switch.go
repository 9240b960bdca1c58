package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/internal/text/advice"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

const (
	// A try at the switch is given up when applications have waited for firstBudget. Each further
	// try has twice the time, or a far or slow source could never be switched.
	firstBudget = 800 * time.Millisecond
	switchTries = 6
	// pauseMargin is by how much the first pause outlasts the budget. It ends by itself, for an importer may be killed.
	pauseMargin = 5 * time.Second
	// endTimeout is less than MinPause.
	endTimeout = 30 * time.Second
)

// stopped is a source during a try at the switch.
type stopped struct {
	*source
	// control lasts for the whole try: a pause does not outlive a restart, and nor does this.
	control *wire.Conn
	brake   brake
	applied bool // or may have been
	samples []sampled
	final   wire.Info // once writes have stopped
}

// switchOver waits until the switch is asked for and possible, and makes it.
func (a *attempt) switchOver(ctx context.Context) (Result, error) {
	select {
	case <-a.Switch:
	case <-ctx.Done():
		return Result{}, context.Cause(ctx)
	}
	for _, s := range a.sources {
		for !s.whole.Load() {
			if err := backoff.Sleep(ctx, 10*time.Millisecond); err != nil {
				return Result{}, err
			}
		}
	}
	for tries := 0; ; {
		result, paused, err := a.trySwitch(ctx, firstBudget<<tries)
		a.meter.setPhase("")
		if paused {
			tries++
		}
		_, refused := errors.AsType[refusal](err)
		switch {
		case err == nil || refused || ctx.Err() != nil || errors.Is(err, ErrSwitch) || errors.Is(err, errAnew):
			return result, err
		case tries == switchTries || wire.Refused(err):
			return Result{}, fmt.Errorf("%w: %w", ErrSwitch, err)
		}
		a.meter.problem("switch", fmt.Errorf("not switched yet: %w", err))
		if err := backoff.Sleep(ctx, time.Second); err != nil {
			return Result{}, err
		}
		a.meter.problem("switch", nil)
	}
}

// each does something for all sources at once.
func each(all []*stopped, do func(*stopped) error) error {
	var g errgroup.Group
	for _, s := range all {
		g.Go(func() error { return atSource(s.Server, do(s)) })
	}
	return g.Wait()
}

func (a *attempt) trySwitch(ctx context.Context, budget time.Duration) (r Result, paused bool, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	a.switching.Store(true)
	defer a.switching.Store(false)
	var all []*stopped
	for _, s := range a.sources {
		all = append(all, &stopped{source: s})
	}
	if err := each(all, func(s *stopped) error { return a.prepare(ctx, s) }); err != nil {
		return r, false, err
	}
	if err := closeIn(ctx, all, budget/8); err != nil {
		return r, false, err
	}
	conns, err := a.target.connect(ctx)
	if err != nil {
		return r, false, err
	}

	a.meter.setPhase(PhaseSwitching)
	began, late := time.Now(), fmt.Errorf("it took more than %v", budget)
	timer := time.AfterFunc(budget, func() { cancel(late) })
	err = each(all, func(s *stopped) error { return s.stop(ctx, budget+pauseMargin) })
	if err == nil {
		r.Keys, r.Compared, err = a.target.compare(all, conns, time.Now().Add(budget/8))
	}
	until := time.Now().Add(a.Pause)
	if err == nil {
		err = each(all, func(s *stopped) error { return s.brake.apply(s.control, cmp.Or(a.Pause, forever)) })
	}
	if err == nil || errors.Is(err, ErrSwitch) {
		// A write is the better explanation of a difference, too.
		if moved := each(all, func(s *stopped) error { return s.checkStill(ctx) }); errors.Is(moved, errWrote) {
			err = fmt.Errorf("%w: %w", ErrSwitch, moved)
		} else if moved != nil {
			err = moved
		}
	}
	if !timer.Stop() {
		err = late
	}
	if err != nil {
		a.release(ctx, all)
		return Result{}, true, err
	}

	// From here on the cluster may take writes, so the sources must not.
	if err := a.end(ctx); err != nil {
		return Result{}, true, err
	}
	defer time.AfterFunc(endTimeout, func() { cancel(context.DeadlineExceeded) }).Stop()
	if err := each(all, func(s *stopped) error { return s.checkStill(ctx) }); err != nil {
		return Result{}, true, refusef("the cluster is open and has all writes up to the pause, but later ones may be missing: %w; "+
			"if applications still write to the source, import again with %w. To release a source that is paused, send it CLIENT UNPAUSE", err, advice.Replace)
	}
	r.Switched, r.Waited = true, time.Since(began)
	r.Notes = retireAll(all, a.Pause)
	if a.Pause != 0 && slices.ContainsFunc(all, func(s *stopped) bool { return s.brake.kind == byPause }) {
		r.PausedUntil = until
	}
	return r, true, nil
}

// prepare does all that needs no pause.
func (a *attempt) prepare(ctx context.Context, s *stopped) (err error) {
	var in wire.Info
	if s.control, in, err = s.inspect(ctx); err != nil {
		return err
	}
	if s.brake, err = a.chooseBrake(s.control, in); err != nil {
		return err
	}
	s.samples, err = pickSamples(s.control, in)
	return err
}

// closeIn waits until the cluster is only a short time behind. What is short grows with each round,
// as the lag is never less than the way from the source to a commit.
func closeIn(ctx context.Context, all []*stopped, short time.Duration) error {
	for ; ; short += short / 16 {
		began := time.Now()
		err := each(all, func(s *stopped) error {
			in, err := s.look(s.control)
			if err != nil {
				return err
			}
			return await(ctx, &s.committed, in.Offset())
		})
		if err != nil || time.Since(began) < short {
			return err
		}
	}
}

// stop ends the source's writes and waits until the last one is committed.
func (s *stopped) stop(ctx context.Context, d time.Duration) error {
	err := s.brake.apply(s.control, d)
	if s.applied = respreply.Code(err) == ""; err != nil {
		return err
	}
	if s.final, err = s.look(s.control); err != nil {
		return err
	}
	return await(ctx, &s.committed, s.final.Offset())
}

var errWrote = errors.New("it accepted writes after they should have stopped")

// checkStill makes sure that nothing has changed since stop. The offset alone does not tell: a source
// goes on pinging its replicas.
func (s *stopped) checkStill(ctx context.Context) error {
	in, err := s.look(s.control)
	if err != nil {
		return err
	}
	if in["role"] != "master" {
		return errors.New("it has become a replica")
	}
	if err := await(ctx, &s.seen, in.Offset()); err != nil {
		return err
	}
	last := &s.changed
	if s.brake.kind != byPause {
		last = &s.written
	}
	if last.Load() > s.final.Offset() || lasting(in) != lasting(s.final) {
		return errWrote
	}
	return nil
}

// lasting is the number of keys that do not expire.
func lasting(in wire.Info) (n int64) {
	for _, c := range in.Databases() {
		n += c.Keys - c.Expiring
	}
	return n
}

func (a *attempt) release(ctx context.Context, all []*stopped) {
	var wg sync.WaitGroup
	for _, s := range all {
		if !s.applied {
			continue
		}
		wg.Go(func() {
			if err := s.brake.undo(ctx, s.Server); err != nil {
				a.Logger.Warn(fmt.Sprintf("source %v may still be blocking writes (%v): send it %s", s.Server, err, strings.Join(s.brake.release, " ")))
			}
		})
	}
	wg.Wait()
}

package repair

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

// ErrQuarantine ends a node's time as a replica. Repairer.Quarantine must follow.
var ErrQuarantine = errors.New("the node's data is quarantined")

// BeginLoad precedes each attempt to load. The data will reflect every repair that is complete by now.
func (r *Repairer) BeginLoad(ctx context.Context) error {
	record, err := r.env.Shard.Repair(ctx)
	if err == nil {
		r.update(func() { r.loaded = record.Generation })
	}
	return err
}

// Interrupt has fn called whenever Check would fail, until stop. fn must not wait.
func (r *Repairer) Interrupt(fn func()) (stop func()) {
	r.update(func() { r.interrupt = fn })
	return func() { r.update(func() { r.interrupt = nil }) }
}

// Check returns ErrQuarantine if the node must not continue with its data.
func (r *Repairer) Check() error { return r.check(locked(r, r.facts)) }

func (r *Repairer) check(f facts) (err error) {
	r.update(func() {
		if r.cause == (cause{}) {
			r.cause = f.quarantine()
		}
		if r.cause != (cause{}) {
			err = ErrQuarantine
		}
	})
	return err
}

// MayLead is Check before a campaign. It does not rely on its watches while a difference is unresolved, or after a
// lapse in contact with etcd. An ordinary failover makes no request.
func (r *Repairer) MayLead(ctx context.Context, lapsed bool) error {
	f := locked(r, r.facts)
	if request := f.record.Request; lapsed || f.verdict.Differs() || request.Claim != "" && !request.Done {
		found, err := verdict.Read(ctx, r.env.Shard)
		if err != nil {
			return err
		}
		f.verdict = found.Last
		if f.record, err = r.env.Shard.Repair(ctx); err != nil {
			return err
		}
	}
	return r.check(f)
}

// Quarantines reports whether Quarantine must follow an error. Too few databases are a mistake in the configuration,
// which a restart fixes.
func Quarantines(err error) bool {
	return errors.Is(err, ErrQuarantine) || errors.Is(err, command.ErrBadEffect) && !errors.Is(err, command.ErrNoDatabase)
}

// Quarantine keeps the node out of service until it may drop its data, and then returns the result of load.
func (r *Repairer) Quarantine(ctx context.Context, why error, load func(context.Context) error) error {
	at := r.env.Withdraw()
	var c cause
	r.update(func() {
		if r.cause == (cause{}) {
			r.cause = badEntry
		}
		c, r.saved = r.cause, ""
	})
	if c.halt {
		r.env.Logger.Error("this node keeps its data, and neither serves nor leads. Do not restart the primary. Run "+r.env.Command,
			"why", c.text, "applied", at.Seq, "err", why)
	} else {
		r.env.Logger.Warn("this node neither serves nor leads until it has reloaded", "why", c.text, "applied", at.Seq)
	}
	if c.save && at.Seq > 0 {
		if err := r.retry(ctx, "save its data", r.save); err != nil {
			return err
		}
	}
	r.update(func() { r.secured = true })
	if err := r.await(ctx, func() bool { return !c.halt || r.record.Generation > r.loaded }); err != nil {
		return err
	}
	if c == outvoted {
		if err := r.backOff(ctx); err != nil {
			return err
		}
	}
	if c.inTurn {
		unlock, err := acquire(ctx, r.env.NodeID, r.env.Shard.LockReload)
		if err != nil {
			return err
		}
		defer unlock()
	}
	// If etcd was restored from a backup, the data may have writes that no load would bring back.
	err := r.retry(ctx, "find its last entry in the log", func(ctx context.Context) error {
		if err := r.env.Shard.Holds(ctx, at); at.Seq > 0 && !errors.Is(err, etcdfence.ErrTrimmed) {
			return err
		}
		return nil
	})
	if err != nil {
		return err
	}
	r.env.Drop()
	r.update(func() { r.cause, r.secured, r.reverify = cause{}, false, true })
	return load(ctx)
}

func (r *Repairer) save(ctx context.Context) error {
	storage, err := r.env.Storage(ctx, nil)
	if err != nil {
		return err
	}
	url, err := storage.SaveMemory(ctx, r.env.NodeID, r.memory(r.env.Role()))
	if err == nil {
		r.env.Logger.Warn("saved this node's version of the data", "url", url)
		r.update(func() { r.saved, r.savedData = url, r.env.DataID() })
	}
	return err
}

// retry repeats a step until it succeeds or ctx ends, and reports its failures.
func (r *Repairer) retry(ctx context.Context, what string, step func(context.Context) error) error {
	defer r.update(func() { r.failure = "" })
	for wait := considerEvery; ; wait = min(2*wait, retryMost) {
		err := step(ctx)
		if err == nil || ctx.Err() != nil {
			return ctx.Err()
		}
		r.env.Logger.Error("this node cannot "+what+", retrying", "err", err)
		r.update(func() { r.failure = printable.Line(fmt.Sprintf("cannot %s: %v", what, err)) })
		if backoff.Sleep(ctx, wait) != nil {
			return ctx.Err()
		}
	}
}

// acquire waits for a lock in etcd.
func acquire[L any](ctx context.Context, node string, try func(context.Context, string) (L, error)) (L, error) {
	for {
		lock, err := try(ctx, node)
		if err == nil {
			return lock, nil
		}
		if backoff.Sleep(ctx, considerEvery) != nil {
			return lock, ctx.Err()
		}
	}
}

package sim

import (
	"context"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

// crashPrimary kills the primary. As on a host with an agent, its death may be reported, and it may be back at once.
func crashPrimary(ctx context.Context, f *fault) error {
	reported, back := f.coin(), f.coin()
	f.crash(f.primary)
	if reported {
		if err := f.Fence.RevokeLeader(ctx, f.primary.ID); err != nil {
			return err
		}
	}
	if back {
		f.primary.Start()
	}
	return f.takeover(ctx)
}

// lostReplies kills the primary after it has committed forwarded commands whose replies have not arrived.
// Some of those writes have sizes around the limits of resumption.
func lostReplies(ctx context.Context, f *fault) error {
	exchanges := drawExchanges(f.rand)
	for i := range exchanges {
		x, via := &exchanges[i], f.replica()
		if err := await(ctx, "a client stores its data", func(ctx context.Context) error { return x.open(ctx, via) }); err != nil {
			return err
		}
		defer x.conn.Close()
	}
	for _, n := range f.Nodes {
		f.add(fabric.Rule{From: f.primary.ID, To: n.ID, Effect: fabric.Drop})
	}
	for _, x := range exchanges {
		if err := x.begin(); err != nil {
			return err
		}
	}
	f.wait(lease/10, lease/4)
	f.crash(f.primary)
	if err := f.takeover(ctx); err != nil {
		return err
	}
	f.wait(lease/4, lease/2) // the forwarding nodes give up the silent links
	for _, x := range exchanges {
		if _, err := x.finish(); err != nil {
			f.env.Report(checkLimits, "%v", err)
		}
	}
	return nil
}

// stopPrimary shuts the primary down in order.
func stopPrimary(ctx context.Context, f *fault) error {
	f.primary.Stop()
	return f.takeover(ctx)
}

// pausePrimary stops the primary for about as long as its lease, or until another one has taken writes.
func pausePrimary(ctx context.Context, f *fault) error {
	f.undo(f.primary.Pause())
	if f.rand.IntN(3) == 0 {
		f.wait(lease/2, lease*5/4)
		return nil
	}
	return f.takeover(ctx)
}

// plannedFailover asks the primary to hand over, to a given replica or to any. The primary may crash meanwhile.
func plannedFailover(ctx context.Context, f *fault) error {
	var to string
	if f.coin() {
		to = f.replica().ID
	}
	if err := f.Fence.RequestHandover(ctx, etcdfence.Handover{To: to}); err != nil {
		return err
	}
	if f.rand.IntN(4) == 0 {
		f.wait(0, 2*time.Millisecond)
		f.crash(f.primary)
	}
	return f.takeover(ctx)
}

// stepClock sets the primary's clock ahead or back by up to a year. The workloads keep the true time.
func stepClock(ctx context.Context, f *fault) error {
	by := f.between(time.Minute, 365*24*time.Hour)
	f.undo(func() { f.primary.ShiftClock(0) })
	if f.coin() {
		f.primary.ShiftClock(by)
		return f.takeover(ctx)
	}
	f.primary.ShiftClock(-by)
	f.wait(lease/2, lease)
	return nil
}

// crashAll leaves nothing in memory.
func crashAll(ctx context.Context, f *fault) error {
	for _, n := range f.Nodes {
		f.crash(n)
	}
	f.wait(0, 2*lease)
	f.StartAll()
	return f.takeover(ctx)
}

// crashReplica kills a replica, and once more while it loads.
func crashReplica(_ context.Context, f *fault) error {
	n := f.replica()
	f.crash(n)
	f.wait(0, lease)
	n.Start()
	f.wait(0, 200*time.Millisecond)
	f.crash(n)
	return nil
}

// laggingReplica cuts a replica off until what it has missed is in segments only, and then leaves no other node.
func laggingReplica(ctx context.Context, f *fault) error {
	n := f.replica()
	f.add(fabric.Between(n.ID, f.etcd().Host(), fabric.Drop)...)
	if f.coin() {
		f.undo(n.Pause())
	}
	before, err := f.Fence.State(ctx)
	if err != nil {
		return err
	}
	err = await(ctx, "the log is trimmed past the replica", func(ctx context.Context) error {
		if _, err := f.primary.Do(ctx, "INCR", f.key("lag")); err != nil {
			return err
		}
		st, err := f.Fence.State(ctx)
		if err == nil && st.Sealed.Seq <= before.Tail {
			err = fmt.Errorf("it is sealed up to entry %d", st.Sealed.Seq)
		}
		return err
	})
	if err != nil {
		return err
	}
	f.wait(time.Second, 2*time.Second) // etcd is compacted a second after the trim
	for _, other := range f.Nodes {
		if other != n {
			f.crash(other)
		}
	}
	f.heal()
	return f.takeover(ctx)
}

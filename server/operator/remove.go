package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// Remove removes a server, unless that would break the quorum. Without force, it first waits until the server runs no
// shard's last node. Once begun, the removal finishes without the caller.
func (in *Installation) Remove(ctx context.Context, name string, force bool, p Preview) error {
	var d departure
	evacuate := false
	err := in.checkRemoval(ctx, name, force, func(found departure) error {
		d, evacuate = found, !force && !found.server.Removing && found.checkSuccessors() != nil
		if p.Show(d.describeRemoval(force)); p.DryRun || evacuate {
			return nil
		}
		return in.beginRemoval(ctx, d)
	})
	if err == nil && evacuate && !p.DryRun {
		err = in.removeAfterEvacuation(ctx, d)
	}
	if err != nil || p.DryRun {
		return err
	}
	in.audit(ctx, "server.remove", "server/"+name)
	return in.awaitRemoval(ctx, d.server)
}

// checkRemoval calls do under the roster's lock, unless the removal is refused.
func (in *Installation) checkRemoval(ctx context.Context, name string, force bool, do func(departure) error) error {
	return in.exclusively(ctx, "the removal", name, roster.Survey.CheckRemove, func(s roster.Survey, m roster.Machine) error {
		if s.Recovering && s.Up(m) {
			return roster.Refusef("the nodes on %s may hold the only copy of writes: finish `redoubt recover --all` first", name)
		}
		d, err := in.readSettledDeparture(ctx, s, m)
		if err = cmp.Or(err, d.checkRoom()); err != nil && d.survey.Up(m) && !force && !m.Removing {
			return err
		}
		return do(d)
	})
}

// removeAfterEvacuation waits without the roster's lock, because loading can take long. A failure ends its own drain.
func (in *Installation) removeAfterEvacuation(ctx context.Context, d departure) error {
	name := d.server.Name
	err := in.evacuate(ctx, d.server)
	if err == nil {
		err = in.checkRemoval(ctx, name, false, func(d departure) error {
			if err := d.checkSuccessors(); err != nil {
				return fmt.Errorf("a node has just stopped, so repeat the command: %w", err)
			}
			return in.beginRemoval(ctx, d)
		})
	}
	if err != nil && !d.fleet.Hosts[name].Draining {
		if failed := in.Undrain(context.WithoutCancel(ctx), name); failed != nil {
			in.report(fmt.Sprintf("warning: server %s is still draining: %v", name, failed))
		}
	}
	return err
}

func (in *Installation) beginRemoval(ctx context.Context, d departure) error {
	if d.survey.Role(d.server) != roster.Worker && !d.survey.Up(d.server) {
		in.outwaitStreams(ctx, d.server)
	}
	return in.write(ctx, func(ctx context.Context) error { return roster.BeginRemoval(ctx, in.etcd, d.server) })
}

func (in *Installation) awaitRemoval(ctx context.Context, m roster.Machine) error {
	return timing.Retry(ctx, readyTimeout, in.Progress, func(ctx context.Context) error {
		v, quorum := in.view(ctx)
		if _, listed := v.ByID(m.ID); quorum && !listed {
			return nil
		}
		if !quorum && m.ID == in.State.Self.ID { // this machine may have lost its access
			_, absence := in.peers.Survey(ctx, v)
			if state, _ := in.Dir.Load(); state.Removed || absence.Generation > 0 {
				return nil
			}
		}
		return fmt.Errorf("server %s is being removed", m.Name)
	})
}

// outwaitStreams waits until etcd's connections to a silent machine have timed out. Removing its member sooner pauses
// all writes for several seconds.
func (in *Installation) outwaitStreams(ctx context.Context, m roster.Machine) {
	conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", m.ServerAddr())
	if err == nil {
		_ = conn.Close() // nothing was sent
	} else if errors.Is(err, syscall.ECONNREFUSED) {
		return // its kernel has closed them
	}
	if in.Progress != nil {
		in.Progress(fmt.Sprintf("waiting %v for etcd to drop its connections to %s", streamTimeout, m.Name))
	}
	_ = backoff.Sleep(ctx, streamTimeout) // the next request reports a cancellation
}

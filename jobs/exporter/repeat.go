package exporter

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// targetState is what has become of a target since an earlier switch committed.
type targetState int

const (
	stillReplicating targetState = iota
	neverPromoted                // and its link is down
	stillPromoted
	restartedAsPrimary
	restartedAsReplica // of the exporter, because its configuration says so
)

const resyncAdvice = "To erase it and copy the cluster again, run `redoubt export --allow-sync` with its --to, and repeat the switch after the sync"

// classifyTarget decides how a repeated switch continues. It fails if the target may either have newer writes than
// the cluster or lack some of its data, because only the operator knows whether applications have used it.
func classifyTarget(t promotedTarget, in wire.Info) (targetState, error) {
	switch {
	case promotedFrom(in, t.History):
		return stillPromoted, nil
	case in["loading"] == "1":
		return 0, errors.New("it is still loading its data")
	case checkLink(in) == nil:
		return stillReplicating, nil
	case !t.Finished && replicaSinceSync(in, t.History):
		return neverPromoted, nil
	case !t.Finished:
		return 0, errors.New("an earlier switch may have promoted it, and it was restarted or reconfigured since. " +
			"If applications have written to it, keep it: send it REPLICAOF NO ONE. " + resyncAdvice)
	case t.Keys > 0 && in.Keys() == 0:
		return 0, errors.New("it was promoted, but is empty now. " + resyncAdvice)
	case in["role"] == "master":
		return restartedAsPrimary, nil
	case primaryOf(in) == t.Exporter:
		return restartedAsReplica, nil
	}
	return 0, fmt.Errorf("it was promoted, and has since become a replica of %s", primaryOf(in))
}

// replicaSinceSync reports whether a server cannot have accepted writes since it synced. A promotion replaces its
// replication ID. A restart can bring the ID back from a file, but resets the counters.
func replicaSinceSync(in wire.Info, history string) bool {
	return in["role"] == "slave" && lineage(in["master_replid"]) == lineage(history) && in.Int(receivedBytes) > 0 && !statsWereReset(in)
}

func primaryOf(in wire.Info) string { return net.JoinHostPort(in["master_host"], in["master_port"]) }

// takeOver continues from the committed stop of an earlier switch.
func (p *pair) takeOver(ctx context.Context, stop *keyspace.ExportStop, in wire.Info) error {
	ps, _, err := p.readPromotions(ctx)
	if err != nil {
		return err
	}
	ps.include(stop)
	earlier, protected := ps.find(stop.History)
	if !protected { // the operator has started a new export to it
		if !promotedFrom(in, stop.History) {
			return nil
		}
		earlier = promotedTarget{Address: stop.Target, History: stop.History}
	}
	if p.state, err = classifyTarget(earlier, in); err != nil {
		return err
	}
	if p.state == neverPromoted {
		return p.reconnect(ctx, stop)
	}
	if p.promoted() {
		p.record, p.keys = earlier, in.Keys()
	}
	if p.state == restartedAsPrimary || p.state == restartedAsReplica {
		p.notes = append(p.notes, fmt.Sprintf("%v was restarted or reconfigured after its promotion. It keeps the data that it has, which was not compared again.", p.target))
	}
	return nil
}

// promoted reports whether an earlier switch has promoted the target.
func (p *pair) promoted() bool { return p.state != stillReplicating && p.state != neverPromoted }

// reconnect lets a target that was never promoted sync again, and gives it a moment to do so.
func (p *pair) reconnect(ctx context.Context, stop *keyspace.ExportStop) error {
	p.report(fmt.Sprintf("Waiting up to %v for %v to reconnect, which needs a running export.", requestTimeout, p.target))
	err := p.updatePromotions(ctx, func(ps *promotions) error {
		ps.include(stop)
		ps.allow(stop.History)
		return nil
	})
	for began := time.Now(); err == nil && time.Since(began) < requestTimeout; err = backoff.Sleep(ctx, markEvery) {
		if in, err := p.conn.Info(); err != nil || checkLink(in) == nil {
			return err
		}
	}
	return err // the next check reports a link that is still down
}

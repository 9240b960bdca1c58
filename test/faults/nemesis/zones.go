package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/internal/etcd/locality"
	"github.com/redoubtdb/redoubt/test/faults/cluster"
)

// AcrossZones returns the nemeses that need a cluster with Options.ZoneLatency, in addition to All.
func AcrossZones() []Nemesis {
	return []Nemesis{
		{"move-etcd-leader", "move etcd's leader out of the primary's zone; the primary has to follow", moveEtcdLeader, whole},
	}
}

// errStays: the primary has a lasting reason not to follow, which an earlier fault has given it.
var errStays = errors.New("the primary stays where it is")

func moveEtcdLeader(ctx context.Context, e *Env) error {
	err := e.drawPrimaryAway(ctx)
	if !errors.Is(err, errStays) {
		return err
	}
	e.logf("%v; replacing it", err)
	if err := killPrimaryKnown(ctx, e); err != nil {
		return err
	}
	if err := e.await(ctx, "the shard is healthy", e.C.WaitHealthy); err != nil {
		return err
	}
	return e.drawPrimaryAway(ctx)
}

// drawPrimaryAway moves etcd's leader to another zone than the primary's, and waits until the primary is next to it.
func (e *Env) drawPrimaryAway(ctx context.Context) error {
	old, err := e.claimPrimary(ctx)
	if err != nil {
		return err
	}
	defer old.release()
	zones := len(e.C.Etcd.Endpoints())
	zone := (slices.Index(e.C.Nodes, old.Node) + 1 + e.Rand.IntN(zones-1)) % zones
	e.record.hit("")
	e.logf("%s becomes the leader, away from %s", memberName(zone), old.ID)
	if err := e.await(ctx, "etcd's leader moves", func(ctx context.Context) error { return e.C.Etcd.MoveLeader(ctx, zone) }); err != nil {
		return err
	}
	var reason locality.Reason
	var primary *cluster.Node
	err = e.await(ctx, "the primary follows etcd's leader", func(ctx context.Context) (err error) {
		if primary, err = e.C.Primary(ctx); err != nil {
			return err
		}
		if zone, err = e.C.Etcd.FindLeader(ctx); err != nil {
			return err
		}
		if reason, err = e.placementOf(ctx, primary); err != nil || primary == e.C.Nodes[zone] || lasting(reason) {
			return err
		}
		return fmt.Errorf("%s is not next to %s, and reports %q", primary.ID, memberName(zone), reason)
	})
	if err != nil {
		return err
	}
	if primary != e.C.Nodes[zone] {
		return fmt.Errorf("%w: %s", errStays, reason)
	}
	e.logf("%s is the primary", primary.ID)
	return nil
}

func lasting(r locality.Reason) bool {
	return r == locality.Pinned || r == locality.Vacated || r == locality.CoolingDown
}

// placementOf returns the reason that a primary has published.
func (e *Env) placementOf(ctx context.Context, primary *cluster.Node) (locality.Reason, error) {
	nodes, err := e.C.Shard().Nodes(ctx)
	for _, n := range nodes {
		if n.ID == primary.ID {
			return locality.Reason(n.Placement.Reason), nil
		}
	}
	return locality.Unmeasured, err
}

package reconcile

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/wal/level"
)

// raiseFloor records that a node has an engine that is not older than the floor.
func (d *decider) raiseFloor(engine string) {
	s, u := &d.status, &d.status.Upgrade
	chosen := engine == d.engine
	if engine == s.EngineVersion || u.RolledBackFrom != "" && !newer(engine, u.RolledBackFrom) && !chosen { // a rollback has yet to replace that node
		return
	}
	// After an upgrade that never finished, the oldest running engine is the one to return to.
	if previous := cmp.Or(s.EnginePatchVersion, s.EngineVersion); chosen && previous != "" && previous != engine {
		u.PreviousEngineVersion = previous
		d.checkRollback()
	}
	if !newer(u.RolledBackFrom, engine) {
		u.RolledBackFrom = ""
	}
	s.EngineVersion = engine
}

// observeUpgrade takes the state of the format level from the nodes.
func (d *decider) observeUpgrade() {
	u := &d.status.Upgrade
	u.Waiting = ""
	for _, n := range d.in.Nodes {
		u.FinalizedLevel, u.Waiting = max(u.FinalizedLevel, n.Upgrade.Finalized, n.Upgrade.Agreed), cmp.Or(u.Waiting, n.Upgrade.Waiting)
	}
	d.checkRollback()
}

// notInstalled takes a version and a host. A server may have a file of that name that is really its own, newer program.
const notInstalled = "version %s is not installed on server %s. Take the redoubt program from that version's package, and install it there " +
	"as engines/%[1]s in the server's directory (on an agent's host, in --engines), even if that file exists. " +
	"Or move all nodes off that server with `redoubt host drain %[2]s`. Then try again in a minute (see docs/operating/upgrading.md#rollback)"

// checkRollback settles whether the cluster can return to its previous engine. Every host that could get one of its
// nodes needs the real program.
func (d *decider) checkRollback() {
	u, zones := &d.status.Upgrade, d.in.Cluster.Spec.AvailabilityZones
	if u.RollbackObstacle = ""; u.PreviousEngineVersion == "" || d.outgrown(u.PreviousEngineVersion) {
		u.PreviousEngineVersion = ""
		return
	}
	u.RollbackObstacle = "no host is available"
	for _, h := range d.in.Hosts {
		switch {
		case !h.Alive || h.Draining || len(zones) > 0 && !slices.Contains(zones, h.AZ):
		case h.EngineLevels[u.PreviousEngineVersion] == 0:
			u.RollbackObstacle = fmt.Sprintf(notInstalled, u.PreviousEngineVersion, h.ID)
			return
		default:
			u.RollbackObstacle = ""
		}
	}
}

// outgrown reports whether an engine is known not to read a level that the cluster may write.
func (d *decider) outgrown(engine string) bool {
	return slices.ContainsFunc(d.in.Hosts, func(h Host) bool {
		reads := h.EngineLevels[engine]
		return reads != 0 && reads < max(level.Automatic, d.status.Upgrade.FinalizedLevel)
	})
}

// rollBack lowers the floor if the previous engine is asked for and can read the log. The rest is a rolling change.
func (d *decider) rollBack() {
	s, u := &d.status, &d.status.Upgrade
	switch asked := d.in.Cluster.Spec.EngineVersion; {
	case u.RolledBackFrom != "" && d.outgrown(s.EngineVersion): // a finalization has overtaken the rollback
		s.EngineVersion, u.RolledBackFrom = u.RolledBackFrom, ""
	case asked != "" && asked == u.RolledBackFrom && d.offered(asked): // nodes may still have it, and need no assignment
		u.PreviousEngineVersion, s.EngineVersion, u.RolledBackFrom = s.EngineVersion, asked, ""
		d.checkRollback()
	case asked != "" && asked != s.EngineVersion && asked == u.PreviousEngineVersion && u.RollbackObstacle == "":
		d.events = append(d.events, Event{Reason: "Rollback", Message: fmt.Sprintf("rolling back from engine %s to %s", s.EngineVersion, asked)})
		u.RolledBackFrom, s.EngineVersion, u.PreviousEngineVersion = s.EngineVersion, asked, ""
	}
}

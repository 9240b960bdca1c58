package effects

import (
	"maps"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// FinalSnapshot is the snapshot that a cluster's deletion takes. The zero value is none.
type FinalSnapshot struct {
	Name      string
	Temporary bool
}

// OfClusterDeletion says what is lost with a cluster, and what is kept.
func OfClusterDeletion(c *spec.Cluster, status spec.ClusterStatus, final FinalSnapshot) []wire.Effect {
	l := list{cluster: c.Name}
	switch {
	case status.DataOrigin == spec.DataFound:
		l.add(wire.EffectChange, "", "The data that existed before the cluster is kept.")
	case isStandby(status):
		l.add(wire.EffectRisk, "", "This region no longer has a standby to promote. The mirror in its bucket is kept.")
	case c.Drill && final.Name == "":
		l.addIrreversible(wire.EffectLoss, "", "The drill's own writes are deleted, while cluster %s keeps its data.", c.RestoreFrom)
	case final.Name == "":
		l.addIrreversible(wire.EffectLoss, "", "The data, its point-in-time history and the scheduled snapshots are deleted, without a final snapshot.")
	default:
		l.addIrreversible(wire.EffectLoss, "", "The point-in-time history and the scheduled snapshots are deleted.")
	}
	l.add(wire.EffectClose, "", "All nodes stop, and their connections and endpoints are closed.")
	switch {
	case final.Name == "":
	case final.Temporary: // each request draws another name
		l.add(wire.EffectChange, "", "A final snapshot keeps the data for %d days.", spec.TemporaryDays)
	default:
		l.add(wire.EffectChange, "", "Snapshot %s keeps the data until you delete it.", final.Name)
	}
	if c.Mirrored() && !isStandby(status) {
		l.add(wire.EffectChange, "", "Mirror store %s keeps its copy.", c.MirrorStore)
	}
	return l.effects
}

// OfDeletion says what is lost with any other resource, or what it takes to create it again. deleted points to its spec.
func OfDeletion(deleted any) []wire.Effect {
	var l list
	switch s := deleted.(type) {
	case *spec.Snapshot:
		l.cluster = s.ClusterName
		l.addIrreversible(wire.EffectLoss, "", "The files of snapshot %s are deleted.", s.Name)
	case *spec.User:
		l.add(wire.EffectChange, "", "To create the user again, you need its passwords, if any, and its access string %q.", s.AccessString)
	case *spec.Issuer:
		l.add(wire.EffectChange, "", "To register the issuer again, you need its URL %s, and its CA or keys, if any.", s.URL)
	case *spec.ACL:
		if len(s.UserNames) > 0 {
			l.add(wire.EffectChange, "", "The ACL's users are kept: %s.", strings.Join(s.UserNames, ", "))
		}
	case *spec.ParameterGroup:
		var pairs []string
		for _, name := range slices.Sorted(maps.Keys(s.Parameters)) {
			pairs = append(pairs, name+"="+s.Parameters[name])
		}
		if len(pairs) > 0 {
			l.add(wire.EffectChange, "", "To create the group again, you need its parameters: %s.", strings.Join(pairs, ", "))
		}
	}
	return l.effects
}

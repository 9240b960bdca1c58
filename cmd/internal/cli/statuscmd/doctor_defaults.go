package statuscmd

import (
	"fmt"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/app/doctor"
)

// adviseDefaults warns of a cluster that has the first defaults without having chosen them. Package doctor reports
// unencrypted snapshots.
func adviseDefaults(r *doctor.Report, c spec.Cluster) {
	if c.DefaultsVersion != 0 {
		return
	}
	text := "cluster " + c.Name + " has version 1 of the defaults: its maxmemory leaves no room for the program"
	if c.ClusterMode != spec.ModeEnabled {
		text += ", and follow-etcd-leader is off unless its parameter group sets it"
	}
	r.Add(doctor.Warning, doctor.AreaLimits, text, fmt.Sprintf(
		"If each shard's data fits in %s, run `redoubt cluster update %s --defaults-version %d`, which restarts the nodes one at a time. "+
			"--defaults-version 1 keeps the settings and ends this warning.", spec.MaxMemory(spec.NewestDefaults, c.NodeMemory).Human(), c.Name, spec.NewestDefaults))
}

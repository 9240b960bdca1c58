package health

import (
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/control/health/condition"
)

// checkOpenFiles reports the nodes that have no file descriptor left. They say so in etcd, because no check can connect
// to them. That looks like a firewall or an outage of the bucket, so it runs last, and replaces those conditions.
func (s subject) checkOpenFiles(c Cluster) {
	for _, shard := range c.Live.Shards {
		part := fmt.Sprint("shard ", shard.Shard)
		for _, n := range c.Nodes {
			if !n.OutOfFiles || n.Shard != shard.Shard {
				continue
			}
			s.in(n.ID).withdraw(condition.ReportMissing, condition.BucketUnreachable)

			fault := "has reached its limit of open files, and accepts no connections"
			advice := "Close idle connections, or raise the limit with `prlimit --pid " + c.pidOf(n.ID) + " --nofile=NUMBER` on the node's machine."
			if shard.Leader == nil || shard.Leader.ID != n.ID {
				s.in(n.ID).advise(condition.ClientsRefused, warning, n.ID+" "+fault, advice)
				continue
			}
			s.in(part).withdraw(condition.PrimaryUnreachable, condition.ClientsRefused)
			s.in(part).advise(condition.ClientsRefused, critical, fmt.Sprintf("%s, the primary of %s, %s", n.ID, part, fault), advice)
		}
	}
}

// reportClientsCappedByFiles is for a primary whose maxclients cannot be raised.
func (s subject) reportClientsCappedByFiles(primary Node) {
	s.advise(condition.ClientsRefused, critical,
		fmt.Sprintf("%s, the primary of %s, has reached the %d clients that its limit of open files allows, and refuses new clients", primary.ID, s.part, primary.Answer.Vitals.MaxClients),
		"Close idle connections, or raise the node's limit of open files as the runbook describes. A higher maxclients alone does not help.")
}

// withdraw removes conditions of the subject whose cause is reported instead.
func (s subject) withdraw(codes ...string) {
	s.health.Conditions = slices.DeleteFunc(s.health.Conditions, s.matcher(codes...))
}

// pidOf returns a node's process ID, or a placeholder.
func (c Cluster) pidOf(node string) string {
	for _, p := range c.Processes {
		if p.Node == node && p.Status.PID != 0 {
			return fmt.Sprint(p.Status.PID)
		}
	}
	return "PID"
}

package reconcile

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// reshardKeys begins the key of a resharding job, and the number of shards ends it.
const reshardKeys = "reshard/"

// reshardDue reports whether the cluster's shards are not those that it is to have. A cancelled resharding may have left
// the right number of shards with uneven slots.
func (d *decider) reshardDue() bool {
	l := &d.in.Layout
	interrupted := l.Resharding.Shards > 0 && (l.Resharding.Unfinished || l.Resharding.Cancelled)
	return d.in.Cluster.clusterMode() && !d.in.Region.frozen() && (len(d.shards) != d.in.Cluster.Spec.NumShards || len(l.Draining) > 0 || interrupted)
}

// reshard runs the job that brings the cluster to num_shards. That job changes the topology, and the nodes follow.
func (d *decider) reshard() {
	goal := d.in.Cluster.Spec.NumShards
	a := StartJob{Key: fmt.Sprint(reshardKeys, goal), Kind: Reshard, Shards: goal}
	j := d.in.Jobs[a.Key]
	if !d.reshardDue() && !j.Running || d.in.Region.Following {
		d.stopResharding("")
		return
	}
	at := j.Resharding
	at.TargetShards = goal
	if j.Err != "" {
		d.stall("%s: %s", a, j.Err)
	}
	switch wait := j.RetryAt.Sub(d.in.Now); {
	case !d.stopResharding(a.Key), j.Running:
	case wait > 0:
		d.wake(wait)
	case d.in.Layout.Resharding.Unfinished:
		d.act(a)
	default:
		if at.WaitingFor = d.reshardObstacle(); at.WaitingFor == "" {
			d.act(a)
		}
	}
	text := a.String()
	if at.SlotsTotal > 0 {
		text += fmt.Sprintf(": moved %d of %d slots, %s of %s", at.SlotsMoved, at.SlotsTotal, bytesize.Size(at.BytesMoved).Human(), bytesize.Size(at.BytesTotal).Human())
	}
	if at.WaitingFor != "" {
		text += ", waiting for " + at.WaitingFor
	}
	d.status.Resharding, d.pending = &at, slices.Insert(d.pending, 0, text)
}

// stopResharding stops the resharding jobs other than keep, and reports whether none of them runs.
func (d *decider) stopResharding(keep string) bool {
	stopped := true
	for _, key := range slices.Sorted(maps.Keys(d.in.Jobs)) {
		if key == keep || !strings.HasPrefix(key, reshardKeys) {
			continue
		}
		d.act(StopJob{Key: key})
		if d.in.Jobs[key].Running {
			d.pend("interrupting the previous resharding")
			stopped = false
		}
	}
	return stopped
}

// reshardObstacle says what a new resharding has to wait for, or "". Rolling changes come first: the plan depends on the
// nodes' memory, and a shard can only join nodes that have its settings.
func (d *decider) reshardObstacle() string {
	if !d.clusterMode || !d.servesClusterClients() {
		return "cluster mode"
	}
	for _, n := range d.shards {
		if !d.updated[n] {
			return fmt.Sprintf("the nodes of shard %d", n)
		}
	}
	if slices.ContainsFunc(d.former, d.forgotten) {
		return "the cluster to be recovered"
	}
	more := d.in.Cluster.Spec.NumShards - len(d.shards) + len(d.in.Layout.Draining)
	if err := d.roomFor(more); err != nil {
		d.stall("no capacity for %s: %v", countShards(len(d.shards)+more), err)
		return "capacity"
	}
	return ""
}

// roomFor reports why the hosts cannot hold all nodes of some more shards.
func (d *decider) roomFor(shards int) error {
	for i := range shards {
		s := d.examine(d.in.Layout.Topology.NextNumber() + i)
		r := s.request(nil)
		for n := range s.wanted {
			at, err := d.fleet.Place(r)
			if err != nil {
				return err
			}
			a := fleet.Assignment{Cluster: r.Cluster, Shard: r.Shard, Node: fmt.Sprint("planned ", i, " ", n), Port: at.Port, Memory: r.Memory}
			d.fleet.Take(at.Host, a)
			defer d.fleet.Release(at.Host, a.Node)
			r.Peers[at.AZ]++
		}
	}
	return nil
}

// nodeMemory is what the nodes of a shard are to have. They do not shrink before they have given their slots to new shards.
func (d *decider) nodeMemory(run []*member) bytesize.Size {
	memory := d.in.Cluster.Spec.NodeMemory
	if d.reshardDue() && (len(d.shards) <= d.in.Cluster.Spec.NumShards || d.in.Layout.Resharding.Unfinished) {
		for _, m := range run {
			memory = max(memory, m.Memory)
		}
	}
	return memory
}

func countShards(n int) string {
	if n == 1 {
		return "1 shard"
	}
	return fmt.Sprint(n, " shards")
}

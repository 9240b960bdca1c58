package rolemove

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/redoubtdb/redoubt/etcdfence"
)

// Shard names a shard of a cluster.
type Shard struct {
	Cluster string `json:"cluster"`
	Number  int    `json:"number"`
}

func (s Shard) String() string { return fmt.Sprintf("shard %d of %s", s.Number, s.Cluster) }

// Primary is the role of the shard's primary.
func (s Shard) Primary() Role { return Role(fmt.Sprintf("primary/%s/%d", s.Cluster, s.Number)) }

// Node is a registered node, and the machine that runs it.
type Node struct {
	etcdfence.NodeInfo
	Machine string
}

// Port returns the address at which clients and relays connect to the node.
func (n Node) Port() string { return cmp.Or(n.TLSAddress, n.Address) }

func (n Node) lacksBucket() bool { return n.ObjectStorage == "away" }

// ShardFacts describe a shard whose primary is suspected of being unfit.
type ShardFacts struct {
	Shard    Shard
	Phase    etcdfence.Phase
	Tail     uint64 // of the log, before the trial
	Primary  Node
	Replicas []Node
	Reports  []Report // of all machines, with a trial of the nodes' ports; a silent machine's has only its name
	Held     bool     // as in Facts
}

// DecidePrimary returns the planned failover that is due, and the ID of the replica that takes over.
func DecidePrimary(s ShardFacts) (_ Decision, successor string) {
	f := s.facts()
	if f.Held = s.Held || s.hold().Why != ""; !f.mayMove() {
		return Decision{}, ""
	}
	return s.best(f)
}

func (s ShardFacts) facts() Facts {
	return Among(s.Reports, s.Shard.Primary(), s.Primary.Machine, LostBucket)
}

// best is DecidePrimary without holds and limits.
func (s ShardFacts) best(f Facts) (_ Decision, successor string) {
	for _, machine := range f.Successors() {
		for _, n := range s.Replicas {
			if n.Machine != machine.Machine || machine.Stopping || !s.ready(n) {
				continue
			}
			if evidence := s.compare(f, n, machine); evidence != "" {
				return Decision{Move{f.Role, s.Primary.Machine, n.Machine}, evidence}, n.ID
			}
		}
	}
	return Decision{}, ""
}

func (s ShardFacts) ready(n Node) bool {
	return n.Role == "replica" && !n.Indexing && n.Unreliability() == 0 && n.Applied >= s.Tail
}

// tally counts how the machines that are not dead reach the primary and one replica.
type tally struct {
	alive   int
	reach   int      // the replica
	gain    []string // the machines that reach only the replica
	lose    int      // those that reach only the primary
	unknown int      // those, apart from the primary's own, that are not known to miss the primary
}

func (s ShardFacts) tally(replica Node) (t tally) {
	for _, r := range s.Reports {
		if r.Dead {
			continue
		}
		t.alive++

		now, then := r.Ports[s.Primary.Port()], r.Ports[replica.Port()]
		switch {
		case then == Works && now == Fails:
			t.gain = append(t.gain, r.Machine)
			t.reach++
		case then == Works:
			t.reach++
		case now == Works:
			t.lose++
		}
		if now != Fails && r.Machine != s.Primary.Machine {
			t.unknown++
		}
	}
	return t
}

// compare returns the evidence that a replica would serve better than the primary, or "".
func (s ShardFacts) compare(f Facts, replica Node, machine Report) string {
	t := s.tally(replica)
	outvoted := len(t.gain) >= witnesses && len(t.gain) > t.alive-t.reach
	// Against one complaint, every machine must vouch for the replica. A silent one may be behind another cut link.
	allReach := t.reach == t.alive
	// A filtered machine still reaches its own ports. If no other does, the replica need not suit those that reach neither.
	isolated := t.unknown == 0 && t.reach >= witnesses && t.lose == 0
	hasBucket := machine.Bucket == Works && !replica.lacksBucket()
	// Without the bucket, the primary will stop writes for all. That outweighs a cut link once the fault has lasted.
	acceptable := t.lose == 0 || f.Holder.LostBucket && t.lose < t.reach

	switch {
	case outvoted, len(t.gain) > 0 && hasBucket && (allReach || isolated):
		return fmt.Sprintf("%s cannot connect to %s, but can to %s", strings.Join(t.gain, " and "), s.Primary.Port(), replica.Port())
	case s.Primary.lacksBucket() && !replica.lacksBucket() && f.Unfit() && t.reach >= witnesses && acceptable:
		return LostBucket(f.Holder, machine)
	case s.Primary.Clock.AheadOf(replica.ID) && (s.Primary.lacksBucket() || !replica.lacksBucket()) && t.reach > 0 && t.lose == 0:
		return s.Primary.ClockProblem() // the node has had its two witnesses
	}
	return ""
}

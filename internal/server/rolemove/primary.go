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

// compare returns the evidence that a replica would serve better than the primary, or "".
func (s ShardFacts) compare(f Facts, replica Node, machine Report) string {
	var gain []string // the machines that reach only the replica
	reach, lose := 0, 0
	for _, r := range s.Reports {
		switch now, then := r.Ports[s.Primary.Port()], r.Ports[replica.Port()]; {
		case then == Works && now == Fails:
			gain = append(gain, r.Machine)
			reach++
		case then == Works:
			reach++
		case now == Works:
			lose++
		}
	}
	// Against one complaint, every machine must vouch for the replica. A silent one may be behind another cut link.
	allReach := reach == len(s.Reports) && machine.Bucket == Works && !replica.lacksBucket()
	switch {
	case len(gain) >= witnesses && len(gain) > len(s.Reports)-reach, len(gain) > 0 && allReach:
		return fmt.Sprintf("%s cannot connect to %s, but can to %s", strings.Join(gain, " and "), s.Primary.Port(), replica.Port())
	case s.Primary.lacksBucket() && !replica.lacksBucket() && f.Unfit() && reach >= witnesses && lose == 0:
		return LostBucket(f.Holder, machine)
	case s.Primary.Clock.AheadOf(replica.ID) && (s.Primary.lacksBucket() || !replica.lacksBucket()) && reach > 0 && lose == 0:
		return s.Primary.ClockProblem() // the node has had its two witnesses
	}
	return ""
}

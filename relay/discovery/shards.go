package discovery

import (
	"cmp"
	"errors"
	"maps"
	"slices"
)

// maxGuides is how many nodes' directories are merged. One could be stale, and all would take quadratic time.
const maxGuides = 8

// Directory is what a node in cluster mode knows of all shards. Different versions must agree on it.
type Directory struct {
	// Topology tells the cluster from others of its name. It is "" until the cluster is first sharded.
	Topology string           `json:"topology,omitempty"`
	Members  map[int][]string `json:"members"` // by shard, as View.Nodes
	Removed  []int            `json:"removed,omitempty"`
}

func (d *Directory) equal(o *Directory) bool {
	return d == o || d != nil && o != nil &&
		d.Topology == o.Topology && slices.Equal(d.Removed, o.Removed) && maps.EqualFunc(d.Members, o.Members, slices.Equal)
}

// layout is the knowledge of each shard. A standalone cluster has only shard 0. Its maps are never changed.
type layout struct {
	name    string
	shards  map[int]knowledge // of the members, and of other shards while one of their nodes answers
	members map[int][]address // with their nodes, according to the directories
	removed map[int]bool
}

// nextStandalone returns the layout of a standalone cluster after a change of the seeds or the answers.
func (l layout) nextStandalone(seeds []address, answers []answer) layout {
	k := l.shards[0].next(seeds, answers)
	return layout{name: k.cluster.Name, shards: map[int]knowledge{0: k}, members: map[int][]address{0: nil}}
}

// nextSharded is nextStandalone for cluster mode.
func (l layout) nextSharded(seeds []address, answers []answer) layout {
	answers = slices.DeleteFunc(slices.Clone(answers), func(a answer) bool { return a.Directory == nil || a.Cluster.ID == "" })
	guides := l.guides(answers)
	if len(guides) == 0 { // as in chooseCluster, a seed may now replace the cluster, but only as a whole
		if i := slices.IndexFunc(answers, func(a answer) bool {
			return slices.Contains(seeds, a.from) && (l.name == "" || a.Cluster.Name == l.name)
		}); i >= 0 {
			l, guides = layout{name: answers[i].Cluster.Name}, answers[i:i+1]
		}
	}
	now := layout{name: l.name, shards: map[int]knowledge{}, members: l.members, removed: l.removed}
	byShard := map[int][]answer{}
	for _, a := range answers {
		if l.knows(a) || a.Cluster.Name == l.name && slices.ContainsFunc(guides, func(g answer) bool { return g.Directory.Topology == a.Directory.Topology }) {
			byShard[a.Cluster.Shard] = append(byShard[a.Cluster.Shard], a)
		}
	}
	if len(guides) > 0 {
		now.members, now.removed = merge(guides)
	}
	for shard, listed := range now.members {
		now.shards[shard] = l.shards[shard].next(slices.Concat(listed, seeds), byShard[shard])
	}
	for shard, own := range byShard {
		if _, member := now.members[shard]; !member {
			now.shards[shard] = l.shards[shard].next(seeds, own)
		}
	}
	return now
}

func (l layout) knows(a answer) bool { return l.shards[a.Cluster.Shard].cluster == a.Cluster }

// guides returns the answers whose directories count. Primaries come first, because they are in contact with etcd.
func (l layout) guides(answers []answer) []answer {
	known := slices.DeleteFunc(slices.Clone(answers), func(a answer) bool { return !l.knows(a) })
	slices.SortStableFunc(known, func(a, b answer) int { return cmp.Compare(b.Leads, a.Leads) })
	return known[:min(len(known), maxGuides)]
}

// merge returns the union of the directories. A shard's removal is the later news.
func merge(guides []answer) (members map[int][]address, removed map[int]bool) {
	members, removed = map[int][]address{}, map[int]bool{}
	for _, g := range guides {
		for _, shard := range g.Directory.Removed {
			removed[shard] = true
		}
		for shard, nodes := range g.Directory.Members {
			listed := knowledge{nodes: members[shard]}
			for _, n := range nodes {
				listed.add(announced(n))
			}
			members[shard] = listed.nodes
		}
	}
	maps.DeleteFunc(members, func(shard int, _ []address) bool { return removed[shard] })
	return members, removed
}

// settled reports whether the seeds are not needed.
func (l layout) settled() bool {
	for shard := range l.members {
		if !l.shards[shard].settled {
			return false
		}
	}
	return len(l.members) > 0
}

// watched returns the addresses that need a watch.
func (l layout) watched(seeds []address) (all []address) {
	for shard, k := range l.shards {
		all = append(all, k.watched(l.members[shard])...)
	}
	if l.settled() {
		return all
	}
	return append(all, seeds...)
}

func (l layout) answering() (watches int) {
	for _, k := range l.shards {
		watches += k.answering
	}
	return watches
}

// AnyShard stands for a port that belongs to no shard.
const AnyShard = -1

// forNewClient returns the primary to which a shard's port leads; Leads is 0 if there is none. The port of a removed
// shard leads to the members in turn, because clients remember it for a while.
func (l layout) forNewClient(shard int, turn uint32) answer {
	if shard != AnyShard && !l.removed[shard] {
		return l.shards[shard].primary
	}
	led := slices.DeleteFunc(slices.Sorted(maps.Keys(l.members)), func(n int) bool { return l.shards[n].primary.Leads == 0 })
	if len(led) == 0 {
		return answer{}
	}
	return l.shards[led[turn%uint32(len(led))]].primary
}

var errRemoved = errors.New("the shard was removed")

// forSession returns the primary with which a shard's connections continue. No other shard has their stored replies.
func (l layout) forSession(shard int) (answer, error) {
	if l.removed[shard] && l.shards[shard].answering == 0 {
		return answer{}, errRemoved
	}
	return l.shards[shard].primary, nil
}

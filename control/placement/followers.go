package placement

import (
	"cmp"
	"slices"
	"time"
)

// Follower is a standalone cluster whose primary is to follow etcd's leader.
type Follower struct {
	Cluster string
	Created time.Time
	Hosts   []string // of its nodes
	// Explicit is set if its parameter group asks for that, and not only its defaults.
	Explicit bool
}

// MayFollow reports whether a cluster's hosts have cores for its primary. etcd's leader can move to any of them, and the
// primaries of all followers with a node there come along. So each host has one place per core, less one for etcd, and
// at least one. Explicit followers take theirs first, and then the oldest clusters. cores omits hosts that are down.
func MayFollow(c Follower, others []Follower, cores map[string]int) bool {
	taken := map[string]int{}
	take := func(f Follower) bool {
		if !f.Explicit && slices.ContainsFunc(f.Hosts, func(host string) bool {
			n, up := cores[host]
			return up && taken[host] >= max(1, n-1)
		}) {
			return false
		}
		for _, host := range f.Hosts {
			taken[host]++
		}
		return true
	}
	for _, f := range slices.SortedFunc(slices.Values(others), compareFollowers) {
		if f.Cluster != c.Cluster && compareFollowers(f, c) < 0 {
			take(f)
		}
	}
	return take(c)
}

func compareFollowers(a, b Follower) int {
	switch {
	case a.Explicit == b.Explicit:
		return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.Cluster, b.Cluster))
	case a.Explicit:
		return -1
	}
	return 1
}

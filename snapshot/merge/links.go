package merge

import "math/bits"

// budgetPerLink is the bytes of the budget for each link that is tracked exactly. A link takes at most half of that.
const budgetPerLink = 80

// links divides the hashes of names into groups that no effect crosses. The groups are the connected components, by
// union-find. If there are too many links for that, all linked names form one group.
type links struct {
	names   nameFilter        // that have a link
	parents map[uint64]uint64 // has no roots; nil once it has exceeded limit
	limit   int
}

func newLinks(budget int64) links {
	return links{names: nameFilter{size: int(budget / 16)}, parents: map[uint64]uint64{}, limit: int(budget / budgetPerLink)}
}

func (l *links) join(a, b uint64) {
	l.names.add(a)
	l.names.add(b)
	if a, b = l.group(a), l.group(b); a == b {
		return
	}
	// A random order keeps the trees shallow. It must not depend on the high bits, which choose the partition.
	if bits.Reverse64(a) < bits.Reverse64(b) {
		a, b = b, a
	}
	if l.parents[a] = b; len(l.parents) > l.limit {
		l.parents = nil
	}
}

// group returns the hash that stands for a name's group.
func (l *links) group(hash uint64) uint64 {
	if !l.names.has(hash) {
		return hash
	}
	if l.parents == nil {
		return 0
	}
	root := hash
	for parent, ok := l.parents[root]; ok; parent, ok = l.parents[root] {
		root = parent
	}
	for hash != root {
		parent := l.parents[hash]
		l.parents[hash], hash = root, parent
	}
	return root
}

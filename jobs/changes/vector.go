package changes

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// vector is a position in each shard's log, by shard. A shard that is missing is at the start of its log. At most one
// position is within an entry, and none is within a snapshot.
type vector map[int]Position

// position returns the vector as a Position. Shard 0 is always named, so that the text is never empty.
func (v vector) position() Position {
	p := Position{Shards: "0:" + v[0].String()}
	var others strings.Builder
	for _, shard := range slices.Sorted(maps.Keys(v)) {
		at := v[shard]
		if p.Entry.Seq, p.Done = p.Entry.Seq+at.Entry.Seq, max(p.Done, at.Done); shard != 0 && at != (Position{}) {
			fmt.Fprintf(&others, ",%d:%s", shard, at)
		}
	}
	p.Shards += others.String()
	return p
}

// vector returns the position in each shard's log. One from before the cluster was sharded is in that of shard 0.
func (p Position) vector() vector {
	if p.Shards != "" {
		return parseVector(p.Shards)
	}
	if p.Snapshot {
		return vector{0: {Entry: p.Entry}}
	}
	return vector{0: {Entry: p.Entry, Done: p.Done}}
}

// in returns the position as a cluster of a layout writes it. Error: ErrOtherLog.
func (p Position) in(l clusterlog.Layout) (Position, error) {
	if !l.Sharded() {
		if p.Shards != "" {
			return p, fmt.Errorf("position %.80s is %w: it belongs to a sharded cluster. Start over with a snapshot", p, ErrOtherLog)
		}
		return p, nil
	}
	sharded := p.vector().position()
	if p.Snapshot {
		sharded.Snapshot, sharded.Done = true, p.Done
	}
	return sharded, nil
}

// covers reports whether v is at or after other in every log.
func (v vector) covers(other vector) bool {
	for shard, at := range other {
		if v[shard].Compare(at) < 0 {
			return false
		}
	}
	return true
}

// join returns the later position in each log.
func (v vector) join(other vector) vector {
	joined := maps.Clone(v)
	for shard, at := range other {
		if joined[shard].Compare(at) < 0 {
			joined[shard] = at
		}
	}
	return joined
}

// parseVector returns the valid components of Position.Shards.
func parseVector(text string) vector {
	v, within := vector{}, false
	for component := range strings.SplitSeq(text, ",") {
		number, place, _ := strings.Cut(component, ":")
		shard, err := strconv.Atoi(number)
		at, ok := parseLogPosition(place)
		if err == nil && ok && shard >= 0 && shard <= etcdfence.MaxShard && !at.Snapshot && (!within || at.Done == 0) {
			v[shard], within = at, within || at.Done > 0
		}
	}
	return v
}

// parseShardedPosition reads the position of a sharded cluster, which may have been written in another way than
// Position.String does.
func parseShardedPosition(text string) (Position, bool) {
	components, done, snapshot := strings.Cut(text, ",s")
	p := parseVector(components).position()
	if !snapshot {
		return p, true
	}
	n, err := strconv.Atoi(done)
	ok := err == nil && n >= 0 && p.Done == 0
	p.Snapshot, p.Done = true, n
	return p, ok
}

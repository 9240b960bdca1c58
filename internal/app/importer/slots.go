package importer

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/redoubtdb/redoubt/internal/app/importer/wire"
	"github.com/redoubtdb/redoubt/internal/base/printable"
)

var errSlotsMove = errors.New("slots are migrating between the shards; an import needs a stable slot assignment")

// layout is a Redis Cluster as one of its nodes sees it.
type layout struct {
	mine   string           // ID of the primary of the node's own shard
	shards map[string]shard // those with slots, by the primary's ID
}

type shard struct{ address, slots string }

func askLayout(conn *wire.Conn) (layout, error) {
	r, err := conn.Do("CLUSTER", "NODES")
	if err != nil {
		return layout{}, fmt.Errorf("CLUSTER NODES: %w", err)
	}
	return parseLayout(r.String())
}

func parseLayout(nodes string) (layout, error) {
	const id, address, flags, primary, slots = 0, 1, 2, 3, 8
	l := layout{shards: map[string]shard{}}
	for line := range strings.Lines(nodes) {
		f := strings.Fields(line)
		if len(f) < slots {
			continue
		}
		if slices.Contains(strings.Split(f[flags], ","), "myself") {
			if l.mine = f[primary]; l.mine == "-" {
				l.mine = f[id]
			}
		}
		ranges := strings.Join(f[slots:], " ")
		if strings.Contains(ranges, "[") {
			return layout{}, errSlotsMove
		}
		if at, _, _ := strings.Cut(f[address], "@"); ranges != "" {
			l.shards[f[id]] = shard{at, ranges}
		}
	}
	return l, nil
}

// digest stands for the slots of the node's own shard.
func (l layout) digest() string {
	return fmt.Sprintf("%016x", xxhash.Sum64String(l.shards[l.mine].slots))
}

// checkShards makes sure that no key can be in two sources, and none in a shard that is not among them.
func checkShards(sources []*source) error {
	given := map[string]*source{}
	all := sources[0].layout.shards
	for _, s := range sources {
		mine := s.layout.mine
		switch {
		case s.slots == "" && len(sources) == 1:
			return nil
		case s.slots == "":
			return refusef("%v is not in cluster mode: several sources must be the shards of one Redis Cluster, or a key could be in two of them", s.Server)
		case all[mine].slots == "":
			return refusef("%v serves no slots of the Redis Cluster of %v: remove it from the sources", s.Server, sources[0].Server)
		case given[mine] != nil:
			return refusef("%v and %v are the same shard: remove one from the sources", given[mine].Server, s.Server)
		case all[mine].slots != s.layout.shards[mine].slots:
			return errSlotsMove
		}
		given[mine] = s
	}
	var missing []string
	for id, sh := range all {
		if given[id] == nil {
			missing = append(missing, printable.Line(sh.address))
		}
	}
	if slices.Sort(missing); len(missing) > 0 {
		return refusef("the Redis Cluster has more shards: add a source for each of %s", strings.Join(missing, ", "))
	}
	return nil
}

// checkSlots makes sure that a shard has the slots that the attempt began with.
func (s *source) checkSlots(conn *wire.Conn) error {
	if s.slots == "" {
		return nil
	}
	l, err := askLayout(conn)
	if errors.Is(err, errSlotsMove) || err == nil && l.digest() != s.slots {
		return fmt.Errorf("%w: %w", errAnew, errSlotsMove)
	}
	return err
}

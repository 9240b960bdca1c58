package importer

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

var errSlotsMove = errors.New("slots are migrating between the shards; an import needs a stable slot assignment")

// layout is a Redis Cluster as one of its nodes sees it.
type layout struct {
	mine   string                 // ID of the primary of the node's own shard
	shards map[string]clusterNode // primaries with slots, by ID
	nodes  []clusterNode          // all, the answering one first
	moving bool                   // the answering node is migrating or importing a slot
}

type clusterNode struct{ id, host, port, hostname, slots string }

func (l layout) hasOtherShards() bool {
	return len(l.shards) > 1 || len(l.shards) == 1 && l.shards[l.mine].slots == ""
}

func askLayout(conn *wire.Conn) (layout, error) {
	r, err := conn.Do("CLUSTER", "NODES")
	if err != nil {
		return layout{}, fmt.Errorf("CLUSTER NODES: %w", err)
	}
	return parseLayout(r.String()), nil
}

func parseLayout(nodes string) layout {
	const id, address, flags, primary, slots = 0, 1, 2, 3, 8
	l := layout{shards: map[string]clusterNode{}}
	for line := range strings.Lines(nodes) {
		f := strings.Fields(line)
		if len(f) < slots {
			continue
		}
		// The address is ip:port[@bus][,hostname[,name=value]...], and an IPv6 address has no brackets.
		parts := strings.Split(f[address]+",", ",")
		at, _, _ := strings.Cut(parts[0], "@")
		colon := strings.LastIndexByte(at, ':')
		ranges, _, moving := strings.Cut(strings.Join(f[slots:], " "), "[")
		n := clusterNode{id: f[id], host: strings.Trim(at[:max(colon, 0)], "[]"), port: at[colon+1:], hostname: parts[1], slots: strings.TrimSpace(ranges)}
		place := len(l.nodes)
		if slices.Contains(strings.Split(f[flags], ","), "myself") {
			if place, l.mine = 0, f[primary]; l.mine == "-" {
				l.mine = n.id
			}
		}
		if l.nodes, l.moving = slices.Insert(l.nodes, place, n), l.moving || moving; n.slots != "" {
			l.shards[n.id] = n
		}
	}
	return l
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
			return refusef("%v is not in cluster mode: several sources must be the shards of one Redis Cluster, or a key could be in two of them. "+
				"To merge standalone servers, give their RDB files to `redoubt cluster create --snapshot-uris`", s.Server)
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
			missing = append(missing, printable.Line(net.JoinHostPort(sh.host, sh.port)))
		}
	}
	if slices.Sort(missing); len(missing) > 0 {
		return refusef("the Redis Cluster has more shards: add a source for each of %s, or give a single address", strings.Join(missing, ", "))
	}
	return nil
}

// checkSlots makes sure that a shard has the slots that the attempt began with.
func (s *source) checkSlots(conn *wire.Conn) error {
	if s.slots == "" {
		return nil
	}
	l, err := askLayout(conn)
	if l.moving || err == nil && l.digest() != s.slots {
		return fmt.Errorf("%w: %w", errAnew, errSlotsMove)
	}
	return err
}

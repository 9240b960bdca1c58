package describe

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/jobs/reshard"
)

// Address formats a node's plaintext and TLS addresses.
func Address(any, tls string) string {
	switch tls {
	case "":
		return any
	case any:
		return any + " (TLS)"
	}
	return any + ", " + tls + " (TLS)"
}

// ReshardGoal describes the goal of a resharding.
func ReshardGoal(g reshard.Goal) string {
	if g.Rebalance != "" {
		return "rebalance by " + string(g.Rebalance)
	}
	if g.Drain {
		return "reshard to " + output.Plural(g.Shards, "shard", "shards") + " outside the draining etcd clusters"
	}
	return "reshard to " + output.Plural(g.Shards, "shard", "shards")
}

// ShardList is "shard 1" or "shards 1, 2".
func ShardList(numbers []int) string {
	list := strings.Join(strings.Fields(strings.Trim(fmt.Sprint(numbers), "[]")), ", ")
	if len(numbers) == 1 {
		return "shard " + list
	}
	return "shards " + list
}

// Slots gives the number of slots and their first ranges.
func Slots(slots slot.Set) string {
	const most = 6
	switch ranges := slots.Ranges(); {
	case len(ranges) == 0:
		return "none"
	case len(ranges) > most:
		return fmt.Sprintf("%d (%s and %s)", slots.Len(), slot.SetOf(ranges[:most]...), output.Plural(len(ranges)-most, "more range", "more ranges"))
	}
	return fmt.Sprintf("%d (%s)", slots.Len(), slots)
}

// PrintShards is the overview of a sharded cluster.
func PrintShards(w io.Writer, c *admin.Status) error {
	rows := [][]string{{"SHARD", "STATE", "PRIMARY", "NODES", "KEYS", "MEMORY", "COMMANDS/S", "SLOTS"}}
	for _, s := range c.Shards {
		primary, keys, memory, load := "none", "-", "-", "-"
		if s.Leader != nil {
			primary = s.Leader.ID
		}
		if u := s.Usage; u != nil {
			if keys, memory = strconv.FormatInt(u.Keys, 10), output.Size(u.Bytes); u.Load != nil {
				load = fmt.Sprintf("%.0f", u.Load.CommandsPerSecond)
			}
		}
		state := cmp.Or(string(s.Membership.State), "not joined")
		rows = append(rows, []string{strconv.Itoa(s.Shard), state, primary, strconv.Itoa(len(s.Nodes)), keys, memory, load, Slots(s.Membership.Slots)})
		if s.EtcdError != "" {
			copy(rows[len(rows)-1][2:], []string{"unknown", "-", "-", "-", "-", "unknown"})
		}
	}
	if c.Etcds != nil {
		rows[0] = append(rows[0], "ETCD")
		for i, s := range c.Shards {
			rows[i+1] = append(rows[i+1], s.Etcd)
		}
	}
	return output.Table(w, rows)
}

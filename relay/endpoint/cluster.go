package endpoint

import (
	"context"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/relay"
	"github.com/redoubtdb/redoubt/relay/channel"
)

func (c *held) knownMembers() []etcdfence.NodeInfo {
	if all := c.members.Load(); all != nil {
		return *all
	}
	return nil
}

// member waits for a node that can describe the cluster to a client. The nodes take turns, so the relay's next
// attempt passes over one that is dead and still registered.
func (c *held) member(ctx context.Context) (relay.Target, error) {
	var candidates []etcdfence.NodeInfo
	err := c.who.Until(ctx, func() bool {
		candidates = preferred(c.knownMembers())
		return len(candidates) > 0
	})
	if err != nil {
		return relay.Target{}, fmt.Errorf("no node of the cluster is in cluster mode: %w", err)
	}
	n := candidates[c.turn.Add(1)%uint32(len(candidates))]
	return relay.Target{Addr: n.Address, Key: n.Key, Epoch: channel.NoTerm, Over: func(ctx context.Context) error {
		return c.who.Until(ctx, func() bool {
			return !slices.ContainsFunc(c.knownMembers(), func(now etcdfence.NodeInfo) bool { return now.Key == n.Key })
		})
	}}, nil
}

// preferred leaves out the nodes that are loading, unless all are. With one shard it is the primary, if there is one:
// that node redirects no key, so a standalone client still works after cluster mode is enabled.
func preferred(nodes []etcdfence.NodeInfo) []etcdfence.NodeInfo {
	if !slices.ContainsFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.Shard != nodes[0].Shard }) {
		nodes = avoiding(nodes, func(n etcdfence.NodeInfo) bool { return n.Role != "primary" })
	}
	return avoiding(nodes, func(n etcdfence.NodeInfo) bool { return n.Role == "loading" })
}

// avoiding leaves out some nodes, unless none would be left.
func avoiding(nodes []etcdfence.NodeInfo, avoid func(etcdfence.NodeInfo) bool) []etcdfence.NodeInfo {
	if rest := slices.DeleteFunc(slices.Clone(nodes), avoid); len(rest) > 0 {
		return rest
	}
	return nodes
}

package endpoint

import (
	"context"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/internal/channel"
	"github.com/redoubtdb/redoubt/node/internal/relay"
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
		candidates = preferLoaded(c.knownMembers())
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

// preferLoaded leaves out the nodes that are loading, unless all are.
func preferLoaded(nodes []etcdfence.NodeInfo) []etcdfence.NodeInfo {
	if loaded := slices.DeleteFunc(slices.Clone(nodes), func(n etcdfence.NodeInfo) bool { return n.Role == "loading" }); len(loaded) > 0 {
		return loaded
	}
	return nodes
}

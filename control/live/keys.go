package live

import (
	"context"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
)

// Keys are the slow logs and the large and hot keys of a cluster.
type Keys struct {
	Named bool       `json:"named"` // false: names, arguments and clients are left out
	Nodes []NodeKeys `json:"nodes"`
}

// NodeKeys are one node's.
type NodeKeys struct {
	ID    string        `json:"id"`
	Keys  *insight.Keys `json:"keys,omitempty"`
	Error string        `json:"error,omitempty"` // why there are none
}

// Keys has the nodes look at their keys for a while, and returns what they have found so far.
func (v *Viewer) Keys(ctx context.Context, cluster string, named bool) (Keys, error) {
	all, err := v.cluster(cluster).keys.get(ctx)
	out := Keys{Named: named, Nodes: []NodeKeys{}}
	for _, n := range all.Nodes {
		if !named {
			n.Keys = n.Keys.Anonymous()
		}
		out.Nodes = append(out.Nodes, n)
	}
	return out, err
}

func (c *viewed) readKeys(ctx context.Context) (k Keys, err error) {
	l, err := c.layout.get(ctx)
	if err != nil {
		return k, err
	}
	// One node of each shard searches, and a replica spares the primary that.
	searches := map[int]string{}
	for _, n := range l.nodes {
		if n.Observed && (n.Role == "replica" || n.Role == "primary" && searches[n.Shard] == "") {
			searches[n.Shard] = n.ID
		}
	}
	answers := c.observer.Ask(ctx, l.nodes, func(n etcdfence.NodeInfo) insight.Question {
		return insight.Question{Keys: true, Search: searches[n.Shard] == n.ID}
	})
	for i, a := range answers {
		n := NodeKeys{ID: l.nodes[i].ID, Keys: a.Keys}
		if a.Err != nil {
			n.Error = a.Err.Error()
		} else if a.Keys == nil {
			n.Error = "it is busy with a slow command"
		}
		k.Nodes = append(k.Nodes, n)
	}
	return k, nil
}

package workload

import (
	"slices"
	"strings"
	"sync"
)

// checkRouting is the name under which replies that no cluster client may get are reported.
const checkRouting = "routing"

// Cluster lists the nodes of a sharded cluster for its clients. It is safe for concurrent use.
type Cluster struct {
	mu      sync.Mutex
	shards  [][]Target // by number; all have the same number of nodes
	running []int
}

// UseCluster makes all clients cluster clients. It must be called before the workloads are created. The nodes in
// Targets then stand for their positions in a shard: a client of a replica reads from that position in every shard.
func (e *Env) UseCluster() { e.Cluster = new(Cluster) }

// Add lists the nodes of the next shard.
func (c *Cluster) Add(nodes []Target) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running, c.shards = append(c.running, len(c.shards)), append(c.shards, nodes)
}

// Remove stops clients from connecting to a shard, unless they are redirected there.
func (c *Cluster) Remove(shard int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running = slices.DeleteFunc(c.running, func(n int) bool { return n == shard })
}

// Answers returns those of the answers that a shard's nodes have given. Without a cluster, that is all of them.
func (c *Cluster) Answers(shard int, all []Answer) []Answer {
	if c == nil {
		return all
	}
	nodes := c.all()[shard]
	return slices.DeleteFunc(slices.Clone(all), func(a Answer) bool {
		return !slices.ContainsFunc(nodes, func(t Target) bool { return t.ID == a.Node })
	})
}

func (c *Cluster) all() [][]Target {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.shards
}

// anyNode is the position of a client that accepts every node of a shard.
const anyNode = -1

// seed returns the nth node to connect to without a redirect.
func (c *Cluster) seed(n, position int) Target {
	c.mu.Lock()
	defer c.mu.Unlock()
	nodes := c.shards[c.running[n%len(c.running)]]
	if position == anyNode {
		position = n / len(c.running) % len(nodes)
	}
	return nodes[position]
}

// redirect returns the node that a MOVED reply names, or the one at a position in its shard. ok is false for other
// errors, and in a standalone shard.
func (e *Env) redirect(reply string, position int) (to Target, ok bool) {
	words := strings.Fields(reply)
	if e.Cluster == nil || len(words) != 3 || words[0] != "MOVED" {
		return to, false
	}
	for _, nodes := range e.Cluster.all() {
		if i := slices.IndexFunc(nodes, func(t Target) bool { return t.Addr == words[2] }); i >= 0 && position == anyNode {
			return nodes[i], true
		} else if i >= 0 {
			return nodes[position], true
		}
	}
	e.Report(checkRouting, "%q names no node of the cluster", reply)
	return to, false
}

// tag is a hash tag in a cluster, and plain text in a standalone shard.
func (e *Env) tag(text string) string {
	if e.Cluster == nil {
		return text
	}
	return "{" + text + "}"
}

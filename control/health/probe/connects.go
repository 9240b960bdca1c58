package probe

import (
	"context"
	"maps"
	"net/http/httptrace"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
)

// minInterruption is TCP's pause before it repeats a lost attempt to connect.
const minInterruption = time.Second

// interruption is a time in which a process accepted no connection, although it did afterwards.
type interruption struct {
	key   string
	ended time.Time
}

func (i interruption) expired() bool { return time.Since(i.ended) > time.Minute }

// connects follows the TCP connections of the probes of a cluster's primaries. Unlike a Result, it tells a filtered
// port from a slow node, and does so before the probe has timed out. The zero value is ready.
type connects struct {
	mu    sync.Mutex
	since map[int]time.Time // by shard: the first attempt after the last success
	ended []interruption
}

// trace returns the context for a probe. net.Dialer calls these hooks for any protocol.
func (c *connects) trace(ctx context.Context, n etcdfence.NodeInfo) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		ConnectStart: func(_, _ string) { c.note(n, false) },
		ConnectDone: func(_, _ string, err error) {
			if err == nil {
				c.note(n, true)
			}
		},
	})
}

func (c *connects) note(n etcdfence.NodeInfo, connected bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.since == nil {
		c.since = map[int]time.Time{}
	}
	switch since, failing := c.since[n.Shard]; {
	case connected:
		if delete(c.since, n.Shard); failing && time.Since(since) >= minInterruption {
			c.ended = append(slices.DeleteFunc(c.ended, interruption.expired), interruption{n.Key, time.Now()})
		}
	case !failing:
		c.since[n.Shard] = time.Now()
	}
}

// interruptions returns Result.Interruptions. A failover counts as one, for the new primary.
func (c *connects) interruptions(n etcdfence.NodeInfo) (count int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, i := range c.ended {
		if i.key == n.Key && !i.expired() {
			count++
		}
	}
	return count
}

// keep forgets the shards that have no primary.
func (c *connects) keep(primaries map[int]etcdfence.NodeInfo) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.since, func(shard int, _ time.Time) bool { return primaries[shard].ID == "" })
}

func (c *connects) failing(atLeast time.Duration) (shards []int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for shard, since := range c.since {
		if time.Since(since) >= atLeast {
			shards = append(shards, shard)
		}
	}
	return shards
}

// Package writable is the health check by which DNS or a load balancer finds the region that accepts writes.
//
// A shard passes if etcd says that its mode allows writes, that it has a primary with a lease, and that no export has
// switched it to another server. It ignores a full memory, log head or maxclients, which another region would not cure.
// A deposed region passes until it has learnt of the promotion.
package writable

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
)

const (
	timeout = 2 * time.Second
	// keptFor bounds the load on etcd, because the check needs no token.
	keptFor = time.Second
)

// Shard returns nil if a shard accepts writes.
func Shard(ctx context.Context, etcd *clientv3.Client, cluster string, n int) error {
	shard := etcdfence.Open(etcd, cluster, n, etcdfence.Options{})
	st, err := shard.State(ctx)
	switch {
	case err != nil:
		return err
	case !st.Sealed.Mode.Writes():
		return fmt.Errorf("shard %d is %v", n, st.Sealed.Mode.Phase)
	case st.Leader == nil || st.Leader.Standby:
		return fmt.Errorf("shard %d has no primary", n)
	}
	nodes, err := shard.Peers(ctx)
	for _, node := range nodes {
		// A stop that is not committed ends by itself, and must not move DNS.
		if node.ID == st.Leader.NodeID && node.WriteStop.Target != "" {
			return fmt.Errorf("an export has switched shard %d to another server", n)
		}
	}
	return err
}

// Cluster returns nil if all shards accept writes.
func Cluster(ctx context.Context, etcd *clientv3.Client, cluster string) error {
	topology, err := etcdfence.OpenCluster(etcd, cluster, etcdfence.Options{}).Topology(ctx)
	if err != nil {
		return err
	}
	for _, n := range topology.Members() {
		if err := Shard(ctx, etcd, cluster, n); err != nil {
			return err
		}
	}
	return nil
}

// Cached shares the result of a check between requests. It is safe for concurrent use.
type Cached struct {
	Check func(context.Context) error

	mu  sync.Mutex
	at  time.Time
	err error
}

// Err returns a recent result.
func (c *Cached) Err(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.at) > keptFor {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
		defer cancel()
		c.err = c.Check(ctx)
		c.at = time.Now()
	}
	return c.err
}

// ServeHTTP answers with 200, or with 503 and the reason.
func (c *Cached) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := c.Err(r.Context()); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, "ok")
}

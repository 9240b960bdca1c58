package controlstate

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

const (
	// stopTimeout is how long agents get to stop nodes, and stopPoll how often their status is read.
	stopTimeout = 2 * time.Minute
	stopPoll    = 200 * time.Millisecond
)

// node is a decoded assignment.
type node struct {
	fleet.Assignment
	key, host string
}

func nodesIn(keys values) (all []node, _ error) {
	for name, value := range keys.under(assignedPrefix) {
		n := node{key: assignedPrefix + name}
		n.host, _, _ = strings.Cut(name, "/")
		if err := json.Unmarshal(value, &n.Assignment); err != nil {
			return nil, fmt.Errorf("assignment %s: %w", name, err)
		}
		all = append(all, n)
	}
	return all, nil
}

// stopRevived stops the nodes that were removed after etcd's backup was taken. Their agents have started them again.
func (b *Backup) stopRevived(ctx context.Context, s survey) error {
	nodes, err := nodesIn(s.live.Keys)
	if err != nil {
		return err
	}
	nodes = slices.DeleteFunc(nodes, func(n node) bool { return s.saved.Keys[n.key] != nil })
	var ops []clientv3.Op
	for _, n := range nodes {
		n.Goal, n.Generation = fleet.Stop, n.Generation+1
		ops = append(ops, clientv3.OpPut(n.key, encode(n.Assignment)))
	}
	if err := s.marker.commitAll(ctx, b.etcd, ops); err != nil {
		return err
	}
	return b.awaitStopped(ctx, nodes)
}

// awaitStopped waits for the nodes whose agents are registered.
func (b *Backup) awaitStopped(ctx context.Context, nodes []node) error {
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	hosts := fleet.Open(b.etcd, fleet.Options{Logger: b.log})
	for len(nodes) > 0 {
		o, err := hosts.Overview(ctx)
		if err == nil {
			err = backoff.Sleep(ctx, stopPoll)
		}
		if err != nil {
			return fmt.Errorf("wait for host %s to stop the removed node %s: %w", nodes[0].host, nodes[0].Node, err)
		}
		nodes = slices.DeleteFunc(nodes, func(n node) bool {
			_, registered := o.Hosts[n.host]
			return !registered || o.Statuses[n.host][n.Node].State == fleet.Stopped
		})
	}
	return nil
}

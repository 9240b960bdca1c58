package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

const (
	manyClusters = 20
	// These are multiples of -seconds. The rest outlasts the upload of the last write.
	idleRest, idleLength = 12, 20
)

// idleCost measures what servers take while no client is connected.
func (n *networkBench) idleCost(ctx context.Context) error {
	fmt.Fprintf(n.out, "\n## Idle servers\n\nTotals of all servers over %.0f s, with empty clusters and no clients. On three servers, Redoubt has one replica and Valkey two.\n\n", n.periods(idleLength).Seconds())
	writeTableHead(n.out, "| Server | Servers | Clusters | CPU, % of one core | Anonymous memory, MiB | Processes |", 1)
	err := n.eachBuild(1, 0, func(in *installation) error {
		if err := n.measureIdle(ctx, &in.server, 1); err != nil {
			return err
		}
		in.machines[0].Run(0, "parameter-group", "create", "small", "--parameters", "head-limit=40mb") // a baseline may lack --set
		for i := 1; i < manyClusters; i++ {
			in.machines[0].Run(0, "cluster", "create", fmt.Sprint(clusterName, i), "--num-replicas-per-shard", "0", "--node-memory", "256MiB", "--parameter-group-name", "small")
		}
		in.machines[0].AwaitOutput("cluster ls", fmt.Sprintf("( available.*){%d}", manyClusters))
		return n.measureIdle(ctx, &in.server, manyClusters)
	}, "--memory", "8GiB", "--ports", "6379-6579")
	if err == nil {
		err = n.eachBuild(zoneCount, 0, func(in *installation) error { return n.measureIdle(ctx, &in.server, 1) })
	}
	if err != nil {
		return err
	}
	return n.withServers(n.h, func() error { return n.measureIdle(ctx, startZonedValkey(n.h, n.network), 1) })
}

func (n *networkBench) measureIdle(ctx context.Context, s *server, clusters int) error {
	n.say("idle: %s, clusters: %d", s.name, clusters)
	if err := backoff.Sleep(ctx, n.periods(idleRest)); err != nil {
		return err
	}
	began := time.Now()
	used, err := s.timed(func() (sample, error) { return sample{Requests: 1}, backoff.Sleep(ctx, n.periods(idleLength)) })
	share := float64(used.AllCPU) / float64(time.Since(began))
	tree, treeErr := s.processes()
	if err := errors.Join(err, treeErr); err != nil {
		return err
	}
	var memory float64
	for _, p := range tree {
		mib, _ := statusMiB(p.pid, "RssAnon") // it may have exited
		memory += mib
	}
	_, err = fmt.Fprintf(n.out, "| %s | %d | %d | %.1f | %.0f | %d |\n", s.name, 1+len(s.rest), clusters, 100*share, memory, len(tree))
	return err
}

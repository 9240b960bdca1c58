package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// timedServer is a server whose CPU time is compared, with a client if the workload needs one.
type timedServer struct {
	*server
	client *redis.Client
}

// timedWorkload is a row of a table of CPU times.
type timedWorkload struct {
	name string
	// run measures once. The sample's ServerCPU is the time per call or job. The result
	// must be the same on every server and in every round.
	run func(context.Context, timedServer) (s sample, result string, err error)
}

// runScripts measures the CPU time of Lua scripts on a node and on Redis 8.8.
func (b *bencher) runScripts(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	fmt.Fprintf(out, "\n## Scripts\n\nCPU time of the server process per EVALSHA, sent in pipelines of %d by one client. "+
		"For BullMQ, the time that `INFO commandstats` gives for EVALSHA, per job of %d that are added and processed. "+
		"Medians of %d rounds; the ratio is Redoubt's time divided by that of Redis in the same round.\n\n", scriptPipeline, b.jobs(), b.rounds)
	fmt.Fprintln(out, "| workload | Redis 8.8, µs | Redoubt, µs | ratio | lowest and highest ratio |")
	fmt.Fprintln(out, "|---|--:|--:|--:|--:|")
	return b.withServers(h, func() error {
		started := []*server{redis8.startPlain(h, nil)}
		if !c.redisOnly { // with etcd in a process of its own, whose CPU time is not counted
			node := startRedoubtNode(h, c.redoubt, stores.StartEtcd(h, 1, stores.EtcdOptions{}))
			node.name = redoubtOne
			started = append(started, node)
		}
		var servers []timedServer
		for _, s := range started {
			client := redis.NewClient(&redis.Options{Addr: s.addr, Protocol: 2, MaxRetries: -1, ReadTimeout: ready})
			defer client.Close()
			servers = append(servers, timedServer{s, client})
		}
		var workloads []timedWorkload
		for _, l := range luaLoads {
			workloads = append(workloads, b.luaWorkload(l))
		}
		for _, w := range append(workloads, b.bullMQWorkload(h)) {
			b.say("scripts: %s", w.name)
			times, err := b.alternate(ctx, w, servers)
			if err != nil {
				return err
			}
			fmt.Fprintln(out, scriptRow(w.name, times))
		}
		return nil
	})
}

// alternate runs a workload on the servers in turn, and returns each server's time in each round.
func (b *bencher) alternate(ctx context.Context, w timedWorkload, servers []timedServer) ([][]time.Duration, error) {
	times := make([][]time.Duration, len(servers))
	var want string
	for round := range b.rounds {
		for turn := range servers {
			i := (round + turn) % len(servers)
			var got string
			s, err := b.referee.take(readTicks, func() (s sample, err error) {
				s, got, err = w.run(ctx, servers[i])
				return s, err
			})
			if err != nil {
				return nil, fmt.Errorf("%s on %s: %w", w.name, servers[i].name, err)
			}
			if round == 0 && turn == 0 {
				want = got
			}
			if got != want {
				return nil, fmt.Errorf("%s: %s returned %q, but %s returned %q", w.name, servers[i].name, got, servers[0].name, want)
			}
			times[i] = append(times[i], s.ServerCPU)
		}
	}
	return times, nil
}

// scriptRow formats the times of Redis and, if it ran, of Redoubt.
func scriptRow(name string, times [][]time.Duration) string {
	row := fmt.Sprintf("| %s | %s | ", name, micros(median(times[0])))
	if len(times) == 1 {
		return row + "- | - | - |"
	}
	row += micros(median(times[1]))
	if slices.Contains(times[0], 0) { // shorter than a tick of the kernel's accounting
		return row + " | - | - |"
	}
	ratios := make([]float64, len(times[0]))
	for i := range ratios {
		ratios[i] = float64(times[1][i]) / float64(times[0][i])
	}
	return row + fmt.Sprintf(" | %.2f | %.2f to %.2f |", median(ratios), slices.Min(ratios), slices.Max(ratios))
}

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// writeEvery is the pause of the client that keeps the log moving while reads are measured.
const writeEvery = 10 * time.Millisecond

// runFresh measures GET that is never stale on three nodes against that on the primary alone.
func (b *bencher) runFresh(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	fmt.Fprintf(out, "\n## Fresh reads\n\nGET on a shard of three nodes and three etcd members, alongside a SET every %v; medians of %d rounds. "+
		"Clients are spread over the nodes that are read. All processes share this machine's CPUs.\n\n", writeEvery, b.rounds)
	fmt.Fprintln(out, "| clients | pipeline | read from | requests/s | ratio to the primary | p50 ms | p99 ms | primary CPU µs | nodes and etcd CPU µs |")
	fmt.Fprintln(out, "|--:|--:|---|--:|--:|--:|--:|--:|--:|")
	return b.withServers(h, func() (err error) {
		shard, replicas := startShard(h, c.redoubt)
		if err := b.fill(ctx, shard); err != nil {
			return err
		}
		fresh, stale := []string{"CLIENT", "FRESH", "ON"}, []string{"READONLY"}
		testenv.Eventually(h, ready, "the replicas have all keys", func(ctx context.Context) error {
			for _, addr := range replicas {
				// A busy machine is to show in the times, and not to end the run.
				if _, err := do(ctx, addr, "CONFIG", "SET", "replica-fresh-timeout", "60000"); err != nil {
					return err
				}
				if _, err := (load{addr: addr, first: fresh, clients: 1, pipeline: 1, requests: 1, keys: b.keys}).run(ctx); err != nil {
					return err
				}
			}
			return nil
		})
		stop := keepWriting(ctx, shard.addr)
		defer func() { err = errors.Join(err, stop()) }()
		gets := b.options
		gets.ops = []string{opGet}
		for _, k := range gets.cases() {
			all := []contestant{b.reading("the primary", shard, k, nil, shard.addr), b.reading("one replica, fresh", shard, k, fresh, replicas[0])}
			if nodes := append([]string{shard.addr}, replicas...); k.Clients >= len(nodes) {
				all = append(all, b.reading("three nodes, fresh", shard, k, fresh, nodes...), b.reading("three nodes, may be stale", shard, k, stale, nodes...))
			}
			got, err := b.measure(ctx, k, all)
			if err != nil {
				return err
			}
			for i, r := range got {
				fmt.Fprintf(out, "| %d | %d | %s | %s | %.2f | %s | %s | %s | %s |\n", k.Clients, k.Pipeline, all[i].name,
					thousands(r.Ops), r.Ops/got[0].Ops, millis(r.P50), millis(r.P99), micros(r.ServerCPU), micros(r.AllCPU))
			}
		}
		return nil
	})
}

// startShard starts three nodes. The server is the primary.
func startShard(tb testenv.TB, bin string) (s *server, replicas []string) {
	etcd, store := stores.StartEtcd(tb, 3, stores.EtcdOptions{}), stores.StartVersityGW(tb)
	for i := range 3 {
		// A lease that no busy machine lets run out: the roles have to stay.
		command, addr, _ := nodeCommand(tb, bin, etcd, store, "--node-id", fmt.Sprint("bench-", i), "--lease-ttl", "30s")
		p := testenv.Start(tb, command)
		if i == 0 {
			s = &server{name: redoubtTri, addr: addr, front: p}
			waitWritable(tb, s)
		} else {
			s.rest, replicas = append(s.rest, p), append(replicas, addr)
		}
		s.rest = append(s.rest, etcd.Process(i))
	}
	return s, replicas
}

// reading makes a contestant of nodes of a shard, each of which gets the same share of the requests.
func (b *bencher) reading(name string, shard *server, k benchCase, first []string, nodes ...string) contestant {
	return contestant{name, func(ctx context.Context, requests int) (sample, error) {
		l := load{addr: nodes[0], others: nodes[1:], first: first, clients: k.Clients, pipeline: k.Pipeline, requests: requests, keys: b.keys}
		return shard.timed(func() (sample, error) { return l.run(ctx) })
	}}
}

// keepWriting writes now and then until stop, which tells what went wrong.
func keepWriting(ctx context.Context, addr string) (stop func() error) {
	over, failed := make(chan struct{}), make(chan error, 1)
	go func() {
		var err error
		defer func() { failed <- err }()
		for err == nil {
			select {
			case <-over:
				return
			case <-time.After(writeEvery):
				_, err = load{addr: addr, clients: 1, pipeline: 1, requests: 1, writes: allWrites, keys: 1, size: 1}.run(ctx)
			}
		}
	}()
	return func() error {
		close(over)
		return <-failed
	}
}

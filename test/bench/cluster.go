package main

import (
	"context"
	"fmt"
	"io"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// runCluster compares two nodes that differ in --cluster-enabled alone.
func (b *bencher) runCluster(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	return b.withServers(h, func() error {
		var nodes [2]*server
		for i, name := range []string{"standalone", "cluster mode"} {
			flags := append([]string{fmt.Sprintf("--cluster-enabled=%v", i == 1), "--lease-ttl", "30s"}, c.nodeFlags...)
			nodes[i] = startRedoubtNode(h, c.redoubt, stores.StartEtcd(h, 1, stores.EtcdOptions{}), flags...)
			nodes[i].name = name
		}
		fmt.Fprintf(out, "\n## Cluster mode\n\nOne shard on one etcd member, without and with --cluster-enabled; medians of %d rounds.\n\n", b.rounds)
		if err := b.compareSpeed(ctx, nodes, out); err != nil {
			return err
		}
		return b.compareMemory(ctx, nodes, out)
	})
}

func (b *bencher) compareSpeed(ctx context.Context, nodes [2]*server, out io.Writer) error {
	for _, s := range nodes {
		if err := b.fill(ctx, s); err != nil {
			return err
		}
	}
	fmt.Fprintln(out, "| workload | clients | pipeline | standalone, requests/s | cluster mode, requests/s | ratio | standalone, node CPU µs | cluster mode, node CPU µs |")
	fmt.Fprintln(out, "|---|--:|--:|--:|--:|--:|--:|--:|")
	loads := b.options
	loads.ops = []string{opGet, opSet}
	for _, k := range loads.cases() {
		got, err := b.measure(ctx, k, []contestant{b.on(nodes[0], k), b.on(nodes[1], k)})
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "| %s | %d | %d | %s | %s | %s | %s | %s |\n", k.Op, k.Clients, k.Pipeline,
			thousands(got[0].Ops), thousands(got[1].Ops), times(got[1].Ops/got[0].Ops), micros(got[0].ServerCPU), micros(got[1].ServerCPU))
	}
	return nil
}

func (b *bencher) compareMemory(ctx context.Context, nodes [2]*server, out io.Writer) error {
	fmt.Fprintf(out, "\nBytes per key with %d keys, as maxmemory counts them (used_memory_dataset).\n\n", b.keys)
	fmt.Fprintln(out, "| value | standalone | cluster mode | ratio |")
	fmt.Fprintln(out, "|---|--:|--:|--:|")
	for _, k := range memoryKinds() {
		var perKey [2]float64
		for i, s := range nodes {
			b.say("memory: %s, %s", k.name, s.name)
			if _, err := do(ctx, s.addr, "FLUSHALL"); err != nil {
				return err
			}
			if err := pour(ctx, s.addr, b.keys, k.write); err != nil {
				return err
			}
			f, err := memoryOf(ctx, s)
			if err != nil {
				return err
			}
			perKey[i] = float64(f.dataset) / float64(b.keys)
		}
		fmt.Fprintf(out, "| %s | %.1f | %.1f | %.3f |\n", k.name, perKey[0], perKey[1], perKey[1]/perKey[0])
	}
	return nil
}

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const haproxyConfig = `
global
  maxconn %d
defaults
  mode tcp
  timeout connect 5s
  timeout client 10m
  timeout server 10m
listen primary
  bind %s
  server primary %s
`

// Names of the ways to the primary in the report.
const (
	viaHAProxy   = "HAProxy"
	viaResumable = "relay, resumption on"
	viaPlain     = "relay, resumption off"
	viaShardPort = "relay, cluster mode"
	viaNothing   = "direct"
)

// runProxy compares a relay with HAProxy, in front of the same primary.
func (b *bencher) runProxy(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	fmt.Fprintf(out, "\n## Relay and HAProxy\n\nOne node on one etcd member; medians of %d rounds. HAProxy connects to the node's own port without TLS, "+
		"and the relay with TLS. Cluster mode has a node and an etcd of its own. Log bytes are uncompressed.\n\n", b.rounds)
	fmt.Fprintln(out, "| workload | clients | pipeline | through | requests/s | (min to max) | ratio to HAProxy | p50 ms | p99 ms | proxy CPU µs | all CPU µs | log bytes |")
	fmt.Fprintln(out, "|---|--:|--:|---|--:|--:|--:|--:|--:|--:|--:|--:|")
	node := startRedoubtNode(h, c.redoubt, stores.StartEtcd(h, 1, stores.EtcdOptions{}), append([]string{"--lease-ttl", "30s"}, c.nodeFlags...)...)
	if err := b.fill(ctx, node); err != nil {
		return err
	}
	haproxy, relay := startHAProxy(h, node, slices.Max(b.clients)), startRelay(h, c.redoubt, node)
	shard := startRedoubtNode(h, c.redoubt, stores.StartEtcd(h, 1, stores.EtcdOptions{}), append([]string{"--lease-ttl", "30s", "--cluster-listen", testenv.FreeAddr(h)}, c.nodeFlags...)...)
	if err := b.fill(ctx, shard); err != nil {
		return err
	}
	shardRelay := startRelay(h, c.redoubt, shard, "--shard-port", fmt.Sprint(testenv.FreePorts(h, 17))) // it binds 16 ports ahead
	loads := b.options
	loads.ops = []string{opGet, opSet}
	for _, k := range loads.cases() {
		all := []contestant{
			through(viaHAProxy, node, b.on(haproxy, k)), through(viaResumable, node, b.on(relay, k)),
			through(viaPlain, node, b.on(relay, k)), through(viaShardPort, shard, b.on(shardRelay, k)), through(viaNothing, node, b.on(node, k)),
		}
		got, err := b.measure(ctx, k, all)
		if err != nil {
			return err
		}
		for i, r := range got {
			if all[i].name == viaNothing {
				r.ServerCPU = unknown
			}
			fmt.Fprintf(out, "| %s | %d | %d | %s | %s | %s to %s | %s | %s | %s | %s | %s | %.0f |\n", k.Op, k.Clients, k.Pipeline, all[i].name,
				thousands(r.Ops), thousands(r.minOps), thousands(r.maxOps), times(r.Ops/got[0].Ops),
				millis(r.P50), millis(r.P99), micros(r.ServerCPU), micros(r.AllCPU), r.LogBytes)
		}
	}
	return reportLogBytes(ctx, node, relay, out)
}

// through sets resume-connections for a way to the node, and adds to a load's samples what it has logged.
func through(way string, node *server, load contestant) contestant {
	resume := "yes"
	if way == viaPlain {
		resume = "no"
	}
	return contestant{way, func(ctx context.Context, requests int) (sample, error) {
		if _, err := do(ctx, node.addr, "CONFIG", "SET", "resume-connections", resume); err != nil {
			return sample{}, err
		}
		var before, after float64
		if err := node.scrape(ctx, map[string]*float64{loggedBytes: &before}); err != nil {
			return sample{}, err
		}
		s, err := load.run(ctx, requests)
		if err != nil {
			return sample{}, err
		}
		err = node.scrape(ctx, map[string]*float64{loggedBytes: &after})
		s.LogBytes = (after - before) / float64(s.Requests)
		return s, err
	}}
}

func startHAProxy(tb testenv.TB, node *server, clients int) *server {
	addr, file := testenv.FreeAddr(tb), filepath.Join(tb.TempDir(), "haproxy.cfg")
	if err := os.WriteFile(file, fmt.Appendf(nil, haproxyConfig, 2*clients+10, addr, node.addr), 0o600); err != nil {
		tb.Fatalf("%v", err)
	}
	return startProxy(tb, node, addr, testenv.Command{Name: "haproxy", Path: testenv.Tool(tb, "haproxy"), Args: []string{"-db", "-f", file}})
}

func startRelay(tb testenv.TB, bin string, node *server, flags ...string) *server {
	addr := testenv.FreeAddr(tb)
	args := []string{"relay", "--nodes", node.addr, "--listen", addr, "--metrics-listen", testenv.FreeAddr(tb)}
	return startProxy(tb, node, addr, testenv.Command{Name: "redoubt-relay", Path: bin, Forbid: testenv.RedoubtForbid, Args: append(args, flags...)})
}

func startProxy(tb testenv.TB, node *server, addr string, c testenv.Command) *server {
	s := &server{name: c.Name, addr: addr, login: node.login, front: testenv.Start(tb, c), rest: append([]*testenv.Process{node.front}, node.rest...)}
	waitWritable(tb, s)
	return s
}

package main

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/test/cluster"
	"github.com/redoubtdb/redoubt/internal/test/stores"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

const redoubtServer = "redoubt server, through its URL"

// startInstalled installs one server as the manual does, and creates a cluster without a replica.
func startInstalled(tb testenv.TB, bin string) *server {
	m := cluster.NewMachine(tb, "bench", bin)
	m.Start(m.InitArgs(stores.StartVersityGW(tb))...).AwaitReady()
	created := m.Run(0, "cluster", "create", clusterName, "--num-replicas-per-shard", "0", "--wait")
	url, err := redis.ParseURL(regexp.MustCompile(`rediss://\S+`).FindString(created))
	check(tb, err)
	var shown wire.Resource[spec.Cluster]
	var status spec.ClusterStatus
	check(tb, json.Unmarshal([]byte(m.Run(0, "cluster", "show", clusterName, "--json")), &shown))
	check(tb, json.Unmarshal(shown.Status, &status))
	url.TLSConfig.RootCAs = x509.NewCertPool()
	url.TLSConfig.RootCAs.AppendCertsFromPEM([]byte(status.CACertificate))
	s := &server{name: redoubtServer, addr: url.Addr, front: m.Process, supervises: true, login: login{url.TLSConfig, url.Username, url.Password}}
	waitWritable(tb, s)
	return s
}

// secure makes the clients of a reference server use its TLS port and a password.
func (s *server) secure(tb testenv.TB, files *testenv.TLS) *server {
	password := rand.Text()
	_, err := do(context.Background(), s.addr, "CONFIG", "SET", "requirepass", password)
	check(tb, err)
	s.addr, s.login = s.tlsAddr, login{tls: files.Client(), password: password}
	return s
}

// runInstalled compares `redoubt server` with the reference servers.
func (b *bencher) runInstalled(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	b.say("installing a server")
	files, servers := testenv.NewTLS(h), []*server{startInstalled(h, c.redoubt)}
	for _, r := range references {
		servers = append(servers, r.startTLS(h, files, inMemoryOnly).secure(h, files), r.startTLS(h, files, withFsync, durable...).secure(h, files))
	}
	t := &table{title: "As installed, all servers with TLS and a password"}
	defer t.write(out)
	return b.compare(ctx, servers, t.add)
}

// runLayers measures a node on one etcd member: bare, and then with one more layer each.
func (b *bencher) runLayers(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	b.say("starting a node for each layer")
	var servers []*server
	for i := range len(c.layers) + 1 {
		s := startStack(h, c.layers[:i], 1, stores.EtcdOptions{})
		node := s.startNode(h, c.redoubt, s.etcd.Endpoints(), stores.StartVersityGW(h), slices.Concat([]string{"--lease-ttl", "30s"}, c.nodeFlags)...)
		node.rest = []*testenv.Process{s.etcd.Process(0)}
		waitWritable(h, node)
		servers = append(servers, s.entrance(h, c.redoubt, node))
		if servers[i].name = "none"; i > 0 {
			servers[i].name = "+ " + c.layers[i-1]
		}
	}
	fmt.Fprint(out, "\n## Layers of an installation\n\nOne node on one etcd member. Each row adds a layer to those above it.\n\n")
	fmt.Fprintln(out, "| workload | clients | pipeline | layers | requests/s | (min to max) | ratio to none | p50 ms | p99 ms | all CPU µs | CPU busy |")
	fmt.Fprintln(out, "|---|--:|--:|---|--:|--:|--:|--:|--:|--:|--:|")
	return b.compare(ctx, servers, func(k benchCase, all []contestant, got []result) {
		for i, r := range got {
			fmt.Fprintf(out, "| %s | %d | %d | %s | %s | %s to %s | %s | %s | %s | %s | %s |\n", k.Op, k.Clients, k.Pipeline, all[i].name, thousands(r.Ops),
				thousands(r.minOps), thousands(r.maxOps), times(r.Ops/got[0].Ops), millis(r.P50), millis(r.P99), micros(r.AllCPU), percent(r.Busy))
		}
	})
}

// compare measures GET and SET with our own load generator, because redis-benchmark's time includes the TLS handshakes.
// Reference servers are read without persistence, and written with it.
func (b *bencher) compare(ctx context.Context, servers []*server, report func(benchCase, []contestant, []result)) error {
	for _, s := range servers {
		if err := b.fill(ctx, s); err != nil {
			return err
		}
	}
	loads := b.options
	loads.ops = []string{opGet, opSet}
	for _, k := range loads.cases() {
		var all []contestant
		for _, s := range servers {
			l := load{addr: s.addr, login: s.login, clients: k.Clients, pipeline: k.Pipeline, keys: b.keys, size: b.size}
			if k.Op == opSet {
				l.writes = allWrites
			}
			if its, isReference := setupOf(s.name); !isReference || (its == withFsync) == (k.Op == opSet) {
				all = append(all, contestant{s.name, func(ctx context.Context, requests int) (sample, error) {
					l.requests = requests
					return s.timed(func() (sample, error) { return l.run(ctx) })
				}})
			}
		}
		got, err := b.measure(ctx, k, all)
		if err != nil {
			return err
		}
		report(k, all, got)
	}
	return nil
}

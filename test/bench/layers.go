package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Layers are what `redoubt server` adds to a bare node.
const (
	layerTLS        = "tls"
	layerPassword   = "password"
	layerRelay      = "relay"
	layerReplies    = "replies" // the records by which forwarded connections resume
	layerEncryption = "encryption"
	layerEtcdTLS    = "etcd-tls"
	layerEtcdRoles  = "etcd-roles"
)

// layers are those that are on, in the order in which they are added.
type layers []string

var (
	allLayers  = layers{layerTLS, layerPassword, layerRelay, layerReplies, layerEncryption, layerEtcdTLS, layerEtcdRoles}
	layerNeeds = map[string]string{layerReplies: layerRelay, layerEtcdRoles: layerEtcdTLS}
)

func (l layers) has(name string) bool { return slices.Contains(l, name) }
func (l layers) String() string       { return strings.Join(l, ",") }

// Set implements flag.Value.
func (l *layers) Set(list string) error {
	*l = nil
	for name := range strings.SplitSeq(list, ",") {
		if !allLayers.has(name) || l.has(name) {
			return fmt.Errorf("%q is repeated, or none of %v", name, allLayers)
		}
		if needed := layerNeeds[name]; needed != "" && !l.has(needed) {
			return fmt.Errorf("%s needs %s before it", name, needed)
		}
		*l = append(*l, name)
	}
	return nil
}

// stack is an etcd, and what its nodes and their clients need for some layers.
type stack struct {
	layers
	etcd     *stores.Etcd
	files    *testenv.TLS
	password string
	flags    []string // of every node
}

func startStack(tb testenv.TB, on layers, members int, o stores.EtcdOptions) *stack {
	s := &stack{layers: on, files: testenv.NewTLS(tb)}
	role := etcdauth.Cluster{Name: clusterName, Created: time.Now(), Shards: 1}
	if on.has(layerEtcdTLS) {
		o.TLS, o.Mutual, s.flags = s.files, true, cluster.EtcdLogin(s.files, role.User())
	}
	s.etcd = stores.StartEtcd(tb, members, o)
	if on.has(layerEtcdRoles) {
		s.enableRoles(tb, role)
	}
	if on.has(layerPassword) {
		s.password = rand.Text()
		s.flags = append(s.flags, "--requirepass", s.password)
	}
	if on.has(layerRelay) && !on.has(layerReplies) {
		s.flags = append(s.flags, "--resume-connections=no")
	}
	if on.has(layerEncryption) {
		s.flags = append(s.flags, "--encryption-key", keytest.File(tb))
	}
	return s
}

// enableRoles does what a control plane does. That includes compaction, which the nodes' role does not allow.
func (s *stack) enableRoles(tb testenv.TB, role etcdauth.Cluster) {
	const compactEvery = 2 * time.Second
	etcd, self := s.etcd.Client(tb), s.files.Client().Certificates[0].Leaf.Subject.CommonName
	ctx, cancel := context.WithTimeout(context.Background(), ready)
	defer cancel()
	check(tb, etcdauth.Prepare(ctx, etcd))
	check(tb, etcdauth.AdmitCluster(ctx, etcd, role))
	_, err := etcd.UserAdd(ctx, self, rand.Text())
	check(tb, err)
	_, err = etcd.UserGrantRole(ctx, self, etcdauth.Root)
	check(tb, err)
	check(tb, etcdauth.Enable(ctx, etcd))

	running, stop := context.WithCancel(context.Background())
	var compacting sync.WaitGroup
	tb.Cleanup(func() { stop(); compacting.Wait() })
	compacting.Go(func() {
		for seen := int64(0); backoff.Sleep(running, compactEvery) == nil; {
			if status, err := etcd.AuthStatus(running); err == nil {
				_, _ = etcd.Compact(running, seen) // fails if nothing was written
				seen = status.Header.Revision
			}
		}
	})
}

func check(tb testenv.TB, err error) {
	if err != nil {
		tb.Fatalf("%v", err)
	}
}

func (s *stack) certificateFlags() []string {
	return []string{"--tls-cert-file", s.files.CertFile, "--tls-key-file", s.files.KeyFile}
}

// startNode starts a node without waiting for it.
func (s *stack) startNode(tb testenv.TB, bin string, endpoints []string, store *stores.S3, flags ...string) *server {
	n := &server{name: redoubtTri, login: login{password: s.password}}
	if s.has(layerTLS) {
		port := strconv.Itoa(testenv.FreePort(tb))
		flags = slices.Concat(s.certificateFlags(), []string{"--tls-port", port, "--tls-auth-clients", "no"}, flags)
		n.addr, n.login.tls = "127.0.0.1:"+port, s.files.Client()
	}
	command, plain, _ := nodeCommandAt(tb, bin, endpoints, store, slices.Concat(s.flags, flags)...)
	n.addr, n.front = cmp.Or(n.addr, plain), testenv.Start(tb, command)
	return n
}

// entrance returns where the clients of a node connect.
func (s *stack) entrance(tb testenv.TB, bin string, node *server) *server {
	if !s.has(layerRelay) {
		return node
	}
	var flags []string
	if s.has(layerTLS) {
		flags = append(s.certificateFlags(), "--node-ca", s.files.CAFile)
	}
	return startRelay(tb, bin, node, flags...)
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
			l := load{clients: k.Clients, pipeline: k.Pipeline, keys: b.keys, size: b.size}
			if k.Op == opSet {
				l.writes = allWrites
			}
			all = append(all, s.under(l))
		}
		got, err := b.measure(ctx, k, all)
		if err != nil {
			return err
		}
		report(k, all, got)
	}
	return nil
}

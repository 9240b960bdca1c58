package main

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// reference is a server that Redoubt is compared with.
type reference struct {
	name  string
	build testenv.RedisBuild
}

var (
	redis8  = reference{"Redis 8.8", testenv.Redis8}
	valkey9 = reference{"Valkey 9.1", testenv.Valkey9}
	// references all run each workload of the throughput tables. Ratios refer to the faster one.
	references = []reference{redis8, valkey9}
)

// setup is how durable a reference server is. It ends the server's name in the report.
type setup string

const (
	inMemoryOnly setup = ""
	withFsync    setup = ", appendfsync always"
	withReplicas setup = ", 2 replicas, WAIT 2"
)

func (r reference) named(s setup) string { return r.name + string(s) }

// setupOf is the inverse of named. It reports false for other names.
func setupOf(server string) (setup, bool) {
	for _, r := range references {
		if rest, ok := strings.CutPrefix(server, r.name); ok {
			return setup(rest), true
		}
	}
	return "", false
}

// durable makes a server sync each write to disk before its answer. The
// rewrite of a grown log is off: it would fall into some rounds and not others.
var durable = []string{"--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0"}

func (r reference) start(tb testenv.TB, s setup, args ...string) *server {
	started := r.build.Start(tb, args...)
	return &server{name: r.named(s), addr: started.Addr, front: started.Process()}
}

// startPlain starts a server without persistence. With files, it serves TLS too.
func (r reference) startPlain(tb testenv.TB, files *testenv.TLS) *server {
	if files == nil {
		return r.start(tb, inMemoryOnly)
	}
	return r.startTLS(tb, files, inMemoryOnly)
}

func (r reference) startTLS(tb testenv.TB, files *testenv.TLS, durability setup, args ...string) *server {
	port := strconv.Itoa(testenv.FreePort(tb))
	s := r.start(tb, durability, append([]string{"--tls-port", port, "--tls-cert-file", files.CertFile, "--tls-key-file", files.KeyFile, "--tls-auth-clients", "no"}, args...)...)
	s.tlsAddr, s.caFile = net.JoinHostPort("127.0.0.1", port), files.CAFile
	return s
}

func (r reference) startAlways(tb testenv.TB) *server { return r.start(tb, withFsync, durable...) }

// startWait starts what promises as much as Redoubt with three etcd members: each write is on three disks before
// its answer.
func (r reference) startWait(tb testenv.TB) *server {
	const replicas = 2
	s := r.start(tb, withReplicas, slices.Concat(durable, []string{"--repl-diskless-sync-delay", "0"})...)
	s.wait = replicas
	host, port, _ := strings.Cut(s.addr, ":")
	for range replicas {
		s.rest = append(s.rest, r.build.Start(tb, slices.Concat(durable, []string{"--replicaof", host, port})...).Process())
	}
	testenv.Eventually(tb, ready, "both replicas acknowledge", func(ctx context.Context) error {
		if err := probeWrite(ctx, s.addr); err != nil {
			return err
		}
		n, err := do(ctx, s.addr, "WAIT", strconv.Itoa(replicas), "1000")
		if err == nil && n.Int() < replicas {
			err = fmt.Errorf("WAIT reached %d", n.Int())
		}
		return err
	})
	return s
}

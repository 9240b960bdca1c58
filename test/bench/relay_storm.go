package main

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	// relayMemory is what the Helm chart sets for a relay with 256 MiB.
	relayMemory = "GOMEMLIMIT=179MiB"
	// busyLoops is how many other processes compete for the core during the crash.
	busyLoops = 2
)

// onFirstCore restricts a command to one processor.
func onFirstCore(tb testenv.TB, c testenv.Command) testenv.Command {
	c.Path, c.Args = testenv.Tool(tb, "taskset"), append([]string{"-c", "0", c.Path}, c.Args...)
	return c
}

// runStorm kills the primary of many clients, with the nodes and the relay on one busy core.
func runStorm(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	etcd, store := stores.StartEtcd(h, 1, stores.EtcdOptions{}), stores.StartVersityGW(h)
	shard := &cluster.Cluster{T: h, Etcd: etcd, S3: store, Target: targetOf(h, c.redoubt, etcd, store)}
	shard.Reconnect()
	for i := range 3 {
		n := shard.NewNode(h, cluster.NodeOptions{ID: fmt.Sprint("node-", i), Flags: c.nodeFlags})
		n.Command = onFirstCore(h, n.Command)
		shard.Nodes = append(shard.Nodes, n.Start())
	}
	shard.AwaitSettled()
	primary, addr := shard.Primary(), testenv.FreeAddr(h)
	relay := startProxy(h, &server{front: primary.Process}, addr, onFirstCore(h, testenv.Command{
		Name: "redoubt-relay", Path: c.redoubt, Forbid: testenv.RedoubtForbid, Env: []string{relayMemory},
		Args: []string{"relay", "--nodes", strings.Join(shard.Addrs(), ","), "--listen", addr, "--metrics-listen", testenv.FreeAddr(h)},
	}))

	var s storm
	defer s.running.Wait()
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	for i := range c.stormClients {
		client, err := dialRepeater(ctx, addr, "INCR", fmt.Sprint("n", i))
		if err != nil {
			return err
		}
		s.connected.Add(1)
		s.finished.Add(1)
		s.running.Go(func() { s.count(ctx, client) })
		if i%100 == 99 {
			s.connected.Wait()
		}
	}
	s.connected.Wait()
	for range busyLoops {
		testenv.Start(h, onFirstCore(h, testenv.Command{Name: "busy", Path: "sh", Args: []string{"-c", "while :; do :; done"}}))
	}
	began := time.Now()
	shard.Crash(primary)
	s.crashed.Store(true)
	s.finished.Wait()
	took := time.Since(began)
	peak, err := peakResidentMiB(relay.front.PID())
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "\n## A crash with many connections\n\nEach client sends one INCR per second. Three nodes, the relay (%s) and %d busy loops share one core.\n\n", relayMemory, busyLoops)
	fmt.Fprintln(out, "| connections | closed | wrong replies | seconds until the last | relay's peak MiB |\n|--:|--:|--:|--:|--:|")
	fmt.Fprintf(out, "| %d | %d | %d | %.1f | %.0f |\n", c.stormClients, s.closed.Load(), s.wrong.Load(), took.Seconds(), peak)
	return ctx.Err()
}

// storm is the clients of runStorm.
type storm struct {
	running   sync.WaitGroup
	connected sync.WaitGroup // until a client's first reply
	finished  sync.WaitGroup // until its first one from the next primary

	crashed       atomic.Bool
	closed, wrong atomic.Int64
}

func (s *storm) count(ctx context.Context, client *repeater) {
	finish := sync.OnceFunc(s.finished.Done)
	defer finish()
	for n := 1; n == 1 || backoff.Sleep(ctx, time.Second) == nil; n++ {
		crashed := s.crashed.Load()
		reply, err := client.ask()
		if n == 1 {
			s.connected.Done()
		}
		if err != nil {
			s.closed.Add(1)
			return
		}
		if reply.String() != strconv.Itoa(n) {
			s.wrong.Add(1)
		}
		if crashed {
			finish()
		}
	}
}

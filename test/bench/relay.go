package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// runRelay measures what clients of one relay cost each other, and a crash with many of them.
func (b *bencher) runRelay(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	if err := b.withServers(h, func() error { return b.runNeighbours(ctx, h, c, out) }); err != nil {
		return err
	}
	return b.withServers(h, func() error { return runStorm(ctx, h, c, out) })
}

func (b *bencher) runNeighbours(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	node := startRedoubtNode(h, c.redoubt, stores.StartEtcd(h, 1, stores.EtcdOptions{}), append([]string{"--lease-ttl", "30s"}, c.nodeFlags...)...)
	relay := startRelay(h, c.redoubt, node)
	if _, err := do(ctx, node.addr, "MSET", "small", "x", "large", strings.Repeat("x", 1<<20)); err != nil {
		return err
	}
	fmt.Fprint(out, "\n## A small GET through a relay\n\n| client | through | p50 ms | p99 ms | large GET/s |\n|---|---|--:|--:|--:|\n")
	length := time.Duration(float64(b.rounds) * b.seconds * float64(time.Second))
	for _, k := range []struct {
		name                  string
		reconnects, neighbour bool
	}{{name: "alone"}, {name: "a new connection each", reconnects: true}, {name: "next to a loop of 1 MiB GETs", neighbour: true}} {
		for _, way := range [][2]string{{viaNothing, node.addr}, {viaResumable, relay.addr}} {
			var small, large histogram
			var largeErr error
			var wg sync.WaitGroup
			if k.neighbour {
				wg.Go(func() { largeErr = getLoop{addr: way[1], key: "large"}.run(ctx, length, &large) })
			}
			err := getLoop{way[1], "small", time.Millisecond, k.reconnects}.run(ctx, length, &small)
			if wg.Wait(); err != nil || largeErr != nil {
				return errors.Join(err, largeErr)
			}
			fmt.Fprintf(out, "| %s | %s | %s | %s | %.0f |\n", k.name, way[0], millis(small.quantile(0.5)), millis(small.quantile(0.99)), float64(large.count())/length.Seconds())
		}
	}
	return nil
}

// getLoop is one client that reads one key.
type getLoop struct {
	addr, key  string
	pause      time.Duration
	reconnects bool
}

func (g getLoop) run(ctx context.Context, length time.Duration, times *histogram) error {
	get := func() (respreply.Reply, error) { return do(ctx, g.addr, "GET", g.key) }
	if !g.reconnects {
		c, err := dialRepeater(ctx, g.addr, "GET", g.key)
		if err != nil {
			return err
		}
		defer c.Close()
		get = c.ask
	}
	for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(g.pause) {
		began := time.Now()
		if _, err := get(); err != nil {
			return err
		}
		times.add(time.Since(began))
	}
	return nil
}

// repeater is a connection for one command.
type repeater struct {
	net.Conn
	request []byte
	replies *respreply.Reader
}

// dialRepeater returns a connection that is closed with ctx at the latest.
func dialRepeater(ctx context.Context, addr, command, key string) (*repeater, error) {
	nc, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { nc.Close() })
	return &repeater{nc, appendCommand(nil, command, []byte(key)), respreply.NewReader(nc)}, nil
}

func (r *repeater) ask() (respreply.Reply, error) {
	if _, err := r.Write(r.request); err != nil {
		return respreply.Reply{}, err
	}
	return readReply(r.replies)
}

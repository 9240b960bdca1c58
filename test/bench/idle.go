package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// idleFor is how long connections are silent before they are weighed.
const idleFor = 5 * time.Second

// runIdle measures what connections take that say nothing, and what they do to the speed of others.
func (b *bencher) runIdle(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	fmt.Fprintf(out, "\n## Idle connections\n\nBytes used by each of %d connections that sent one PING and then stayed idle, excluding the kernel's memory. "+
		"GET from 50 clients without and with them, medians of %d rounds.\n\n", c.idle, b.rounds)
	fmt.Fprintln(out, "| server | used, each | RSS, each | GET/s without | GET/s with | p99 ms without | p99 ms with |")
	fmt.Fprintln(out, "|---|--:|--:|--:|--:|--:|--:|")
	return b.withServers(h, func() error {
		servers := []*server{redis8.startPlain(h, nil)}
		if !c.redisOnly {
			servers = append(servers, startRedoubtDev(h, c.redoubt, false))
		}
		for _, s := range servers {
			b.say("idle connections: %s", s.name)
			row, err := b.idleRow(ctx, s, c.idle)
			if err != nil {
				return fmt.Errorf("idle connections to %s: %w", s.name, err)
			}
			fmt.Fprintf(out, "| %s | %s |\n", s.name, row)
		}
		return nil
	})
}

// idleRow measures one server.
func (b *bencher) idleRow(ctx context.Context, s *server, n int) (string, error) {
	if err := b.fill(ctx, s); err != nil {
		return "", err
	}
	// Redis refuses more than 10,000 by default.
	if _, err := do(ctx, s.addr, "CONFIG", "SET", "maxclients", fmt.Sprint(n+1000)); err != nil {
		return "", fmt.Errorf("CONFIG SET maxclients: %w", err)
	}
	k := benchCase{opGet, 50, 1}
	on := []contestant{b.on(s, k)}
	alone, err := b.measure(ctx, k, on)
	if err != nil {
		return "", err
	}
	before, err := footprint(ctx, s)
	if err != nil {
		return "", err
	}
	leave, err := sitIdle(ctx, s.addr, n)
	defer leave()
	if err != nil {
		return "", err
	}
	select { // both servers take back the buffers of those who are silent for long
	case <-time.After(idleFor):
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
	after, err := footprint(ctx, s)
	if err != nil {
		return "", err
	}
	beside, err := b.measure(ctx, k, on)
	if err != nil {
		return "", err
	}
	took := after.less(before)
	return fmt.Sprintf("%d | %d | %s | %s | %s | %s", took.used/int64(n), took.rss/int64(n),
		thousands(alone[0].Ops), thousands(beside[0].Ops), millis(alone[0].P99), millis(beside[0].P99)), nil
}

// sitIdle opens so many connections, each of which was answered once. leave closes them.
func sitIdle(ctx context.Context, addr string, n int) (leave func(), err error) {
	var conns []net.Conn
	leave = func() {
		for _, nc := range conns {
			nc.Close()
		}
	}
	r := respreply.NewReader(nil)
	ping := appendCommand(nil, "PING")
	for range n {
		nc, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", addr)
		if err != nil {
			return leave, err
		}
		conns = append(conns, nc)
		if _, err := nc.Write(ping); err != nil {
			return leave, err
		}
		r.Reset(nc)
		if _, err := readReply(r); err != nil {
			return leave, fmt.Errorf("PING on connection %d: %w", len(conns), err)
		}
	}
	return leave, nil
}

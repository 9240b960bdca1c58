package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// readsRow is the name by which -collections selects runCollectionReads.
const readsRow = "reads"

// runCollectionReads measures the latency of GET while sorted sets change, and counts what may have delayed it.
func (b *bencher) runCollectionReads(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	k := manySortedSets.scaled(c.scale)
	fmt.Fprintf(out, "\nGET of another key for %g s, right after %d sorted sets of %d members were written, while their scores change.\n\n", b.seconds, k.keys, k.elements)
	fmt.Fprint(out, "| server | ZADD/s | GET p50 ms | p99 ms | garbage collections | snapshots so far |\n|---|--:|--:|--:|--:|--:|\n")
	servers := []*server{redis8.startPlain(h, nil)}
	if !c.redisOnly {
		node := startRedoubtNode(h, c.redoubt, stores.StartEtcd(h, 1, stores.EtcdOptions{}), c.nodeFlags...)
		node.name, servers = redoubtOne, append(servers, node)
	}
	for _, s := range servers {
		err := errors.Join(probeWrite(ctx, s.addr), k.fill(ctx, s))
		for round := 0; round < b.rounds && err == nil; round++ {
			err = k.measureReads(ctx, s, time.Duration(b.seconds*float64(time.Second)), out)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return nil
}

func (k collectionKind) measureReads(ctx context.Context, s *server, length time.Duration, out io.Writer) error {
	const writers, pipeline = 4, 50
	ctx, hangUp := context.WithCancel(ctx)
	defer hangUp()
	reads := paced{interval: time.Millisecond, length: length}
	reads.clients = append(reads.clients, pipelinedClient(ctx, s.addr, 1, func() []byte { return []byte("GET ready") }))
	writes := k.steadyWrites(ctx, s, writers, pipeline, length)
	before, err := gcStats(ctx, s)
	if err != nil {
		return err
	}
	var writing sync.WaitGroup
	var written sample
	writing.Go(func() { written, err = writes.run(ctx) })
	read, readErr := reads.run(ctx)
	writing.Wait()
	after, statsErr := gcStats(ctx, s)
	info, infoErr := infoOf(ctx, s.addr)
	if err := errors.Join(err, readErr, statsErr, infoErr); err != nil {
		return err
	}
	fmt.Fprintf(out, "| %s | %s | %s | %s | %.0f | %s |\n", s.name, thousands(written.Ops*pipeline), millis(read.P50), millis(read.P99), after.runs-before.runs, info["rdb_saves"])
	return nil
}

// pipelinedClient returns a client of paced that sends n commands at a time. Its connection ends with ctx.
func pipelinedClient(ctx context.Context, addr string, n int, command func() []byte) func(context.Context) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return func(context.Context) error { return err }
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	replies := respreply.NewReader(conn)
	return func(context.Context) error {
		var request []byte
		for range n {
			name, args := splitCommand(command())
			request = appendCommand(request, name, args...)
		}
		_, err := conn.Write(request)
		for i := 0; i < n && err == nil; i++ {
			_, err = readReply(replies)
		}
		return err
	}
}

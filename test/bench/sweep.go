package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// runSweep measures the CPU time of the commands of every family, on a node and on the reference servers.
func (b *bencher) runSweep(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	cases := slices.DeleteFunc(sweepCases(), func(s sweepCase) bool { return !c.sweep.MatchString(s.family + " " + s.commands) })
	if len(cases) == 0 {
		return fmt.Errorf("-sweep: no family or command matches %q", c.sweep)
	}
	fmt.Fprintf(out, "\n## Commands\n\nCPU time of the server process for the commands of a row, sent in pipelines by one client. "+
		"The reference servers have no persistence. A key's name ends with its size, in elements or bytes, and `$100` stands for 100 bytes. "+
		"Medians of %d rounds; the ratio is Redoubt's time divided by that of the faster reference.\n\n", b.rounds)
	fmt.Fprintf(out, "| family | commands | pipeline | %s, µs | %s, µs | Redoubt, µs | ratio |\n", redis8.name, valkey9.name)
	fmt.Fprintln(out, "|---|---|--:|--:|--:|--:|--:|")
	return b.withServers(h, func() error {
		servers := []timedServer{{server: redis8.startPlain(h, nil)}, {server: valkey9.startPlain(h, nil)}}
		if !c.redisOnly { // with etcd in a process of its own, whose CPU time is not counted
			node := startRedoubtNode(h, c.redoubt, stores.StartEtcd(h, 1, stores.EtcdOptions{}))
			node.name = redoubtOne
			servers = append(servers, timedServer{server: node})
		}
		for _, s := range servers {
			if err := withPipe(ctx, s.addr, func(p pipe) error { return p.send(encodeBatch(sweepData()), nil) }); err != nil {
				return fmt.Errorf("loading %s: %w", s.name, err)
			}
		}
		var ratios []float64
		for _, s := range cases {
			b.say("sweep: %s", s.commands)
			times, err := b.alternate(ctx, b.sweepWorkload(s), servers)
			if err != nil {
				return err
			}
			redis, valkey, ours := median(times[0]), median(times[1]), "- | -"
			if !c.redisOnly {
				ratio := float64(median(times[2])) / float64(max(1, min(redis, valkey)))
				ratios, ours = append(ratios, ratio), fmt.Sprintf("%s | %.2f", micros(median(times[2])), ratio)
			}
			fmt.Fprintf(out, "| %s | `%s` | %d | %s | %s | %s |\n", s.family, s.commands, s.pipeline, micros(redis), micros(valkey), ours)
		}
		if len(ratios) > 0 {
			fmt.Fprintf(out, "\nThe geometric mean of %d ratios is %.2f, and the highest is %.2f.\n", len(ratios), geometricMean(ratios), slices.Max(ratios))
		}
		return nil
	})
}

func geometricMean(values []float64) float64 {
	sum := 0.0
	for _, v := range values {
		sum += math.Log(v)
	}
	return math.Exp(sum / float64(len(values)))
}

// sweepWorkload measures a case. Its result is a digest of the replies, in which their order does not count.
func (b *bencher) sweepWorkload(c sweepCase) timedWorkload {
	once, depth := encodeBatch(strings.Split(c.commands, "; ")), c.pipeline
	if b.requests > 0 {
		depth = min(depth, b.requests)
	}
	pipeline := encodedBatch{bytes.Repeat(once.requests, depth), once.count * depth}
	return timedWorkload{c.commands, func(ctx context.Context, s timedServer) (measured sample, result string, err error) {
		var values []string
		err = withPipe(ctx, s.addr, func(p pipe) error {
			if err := p.send(once, nil); err != nil { // creates what the commands overwrite
				return err
			}
			before, err := p.serverCPU()
			if err != nil {
				return err
			}
			for began := time.Now(); measured.Requests == 0 || !b.enough(measured.Requests, time.Since(began)); measured.Requests += depth {
				if err := p.send(pipeline, nil); err != nil {
					return err
				}
			}
			after, err := p.serverCPU()
			if err != nil {
				return err
			}
			measured.ServerCPU = (after - before) / time.Duration(measured.Requests)
			return p.send(once, func(r respreply.Reply) { values = appendValues(values, r) })
		})
		if c.varies {
			return measured, "", err
		}
		slices.Sort(values)
		return measured, fmt.Sprintf("%d values with the digest %.8x", len(values), sha256.Sum256([]byte(strings.Join(values, "\x00")))), err
	}}
}

func appendValues(values []string, r respreply.Reply) []string {
	for _, element := range r.List {
		values = appendValues(values, element)
	}
	return append(values, r.String())
}

// An encodedBatch is a number of requests in the protocol's encoding.
type encodedBatch struct {
	requests []byte
	count    int
}

func encodeBatch(commands []string) encodedBatch {
	b := encodedBatch{count: len(commands)}
	for _, command := range commands {
		words := strings.Split(command, " ")
		var args [][]byte
		for _, word := range words[1:] {
			args = append(args, sweepArgument(word))
		}
		b.requests = appendCommand(b.requests, words[0], args...)
	}
	return b
}

// A pipe is a connection that sends whole batches.
type pipe struct {
	conn    net.Conn
	replies *respreply.Reader
}

func withPipe(ctx context.Context, addr string, use func(pipe) error) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	return use(pipe{conn, respreply.NewReader(conn)})
}

// send passes each reply to visit, unless that is nil. An error reply is an error.
func (p pipe) send(b encodedBatch, visit func(respreply.Reply)) error {
	if err := p.conn.SetDeadline(time.Now().Add(ready)); err != nil {
		return err
	}
	if _, err := p.conn.Write(b.requests); err != nil {
		return err
	}
	if p.replies.MaxString = 0; visit == nil {
		p.replies.MaxString = 1 // spares the client the copy
	}
	for range b.count {
		r, err := readReply(p.replies)
		if err != nil {
			return err
		}
		if visit != nil {
			visit(r)
		}
	}
	return nil
}

// serverCPU asks the server for its CPU time, which /proc has only in steps of 10 ms.
func (p pipe) serverCPU() (time.Duration, error) {
	var info string
	if err := p.send(encodeBatch([]string{"INFO cpu"}), func(r respreply.Reply) { info = r.String() }); err != nil {
		return 0, err
	}
	var used time.Duration
	for _, field := range []string{"used_cpu_sys:", "used_cpu_user:"} {
		_, rest, _ := strings.Cut(info, field)
		value, _, _ := strings.Cut(rest, "\r")
		seconds, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return 0, fmt.Errorf("INFO cpu: %s %w", field, err)
		}
		used += time.Duration(seconds * float64(time.Second))
	}
	return used, nil
}

package main

import (
	"bytes"
	"context"
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
)

// load is a closed-loop load of GET and SET: each client sends a batch of
// pipelined requests, waits for all answers, and sends the next. It does what
// redis-benchmark cannot: a mix of commands, and WAIT behind writes.
type load struct {
	addr     string
	login    login
	clients  int
	pipeline int  // requests in a batch
	requests int  // in total, rounded up to whole batches
	writes   int  // of every 5 requests, how many are SET
	keys     int  // key:%012d below this, as redis-benchmark -r names them
	size     int  // of a value, in bytes
	wait     int  // > 0: one WAIT for so many replicas ends each batch that writes
	fill     bool // take the keys one after the other, not at random
	random   bool // values do not compress

	metered  *server  // its CPU time is measured once all clients have logged in; nil: none
	others   []string // further servers; each has the same share of clients and of requests
	prefixes []string // of the keys at addr and at each of others; nil: none
	first    []string // a command that each client begins with
	last     []string // inline commands that end each batch, and may have any reply but an error
}

const (
	mixParts    = 5 // a mix is counted in fifths
	allWrites   = mixParts
	dialTimeout = 5 * time.Second
)

// run puts the load on its server. Latency is that of a batch.
func (l load) run(ctx context.Context) (sample, error) {
	s, _, err := l.measure(ctx)
	return s, err
}

// measure is run that also returns the times of all batches.
func (l load) measure(ctx context.Context) (sample, *histogram, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	addrs := append([]string{l.addr}, l.others...)
	conns := make([]net.Conn, l.clients)
	for i := range conns {
		conn, err := l.login.dial(ctx, addrs[i%len(addrs)])
		if err != nil {
			return sample{}, nil, fmt.Errorf("load on %s: %w", l.addr, err)
		}
		defer conn.Close()
		conns[i] = conn
	}
	// A cancelled run must not wait for a server that does not answer.
	defer context.AfterFunc(ctx, func() {
		for _, conn := range conns {
			conn.Close()
		}
	})()

	for _, conn := range conns {
		if err := l.begin(conn); err != nil {
			return sample{}, nil, fmt.Errorf("load on %s: %w", conn.RemoteAddr(), err)
		}
	}
	clients := make([]*loadClient, l.clients)
	for i, conn := range conns {
		clients[i] = l.newClient(conn, i)
	}
	times := make([]histogram, l.clients)
	var all histogram
	send := func() (sample, error) {
		taken := make([]atomic.Int64, len(addrs)) // requests handed to each server's clients
		var wg sync.WaitGroup
		start := time.Now()
		for i, c := range clients {
			wg.Go(func() {
				if err := c.work(ctx, &taken[i%len(addrs)], &times[i]); err != nil {
					cancel(err)
				}
			})
		}
		wg.Wait()
		took := time.Since(start)
		if err := context.Cause(ctx); err != nil {
			return sample{}, fmt.Errorf("load on %s: %w", l.addr, err)
		}
		for i := range times {
			all.merge(&times[i])
		}
		requests := all.count() * l.pipeline
		return sample{Requests: requests, Ops: float64(requests) / took.Seconds(), P50: all.quantile(0.50), P99: all.quantile(0.99)}, nil
	}
	if l.metered != nil {
		s, err := l.metered.timed(send)
		return s, &all, err
	}
	s, err := send()
	return s, &all, err
}

// work sends batches until the clients of its server have taken their share of the requests.
func (c *loadClient) work(ctx context.Context, taken *atomic.Int64, times *histogram) error {
	for ctx.Err() == nil {
		first := int(taken.Add(int64(c.pipeline))) - c.pipeline
		if first*(1+len(c.others)) >= c.requests {
			break
		}
		sent := time.Now()
		if err := c.batch(first); err != nil {
			return err
		}
		times.add(time.Since(sent))
	}
	return nil
}

// begin sends a client's first command, if there is one.
func (l load) begin(conn net.Conn) error {
	if l.first == nil {
		return nil
	}
	if _, err := io.WriteString(conn, strings.Join(l.first, " ")+"\r\n"); err != nil {
		return err
	}
	return (&loadClient{r: respreply.NewReader(conn)}).expect('+')
}

type loadClient struct {
	load
	conn   net.Conn
	r      *respreply.Reader
	rng    *rand.Rand
	prefix string
	out    []byte
	value  []byte
	noise  *rand.ChaCha8 // generates each random value, because slices of one buffer would compress together
	kinds  []byte        // what each answer of a batch must be: see expect
}

// newClient returns the load's nth client.
func (l load) newClient(conn net.Conn, n int) *loadClient {
	c := &loadClient{load: l, conn: conn, r: respreply.NewReader(conn), rng: rand.New(rand.NewPCG(1, uint64(n))), value: bytes.Repeat([]byte("x"), l.size)}
	if l.prefixes != nil {
		c.prefix = l.prefixes[n%len(l.prefixes)]
	}
	if l.random {
		var seed [32]byte
		cryptorand.Read(seed[:])
		c.noise = rand.NewChaCha8(seed)
	}
	return c
}

// batch sends the requests from number first on and reads their answers.
func (c *loadClient) batch(first int) error {
	c.out, c.kinds = c.out[:0], c.kinds[:0]
	wrote := false
	for n := first; n < first+c.pipeline; n++ {
		key := n % c.keys
		if !c.fill {
			key = c.rng.IntN(c.keys)
		}
		name := keyName(key)
		if c.prefix != "" {
			name = append([]byte(c.prefix), name...)
		}
		if n%mixParts < c.writes {
			if c.random {
				_, _ = c.noise.Read(c.value)
			}
			c.out = appendCommand(c.out, "SET", name, c.value)
			c.kinds = append(c.kinds, '+')
			wrote = true
		} else {
			c.out = appendCommand(c.out, "GET", name)
			c.kinds = append(c.kinds, '$')
		}
	}
	if wrote && c.wait > 0 {
		c.out = appendCommand(c.out, "WAIT", []byte(strconv.Itoa(c.wait)), []byte("0"))
		c.kinds = append(c.kinds, ':')
	}
	for _, command := range c.last {
		c.out = append(append(c.out, command...), "\r\n"...)
	}
	if _, err := c.conn.Write(c.out); err != nil {
		return err
	}
	for _, kind := range c.kinds {
		if err := c.expect(kind); err != nil {
			return err
		}
	}
	for range c.last {
		if _, err := readReply(c.r); err != nil {
			return err
		}
	}
	return nil
}

// expect reads one answer: '+' OK, '$' a value that is there, ':' the replicas
// that a WAIT reached. Unlike readReply it allocates nothing, since it shares the CPUs with the servers.
func (c *loadClient) expect(kind byte) error {
	line, err := c.r.Line()
	switch {
	case err != nil:
		return fmt.Errorf("read an answer: %w", err)
	case line[0] == '-':
		return fmt.Errorf("the server answered %s", line[1:])
	case line[0] != kind:
		return fmt.Errorf("an answer of kind %q, want %q", line[0], kind)
	case kind == '+':
		return nil
	}
	n, err := strconv.Atoi(string(line[1:]))
	switch {
	case err != nil:
		return fmt.Errorf("read an answer: %w", err)
	case kind == ':' && n < c.wait:
		return fmt.Errorf("WAIT reached %d replicas, want %d", n, c.wait)
	case kind == '$' && n < 0:
		return errors.New("a key of the load is not there")
	case kind == '$':
		_, err = c.r.Discard(n + len("\r\n"))
	}
	return err
}

func keyName(n int) []byte { return fmt.Appendf(nil, "key:%012d", n) }

// appendCommand encodes a command as a RESP array of bulk strings.
func appendCommand(b []byte, name string, args ...[]byte) []byte {
	b = append(b, '*')
	b = strconv.AppendInt(b, int64(1+len(args)), 10)
	b = append(b, "\r\n"...)
	b = appendBulk(b, []byte(name))
	for _, arg := range args {
		b = appendBulk(b, arg)
	}
	return b
}

func appendBulk(b, s []byte) []byte {
	b = append(b, '$')
	b = strconv.AppendInt(b, int64(len(s)), 10)
	b = append(b, "\r\n"...)
	b = append(b, s...)
	return append(b, "\r\n"...)
}

// readReply reads one reply. An error reply is an error.
func readReply(r *respreply.Reader) (respreply.Reply, error) {
	reply, err := r.Next()
	if err == nil && reply.Err != nil {
		err = fmt.Errorf("the server answered %w", reply.Err)
	}
	return reply, err
}

package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A workload is a row of the table of -ops installed.
type workload struct {
	name string
	load
	sidecar    bool
	reconnects bool
	leastEach  int // requests of each client, so that the handshakes of many clients do not dominate
}

// test is what redis-benchmark runs. Its own tests name no prefix, so larger values are read by a command.
// Its SET overwrites small values with large ones, so those rows come last.
func (w workload) test() test {
	t := tests["get"]
	if w.writes > 0 {
		t = tests["set"]
	} else if w.prefixes != nil {
		command := []string{opGet, w.prefixes[0] + "key:__rand_int__"}
		t = test{op: strings.Join(command, " "), command: command}
	}
	t.reconnects = w.reconnects
	return t
}

// largeReads is also what a small request is measured next to.
var largeReads = load{clients: 2, pipeline: 1, keys: 4, size: 1_000_000, prefixes: []string{"1MB:"}}

func (o options) workloads() []workload {
	get := func(clients, pipeline int) load {
		return load{clients: clients, pipeline: pipeline, keys: o.keys, size: o.size}
	}
	set := func(l load) load {
		l.writes = allWrites
		return l
	}
	sessions := load{clients: 50, pipeline: 1, keys: 1000, size: 4096, prefixes: []string{"4kB:"}}
	pages := load{clients: 8, pipeline: 1, keys: 20, size: 100_000, prefixes: []string{"100kB:"}}
	return []workload{
		{name: "`GET`", load: get(50, 1)},
		{name: "`GET`, pipelines of 16", load: get(50, 16)},
		{name: "`GET`, one client", load: get(1, 1)},
		{name: "`GET`, many clients", load: get(500, 1), leastEach: 100},
		{name: "`GET` on a new connection", load: get(8, 1), reconnects: true},
		{name: "`GET` of 4 kB", load: sessions},
		{name: "`GET` of 100 kB", load: pages},
		{name: "`GET` of 1 MB", load: largeReads},
		{name: "`GET`, sidecar", load: get(50, 1), sidecar: true},
		{name: "`GET` of 100 kB, sidecar", load: pages, sidecar: true},
		{name: "`GET` of 1 MB, sidecar", load: largeReads, sidecar: true},
		{name: "`SET`", load: set(get(50, 1))},
		{name: "`SET`, pipelines of 16", load: set(get(50, 16))},
		{name: "`SET`, one client", load: set(get(1, 1))},
		{name: "`SET`, many clients", load: set(get(500, 1)), leastEach: 100},
		{name: "`SET` of 100 kB", load: set(pages)},
		{name: "`SET` of 100 kB, sidecar", load: set(pages), sidecar: true},
	}
}

// startSecureValkey starts a durable server whose clients use TLS and a password.
func startSecureValkey(tb testenv.TB) *server {
	files, password := testenv.NewTLS(tb), rand.Text()
	s := valkey9.startTLS(tb, files, withFsync, append([]string{"--requirepass", password}, durable...)...)
	s.name, s.addr, s.login = valkey9.name, s.tlsAddr, login{tls: clientTLS(files.Client().RootCAs, ""), caFile: files.CAFile, password: password}
	return s
}

// runInstalled compares one `redoubt server` with Valkey under redis-benchmark, which is what a user would run.
func (b *bencher) runInstalled(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	b.say("installing a server")
	valkey := startSecureValkey(h)
	direct, sidecars := []*server{valkey}, []*server{valkey}
	for _, build := range c.builds() {
		in := build.install(h, startStore(h), []*cluster.Machine{cluster.NewMachine(h, "bench", build.program)})
		direct, sidecars = append(direct, &in.server), append(sidecars, in.startSidecar())
	}
	for _, s := range direct {
		if err := b.storeValues(ctx, s); err != nil {
			return fmt.Errorf("fill %s: %w", s.name, err)
		}
	}
	if c.rows.MatchString(neighborsTitle) { // before the writes, which make a snapshot due
		if err := b.compareNeighbors(ctx, append(direct, sidecars[1:]...), out); err != nil {
			return err
		}
	}
	fmt.Fprintf(out, "\n## As installed\n\nThe load comes from %s. Values have %d bytes unless noted. Medians of %d alternating rounds of %s. "+
		"CPU time is per request, for all of a server's processes.\n\n", benchmarkVersion(ctx, b.benchmark), b.size, b.rounds, b.length())
	header := "| Workload | Clients | Redoubt, requests/s | Valkey, requests/s | Ratio | Redoubt's range | p99, ms (Valkey) | CPU, µs (Valkey) |"
	if c.baseline != "" {
		header += " Baseline's ratio | Its p99, ms | Its CPU, µs |"
	}
	writeTableHead(out, header, 1)
	for _, w := range b.workloads() {
		servers := direct
		if w.sidecar {
			servers = sidecars
		}
		if c.rows.MatchString(w.name) {
			if err := b.compareWorkload(ctx, w, servers, out); err != nil {
				return err
			}
		}
	}
	return nil
}

// storeValues writes every key that a workload reads.
func (b *bencher) storeValues(ctx context.Context, s *server) error {
	for _, w := range b.workloads() {
		if l := w.load; l.prefixes != nil && l.writes == 0 && !w.sidecar {
			l.writes, l.fill = allWrites, true
			if _, err := s.under(l).run(ctx, l.keys); err != nil {
				return err
			}
		}
	}
	return b.fill(ctx, s)
}

// compareWorkload prints a row. The servers are Valkey, Redoubt and any baseline.
func (b *bencher) compareWorkload(ctx context.Context, w workload, servers []*server, out io.Writer) error {
	var all []contestant
	var requests []int
	for _, s := range servers {
		t := contestant{s.name, func(ctx context.Context, requests int) (sample, error) {
			b.settle(ctx)
			return b.runWorkload(ctx, w, s, requests)
		}}
		n, err := b.calibrateWorkload(ctx, w, t)
		if err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
		all, requests = append(all, t), append(requests, n)
	}

	got, err := b.runRounds(ctx, benchCase{w.name, w.clients, w.pipeline}, all, requests)
	if err != nil {
		return err
	}
	valkey, ours := got[0], got[1]
	fmt.Fprintf(out, "| %s | %s | %s | %s | **%s** | %s to %s | %s (%s) | %s (%s) |", w.name, thousands(float64(w.clients)),
		rounded(ours.Ops), rounded(valkey.Ops), times(ours.Ops/valkey.Ops), rounded(ours.minOps), rounded(ours.maxOps),
		inUnits(ours.P99, time.Millisecond), inUnits(valkey.P99, time.Millisecond), inUnits(ours.AllCPU, time.Microsecond), inUnits(valkey.AllCPU, time.Microsecond))
	for _, r := range got[2:] {
		fmt.Fprintf(out, " %s | %s | %s |", times(r.Ops/valkey.Ops), inUnits(r.P99, time.Millisecond), inUnits(r.AllCPU, time.Microsecond))
	}
	_, err = fmt.Fprintln(out)
	return err
}

// calibrateWorkload finds how many requests take about the time of a measurement. redis-benchmark's time includes
// the TLS handshakes, so the short runs of calibrate would underestimate the rate severalfold.
func (b *bencher) calibrateWorkload(ctx context.Context, w workload, t contestant) (int, error) {
	if b.requests > 0 {
		return b.requests, nil
	}

	const firstBatches = 20
	least := w.clients * w.pipeline * max(firstBatches, w.leastEach)
	n := least
	for range calibrationRuns {
		got, err := t.run(ctx, n)
		if err != nil {
			return 0, err
		}
		took := float64(n) / got.Ops
		n = max(least, int(min(got.Ops*b.seconds, maxRequests)))
		if took >= b.seconds/2 {
			break
		}
	}
	return n, nil
}

// runWorkload is one run of redis-benchmark.
func (b *bencher) runWorkload(ctx context.Context, w workload, s *server, requests int) (sample, error) {
	l := w.load
	l.login, l.requests = s.login, requests

	before, err := s.keyspaceMisses(ctx)
	if err != nil {
		return sample{}, err
	}
	got, err := s.timed(func() (sample, error) { return redisBenchmark(ctx, b.benchmark, w.test(), s.addr, l) })
	if err != nil {
		return sample{}, err
	}
	after, err := s.keyspaceMisses(ctx)
	if err != nil {
		return sample{}, err
	}

	// redis-benchmark accepts a null reply, which is much cheaper than a value.
	if after != before {
		return sample{}, fmt.Errorf("%s: %w: %d", s.name, errMissingKeys, after-before)
	}
	return got, nil
}

var errMissingKeys = errors.New("reads found no key")

func (s *server) keyspaceMisses(ctx context.Context) (int, error) {
	info, err := s.login.info(ctx, s.addr)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(info["keyspace_misses"])
}

// settle waits briefly until the machine is mostly idle, so that one server's uploads do not slow down the next.
func (b *bencher) settle(ctx context.Context) {
	const attempts, mostlyIdle = 20, 0.35
	for range attempts {
		before := readTicks()
		if backoff.Sleep(ctx, b.periods(0.1)) != nil || readTicks().busySince(before) < mostlyIdle {
			return
		}
	}
}

const neighborsTitle = "A small request next to large ones"

func (b *bencher) compareNeighbors(ctx context.Context, servers []*server, out io.Writer) error {
	samples := make([][]sample, len(servers))
	for turn := range b.rounds * len(servers) {
		i := turn % len(servers)
		b.settle(ctx)
		s, err := b.referee.take(readTicks, func() (sample, error) { return b.readNextToLarge(ctx, servers[i]) })
		if err != nil {
			return fmt.Errorf("%s: %w", servers[i].name, err)
		}
		samples[i] = append(samples[i], s)
	}
	fmt.Fprintf(out, "\n## %s\n\nOne client reads %d bytes about every millisecond, while %d others read 1 MB values without a pause.\n\n", neighborsTitle, b.size, largeReads.clients)
	writeTableHead(out, "| Server | Small `GET`, median ms | p99, ms | Large `GET`s a second |", 1)
	for i, s := range servers {
		r := summarize(samples[i])
		fmt.Fprintf(out, "| %s | %s | %s | %s |\n", s.name, inUnits(r.P50, time.Millisecond), inUnits(r.P99, time.Millisecond), rounded(r.Ops))
	}
	return nil
}

// readNextToLarge returns the latency of the small requests, and the throughput of the large ones.
func (b *bencher) readNextToLarge(ctx context.Context, s *server) (sample, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	small, err := s.callers(ctx, load{clients: 1, pipeline: 1, keys: b.keys})
	if err != nil {
		return sample{}, err
	}
	large, err := s.callers(ctx, largeReads)
	if err != nil {
		return sample{}, err
	}
	var readers errgroup.Group
	var reads atomic.Int64
	began := time.Now()
	for _, read := range large {
		readers.Go(func() (err error) {
			for ; err == nil && time.Since(began) < b.periods(1); reads.Add(1) {
				err = read(ctx)
			}
			return err
		})
	}
	got, err := paced{clients: small, length: b.periods(1)}.run(ctx)
	err = errors.Join(err, readers.Wait())
	got.Ops = float64(reads.Load()) / time.Since(began).Seconds()
	return got, err
}

package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"
)

// Operations of a case.
const (
	opGet  = "GET"
	opSet  = "SET"
	opMix  = "80% GET, 20% SET"
	opTrio = "SET on three disks"

	opGetTLS       = "GET over TLS"
	opGetForwarded = "GET, forwarded"
	opSetForwarded = "SET, forwarded"
	opBullMQ       = "BullMQ jobs, added and processed"
	opZones        = "zones" // this and the following have tables of their own
	opCluster      = "cluster"
	opProxy        = "proxy"
	opRelay        = "relay"
	opMigration    = "migration"
	opEtcds        = "etcds"
	opRegions      = "regions"

	opInstalled         = "installed"
	opInstalledZones    = "installed-zones"
	opInstalledIdle     = "installed-idle"
	opInstalledFailover = "installed-failover"
	opInstalledSustain  = "installed-sustain"
	opLayers            = "layers"
)

var (
	// networkOps run servers on hosts of their own, in network namespaces.
	networkOps = []string{opInstalledZones, opInstalledIdle, opInstalledFailover, opInstalledSustain}
	ownTables  = append([]string{opZones, opCluster, opProxy, opRelay, opMigration, opEtcds, opRegions, opInstalled, opLayers}, networkOps...)
)

// benchCase is one load, put on several servers in turn.
type benchCase struct {
	Op       string
	Clients  int
	Pipeline int
}

func (c benchCase) String() string {
	return fmt.Sprintf("%s -c %d -P %d", c.Op, c.Clients, c.Pipeline)
}

// contestant is a server or a probe in a case: run does about so many requests.
type contestant struct {
	name string
	run  func(ctx context.Context, requests int) (sample, error)
}

// options are what the command line sets.
type options struct {
	rounds    int
	seconds   float64 // of one measurement, about
	requests  int     // of one measurement, instead of seconds
	keys      int
	size      int
	ops       []string
	clients   []int
	pipelines []int
}

// periods is n times the length of a measurement.
func (o options) periods(n float64) time.Duration {
	return time.Duration(n * o.seconds * float64(time.Second))
}

// cases lists a set's cases: every operation with every number of clients and
// depth of pipeline.
func (o options) cases(extra ...string) []benchCase {
	var cases []benchCase
	for _, op := range append(append([]string(nil), o.ops...), extra...) {
		if slices.Contains(ownTables, op) || op == opBullMQ {
			continue
		}
		for _, p := range o.pipelines {
			for _, c := range o.clients {
				cases = append(cases, benchCase{op, c, p})
			}
		}
	}
	if slices.Contains(o.ops, opBullMQ) { // last, because it deletes the keys of the others
		cases = append(cases, benchCase{opBullMQ, bullMQConcurrency, 1})
	}
	return cases
}

// bencher runs cases and reports progress.
type bencher struct {
	options
	benchmark string // path of redis-benchmark
	progress  io.Writer
	started   time.Time
	referee   referee
	bullMQ    bullMQ
}

func (b *bencher) say(format string, args ...any) {
	fmt.Fprintf(b.progress, "[%4.0fs] %s\n", time.Since(b.started).Seconds(), fmt.Sprintf(format, args...))
}

// fill gives a server all keys of the load, so that every GET finds one.
func (b *bencher) fill(ctx context.Context, s *server) error {
	_, err := load{
		addr: s.addr, login: s.login, clients: 8, pipeline: 64, requests: b.keys, writes: allWrites,
		keys: b.keys, size: b.size, fill: true,
	}.run(ctx)
	if err != nil {
		return fmt.Errorf("fill %s: %w", s.name, err)
	}
	return nil
}

// on makes a contestant of a server. Single commands come from redis-benchmark; what
// it cannot do, and what is compared with that, from our own load.
func (b *bencher) on(s *server, c benchCase) contestant {
	l := load{
		addr: s.addr, clients: c.Clients, pipeline: c.Pipeline,
		keys: b.keys, size: b.size, wait: s.wait,
	}
	own, isTest := testOf(c.Op)
	switch c.Op {
	case opBullMQ:
		return b.bullMQ.on(s)
	case opGetTLS:
		own, isTest, l.addr = tests["get"], true, s.tlsAddr
		l.login.caFile = s.caFile
	case opGetForwarded:
		own, isTest = tests["get"], true
	case opSetForwarded:
		own, isTest = tests["set"], true
	case opMix:
		l.writes = 1
	case opTrio:
		l.writes = allWrites
	}
	return contestant{s.name, func(ctx context.Context, requests int) (sample, error) {
		l.requests = requests
		if own.hears != "" {
			leave, err := listeners(ctx, s.addr, own.hears, listenersOf)
			defer leave()
			if err != nil {
				return sample{}, fmt.Errorf("%s: %w", s.name, err)
			}
		}
		return s.timed(func() (sample, error) {
			if isTest {
				return redisBenchmark(ctx, b.benchmark, own, l.addr, l)
			}
			return l.run(ctx)
		})
	}}
}

// under makes a contestant of a server under our own load.
func (s *server) under(l load) contestant {
	l.addr, l.login, l.metered = s.addr, s.login, s
	return contestant{s.name, func(ctx context.Context, requests int) (sample, error) {
		l.requests = requests
		return l.run(ctx)
	}}
}

// timed adds the server's processor time to what run measures.
func (s *server) timed(run func() (sample, error)) (sample, error) {
	front, all, cpuErr := s.cpu()
	got, err := run()
	if err != nil {
		return sample{}, fmt.Errorf("%s: %w", s.name, err)
	}
	got.ServerCPU, got.AllCPU = unknown, unknown
	if frontAfter, allAfter, err := s.cpu(); err == nil && cpuErr == nil {
		got.ServerCPU = (frontAfter - front) / time.Duration(got.Requests)
		got.AllCPU = (allAfter - all) / time.Duration(got.Requests)
	}
	return got, nil
}

// measure calibrates one case for each of its contestants, and puts it on them.
func (b *bencher) measure(ctx context.Context, c benchCase, contestants []contestant) ([]result, error) {
	requests := make([]int, len(contestants))
	for i, t := range contestants {
		n, err := b.calibrate(ctx, c, t)
		if err != nil {
			return nil, fmt.Errorf("%v: %w", c, err)
		}
		requests[i] = n
	}
	return b.runRounds(ctx, c, contestants, requests)
}

// runRounds runs each contestant with its number of requests, round by round, each round beginning with another one.
func (b *bencher) runRounds(ctx context.Context, c benchCase, contestants []contestant, requests []int) ([]result, error) {
	samples := make([][]sample, len(contestants))
	for round := range b.rounds {
		for k := range contestants {
			i := (round + k) % len(contestants)
			s, err := b.referee.take(readTicks, func() (sample, error) { return contestants[i].run(ctx, requests[i]) })
			if err != nil {
				return nil, fmt.Errorf("%v: %w", c, err)
			}
			samples[i] = append(samples[i], s)
			b.say("%v, round %d of %d: %s, %s/s", c, round+1, b.rounds, contestants[i].name, thousands(s.Ops))
		}
	}
	results := make([]result, len(contestants))
	for i := range contestants {
		results[i] = summarize(samples[i])
	}
	return results, nil
}

const (
	maxRequests     = 5_000_000
	calibrationRuns = 4
	calibrationTime = 100 * time.Millisecond // long enough to tell a rate
)

// calibrate finds how many requests take about the time of a measurement, by
// short runs that grow, which also warm the server up.
func (b *bencher) calibrate(ctx context.Context, c benchCase, t contestant) (int, error) {
	if b.requests > 0 {
		return b.requests, nil
	}
	if c.Op == opBullMQ {
		return bullMQJobs, nil
	}
	n := 2 * c.Clients * c.Pipeline
	n = max(n, 100)
	seconds, enough := b.seconds, calibrationTime
	if c.Op == opGetTLS { // redis-benchmark's time includes the handshakes, which alone can take calibrationTime
		seconds, enough = 3*seconds, 10*enough
	}
	var s sample
	for range calibrationRuns {
		var err error
		if s, err = t.run(ctx, n); err != nil {
			return 0, err
		}
		if float64(max(n, s.Requests))/s.Ops >= enough.Seconds() {
			break
		}
		n = n * 8
	}
	return max(min(int(s.Ops*seconds), maxRequests), c.Clients*c.Pipeline), nil
}

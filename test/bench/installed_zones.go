package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// distantZones is a one-way latency next to which CPU time hardly counts, so that it shows a protocol's round trips.
const distantZones = 20 * time.Millisecond

// A zoneCase is a load of SETs at one distance, and the rows of the servers that it was put on.
type zoneCase struct {
	latency time.Duration // one way
	rate    int           // 0: one client
	rows    string
	results map[string]result // by the server's name in the rows
}

// valkeyWaitAOF names the rows in which Valkey promises what Redoubt does.
var valkeyWaitAOF = valkey9.name + ", `WAITAOF`"

// writes describes the load.
func (k *zoneCase) writes() string {
	if k.rate == 0 {
		return "one client"
	}
	return thousands(float64(k.rate)) + " a second"
}

func (k *zoneCase) roundTripMillis() float64 { return float64((2 * k.latency).Microseconds()) / 1000 }

// writeLatency compares three servers with Valkey and two replicas.
func (n *networkBench) writeLatency(ctx context.Context) error {
	near, err := n.writeLatencyAt(ctx, n.c.zoneLatency)
	if err != nil {
		return err
	}
	n.writeDurableWrites(near)

	fmt.Fprintf(n.out, "\n## Three servers across zones\n\n`SET` of %d bytes; medians of %d rounds. Round trips are the median latency divided by the network's round trip.\n\n", n.size, n.rounds)
	writeTableHead(n.out, "| Round trip between zones, ms | Writes | Server | Median, ms | p99, ms | Round trips | Writes/s reached | CPU per write, µs | Cores busy |", 3)
	distant, err := n.writeLatencyAt(ctx, distantZones)
	for _, k := range slices.Concat(near, distant) {
		fmt.Fprint(n.out, k.rows) // also those that were measured before an error
	}
	return err
}

// writeDurableWrites prints the README's summary of some cases.
func (n *networkBench) writeDurableWrites(cases []*zoneCase) {
	fmt.Fprint(n.out, "\n## Durable writes\n\n")
	writeTableHead(n.out, "| `SET` | Round trip between zones, ms | Redoubt, median ms (p99) | Valkey with `WAITAOF`, median ms (p99) |", 1)
	latency := func(r result) string {
		return fmt.Sprintf("**%s** (%s)", inUnits(r.P50, time.Millisecond), inUnits(r.P99, time.Millisecond))
	}
	for _, k := range cases {
		fmt.Fprintf(n.out, "| %s | %g | %s | %s |\n", k.writes(), k.roundTripMillis(), latency(k.results[currentBuild]), latency(k.results[valkeyWaitAOF]))
	}
}

func (n *networkBench) writeLatencyAt(ctx context.Context, latency time.Duration) ([]*zoneCase, error) {
	var cases []*zoneCase
	for _, rate := range []int{0, n.c.zoneRate} {
		cases = append(cases, &zoneCase{latency: latency, rate: rate, results: map[string]result{}})
	}

	err := n.eachBuild(zoneCount, latency, func(in *installation) error {
		home := in.arrange()
		if err := warmUp(ctx, &in.server); err != nil {
			return err
		}
		for _, k := range cases {
			if err := n.measureWrites(ctx, k, &in.server, in.name); err != nil {
				return err
			}
			if primary, leader, err := in.layout(ctx); primary != home || leader != home {
				return errors.Join(err, errors.New("the primary or etcd's leader moved during a measurement"))
			}
		}
		return nil
	})
	if err != nil {
		return cases, err
	}
	err = n.withServers(n.h, func() error {
		spreadHosts(n.h, latency)
		valkey := startZonedValkey(n.h, n.network)
		for _, k := range cases {
			waits := []string{waitDisks}
			if k.rate == 0 {
				waits = []string{waitReplica, waitDisks}
			}
			if err := n.measureWrites(ctx, k, valkey, valkeyWaitAOF, waits...); err != nil {
				return err
			}
			if err := n.measureWrites(ctx, k, valkey, valkey.name+", `WAIT`", waitReplica); err != nil {
				return err
			}
		}
		return nil
	})
	return cases, err
}

// warmUp lets the primary learn which of etcd's members answers soonest. It tries another in at most one append of 16.
func warmUp(ctx context.Context, s *server) error {
	const appends = 300
	_, err := s.under(load{clients: 1, pipeline: 1, writes: allWrites, keys: 1}).run(ctx, appends)
	return err
}

// measureWrites adds a row to the case.
func (n *networkBench) measureWrites(ctx context.Context, k *zoneCase, s *server, name string, waits ...string) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	clients, writes := 1, paced{length: n.periods(1.5)}
	if k.rate > 0 {
		// A client has one write in flight, so each needs several round trips between its writes.
		clients = max(zoneClients, int(8*k.latency.Seconds()*float64(k.rate)))
		writes = paced{interval: time.Duration(clients) * time.Second / time.Duration(k.rate), length: n.periods(2)}
	}
	if writes.clients, err = n.setters(ctx, s, clients, waits...); err != nil {
		return err
	}
	samples := make([]sample, 1+n.rounds) // the first only warms up
	for i := range samples {
		samples[i], err = n.referee.take(readTicks, func() (sample, error) {
			return s.timed(func() (sample, error) { return writes.run(ctx) })
		})
		if err != nil {
			return err
		}
		n.say("zones %v apart, %s: %s, p50 %s ms", k.latency, k.writes(), name, millis(samples[i].P50))
	}
	r, roundTrip := summarize(samples[1:]), 2*k.latency
	if r.P50 < roundTrip*9/10 {
		return fmt.Errorf("%s answered in %v, so its writes did not cross the zones", name, r.P50)
	}
	k.results[name] = r
	k.rows += fmt.Sprintf("| %g | %s | %s | %s | %s | %.1f | %s | %s | %s |\n", k.roundTripMillis(), k.writes(), name,
		inUnits(r.P50, time.Millisecond), inUnits(r.P99, time.Millisecond), float64(r.P50)/float64(roundTrip), rounded(r.Ops), inUnits(r.AllCPU, time.Microsecond), percent(r.Busy))
	return nil
}

package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// The load across zones.
const (
	zoneCount   = 3
	zoneClients = 64

	minZoneLatency = 250 * time.Microsecond // the primary would not move for less
	maxZoneLatency = 10 * time.Millisecond  // etcd would need a longer heartbeat interval
)

// zonedShard has a node and an etcd member in each zone.
type zonedShard struct {
	server          // the primary
	etcd            *stores.Etcd
	leader, primary int // their zones
}

// startZonedShard starts the first node away from etcd's leader, as two of three are, and waits until the primary has
// moved. If the flags turn follow-etcd-leader off, it stays there.
func startZonedShard(tb testenv.TB, c config) *zonedShard {
	s := startStack(tb, nil, zoneCount, stores.EtcdOptions{PeerLinks: true, Args: c.etcdFlags})
	z := &zonedShard{etcd: s.etcd}
	z.etcd.SpreadOverZones(c.zoneLatency)
	store, first := stores.StartVersityGW(tb), z.etcd.Leader()+1
	var nodes [zoneCount]server
	for i := range zoneCount {
		zone := (first + i) % zoneCount
		endpoints := z.etcd.EndpointsFrom(tb, zone, c.zoneLatency)
		flags := []string{"--node-id", strconv.Itoa(zone), "--az", fmt.Sprint("zone-", zone), "--follow-etcd-leader"}
		nodes[zone] = *s.startNode(tb, c.redoubt, endpoints, store, append(flags, c.nodeFlags...)...)
		if i == 0 {
			waitWritable(tb, &nodes[zone])
		}
	}
	shard := etcdfence.Open(z.etcd.Client(tb), clusterName, 0, etcdfence.Options{})
	testenv.Eventually(tb, ready, "the primary is in its place", func(ctx context.Context) error {
		registered, err := shard.Nodes(ctx) // in the order of their zones
		if err != nil {
			return err
		}
		if z.leader, err = z.etcd.FindLeader(ctx); err != nil {
			return err
		}
		for zone, n := range registered {
			if len(registered) == zoneCount && n.Role == "primary" && n.Placement.Reason != "" && (zone == z.leader || !n.Placement.Follows) {
				z.primary = zone
				return nodes[zone].login.probeWrite(ctx, nodes[zone].addr)
			}
		}
		return fmt.Errorf("etcd's leader is in zone %d; nodes: %+v", z.leader, registered)
	})
	z.server = nodes[z.primary]
	for zone, n := range nodes {
		if z.rest = append(z.rest, z.etcd.Process(zone)); zone != z.primary {
			z.rest = append(z.rest, n.front)
		}
	}
	return z
}

// setters connects clients that each send one SET per call, pipelined with the waits.
func (b *bencher) setters(ctx context.Context, s *server, n int, waits ...string) ([]func(context.Context) error, error) {
	return s.callers(ctx, load{clients: n, pipeline: 1, writes: allWrites, keys: b.keys, size: b.size, last: waits})
}

// callers connects the clients of a load, which each send one batch per call. Their connections end with ctx.
func (s *server) callers(ctx context.Context, l load) (clients []func(context.Context) error, err error) {
	for i := range l.clients {
		conn, err := s.login.dial(ctx, s.addr)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { conn.Close() })
		c := l.newClient(conn, i)
		clients = append(clients, func(context.Context) error { return c.batch(0) })
	}
	return clients, nil
}

// zoneLoad is a row of the table, and its measurements.
type zoneLoad struct {
	name string
	bare bool // its requests go to etcd
	paced
	samples         []sample
	writes, appends int
}

// runZones measures write latency in three zones against the floor, a bare put at etcd's leader.
func (b *bencher) runZones(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	b.say("starting three zones, and waiting for the primary to move to etcd's leader")
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	z := startZonedShard(h, c)
	clients, err := b.setters(ctx, &z.server, zoneClients)
	if err != nil {
		return err
	}
	put := putProbe(z.etcd.Client(h, z.etcd.Endpoints()[z.leader]))
	var puts atomic.Int64
	barePut := []func(context.Context) error{func(ctx context.Context) error { return put.once(ctx, int(puts.Add(1))) }}
	second := b.periods(1)
	loads := []*zoneLoad{
		{name: "put at etcd's leader (the floor)", bare: true, paced: paced{clients: barePut, length: 2 * second}},
		{name: "lone SET", paced: paced{clients: clients[:1], length: 2 * second}},
		{name: fmt.Sprintf("SET at %s/s", thousands(float64(c.zoneRate))), paced: paced{clients, zoneClients * time.Second / time.Duration(c.zoneRate), 5 * second}},
	}
	warmUp := *loads[2] // the primary learns which member answers soonest
	if err := b.measureInZones(ctx, z, &warmUp); err != nil {
		return fmt.Errorf("warm-up: %w", err)
	}
	putInterval := warmUp.interval * time.Duration(warmUp.writes) / time.Duration(max(1, warmUp.appends))
	loads = append(loads, &zoneLoad{name: "puts at the rate of those appends", bare: true, paced: paced{slices.Repeat(barePut, zoneClients), putInterval, warmUp.length}})
	for round := range b.rounds {
		for _, l := range loads {
			if err := b.measureInZones(ctx, z, l); err != nil {
				return fmt.Errorf("%s: %w", l.name, err)
			}
			b.say("three zones, round %d of %d: %s, p50 %s ms", round+1, b.rounds, l.name, millis(l.samples[round].P50))
		}
	}
	where := "in the zone of etcd's leader"
	if z.primary != z.leader {
		where = "not " + where
	}
	fmt.Fprintf(out, "\n## Writes across three zones\n\nA node and an etcd member in each zone, %v apart each way. The primary is %s, and clients are in the primary's zone. "+
		"Node flags: `%s`.\n\n", c.zoneLatency, where, strings.Join(append([]string{"--follow-etcd-leader"}, c.nodeFlags...), " "))
	writeZoneLoads(out, loads)
	leader, err := z.etcd.FindLeader(ctx)
	if err == nil && leader != z.leader {
		fmt.Fprint(out, "\n**etcd elected another leader during these measurements.** Run them again.\n")
	}
	return err
}

func (b *bencher) measureInZones(ctx context.Context, z *zonedShard, l *zoneLoad) error {
	var before, after int
	s, err := b.referee.take(readTicks, func() (s sample, err error) {
		if before, err = committed(ctx, &z.server); err != nil {
			return s, err
		}
		if s, err = z.timed(func() (sample, error) { return l.run(ctx) }); err != nil {
			return s, err
		}
		after, err = committed(ctx, &z.server)
		return s, err
	})
	l.samples, l.writes, l.appends = append(l.samples, s), l.writes+s.Requests, l.appends+after-before
	return err
}

// committed is the seq of a node's last committed entry.
func committed(ctx context.Context, s *server) (int, error) {
	info, err := s.login.info(ctx, s.addr)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(info["seq_committed"])
}

// writeZoneLoads prints the table. The first load is the floor.
func writeZoneLoads(w io.Writer, loads []*zoneLoad) {
	fmt.Fprintln(w, "| workload | clients | requests/s | p50 ms | p50 / floor | p99 ms | p99 / floor | writes per append | all CPU µs | CPU busy |")
	fmt.Fprintln(w, "|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|")
	floor := float64(summarize(loads[0].samples).P50)
	for _, l := range loads {
		r, batch := summarize(l.samples), "-"
		if !l.bare && l.appends > 0 {
			batch = fmt.Sprintf("%.1f", float64(l.writes)/float64(l.appends))
		}
		fmt.Fprintf(w, "| %s | %d | %s | %s | %s | %s | %s | %s | %s | %s |\n", l.name, len(l.clients), thousands(r.Ops),
			millis(r.P50), times(float64(r.P50)/floor), millis(r.P99), times(float64(r.P99)/floor), batch, micros(r.AllCPU), percent(r.Busy))
	}
}

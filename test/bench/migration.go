package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	migrationValue = 1 << 10 // bytes
	migrationPoll  = 20 * time.Millisecond
	migrationLimit = 30 * time.Minute
)

// movingSlots go from the first shard to the second.
var movingSlots = slot.Split(2)[1]

// twoShards is a cluster whose source has all slots, and whose target has none.
type twoShards struct {
	name           string
	source, target string // addresses
	// filled is called when the source has its data. It may be nil.
	filled func(context.Context) error
	// move starts to move movingSlots. It may return before they have moved, or some time after.
	move func(context.Context) error
	// processes are the source, the target and, for Redoubt, etcd and the S3 server.
	processes []*testenv.Process
}

// cpu returns the CPU time that each of the processes has used so far.
func (s twoShards) cpu() ([]time.Duration, error) {
	used := make([]time.Duration, len(s.processes))
	for i, p := range s.processes {
		var err error
		if used[i], err = p.CPU(); err != nil {
			return nil, err
		}
	}
	return used, nil
}

// cpuCells formats the CPU time between two results of cpu, as four cells of a table.
func cpuCells(before, after []time.Duration) string {
	cells := make([]string, 4)
	for i := range after {
		cells[i] = fmt.Sprintf("%.2f", (after[i] - before[i]).Seconds())
	}
	return strings.Join(cells, " | ")
}

// runMigration moves half of the slots under load, in Redoubt and in Valkey.
func (b *bencher) runMigration(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	fmt.Fprintf(out, "\n## Migration\n\nA shard with %d MiB of random 1 KiB values gives half of its slots to an empty one, without a rate limit. "+
		"Meanwhile %d clients send %s, half of them to the moving slots, and follow MOVED.\n"+
		"The time ends when the target has all of these slots. A commit latency is the median SET before the move. "+
		"A request for a moving slot that was held ends with a redirect, which its time includes. "+
		"CPU times are those during the move, and include the clients' requests.\n\n", 2*c.migrateMB, 2*probeClients, opMix)
	fmt.Fprintln(out, "| server | move, s | MiB/s | requests/s during it | commit latency, ms | longest redirected request, ms | in commit latencies | "+
		"longest for a moving slot, ms | longest for another slot, ms | in commit latencies | longest before the move, ms | "+
		"source CPU, s | target CPU, s | etcd CPU, s | S3 CPU, s |")
	fmt.Fprintln(out, "|---|"+strings.Repeat("--:|", 14))
	starts := []func() twoShards{
		func() twoShards { return startValkeyShards(ctx, h, inMemoryOnly) },
		func() twoShards { return startValkeyShards(ctx, h, withFsync, durable...) },
	}
	if !c.redisOnly {
		starts = append(starts, func() twoShards { return startRedoubtShards(h, c) })
	}
	for _, start := range starts {
		if err := b.withServers(h, func() error { return b.migrate(ctx, start(), c.migrateMB, out) }); err != nil {
			return err
		}
	}
	return nil
}

// migrate measures one cluster and prints its row.
func (b *bencher) migrate(ctx context.Context, s twoShards, mb int, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, migrationLimit)
	defer cancel()
	keys := 2 * mb << 20 / migrationValue
	b.say("migration: %s takes %d keys", s.name, keys)
	if _, err := do(ctx, s.source, "FLUSHALL"); err != nil { // the key of probeWrite
		return err
	}
	_, err := load{addr: s.source, clients: 8, pipeline: 64, requests: keys, writes: allWrites, keys: keys, size: migrationValue, fill: true, random: true}.run(ctx)
	if err == nil && s.filled != nil {
		err = s.filled(ctx)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", s.name, err)
	}
	before, err := probeSlots(ctx, s.source, keys, func(ctx context.Context) error {
		return backoff.Sleep(ctx, time.Duration(3*b.seconds*float64(time.Second)))
	})
	if err != nil {
		return fmt.Errorf("%s, before the move: %w", s.name, err)
	}

	b.say("migration: %s moves slots %s", s.name, movingSlots)
	cpuBefore, err := s.cpu()
	if err != nil {
		return err
	}
	var cpuAfter []time.Duration
	var during slotTimes
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() (err error) {
		during, err = probeSlots(gctx, s.source, keys, func(ctx context.Context) error {
			g.Go(func() error { return s.move(gctx) })
			return s.awaitMoved(ctx)
		})
		if err == nil {
			cpuAfter, err = s.cpu()
		}
		return err
	})
	if err = g.Wait(); err == nil {
		err = s.checkKeys(ctx, keys)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", s.name, err)
	}
	commit := before.sets.quantile(0.5)
	commits := func(d time.Duration) string { return fmt.Sprintf("%.1f", float64(d)/float64(commit)) }
	seconds := during.took.Seconds()
	fmt.Fprintf(out, "| %s | %.2f | %.3f | %s | %s | %s | %s | %s | %s | %s | %s | %s |\n", s.name, seconds, float64(mb)/seconds, thousands(float64(during.requests)/seconds),
		millis(commit), millis(during.redirected), commits(during.redirected), millis(during.moving), millis(during.other), commits(during.other), millis(max(before.moving, before.other)),
		cpuCells(cpuBefore, cpuAfter))
	return nil
}

// awaitMoved waits until the target says that it has exactly the moving slots.
func (s twoShards) awaitMoved(ctx context.Context) error {
	_, port, _ := net.SplitHostPort(s.target)
	for {
		reply, err := do(ctx, s.target, "CLUSTER", "SLOTS")
		if err != nil {
			return err
		}
		var owned slot.Set
		for _, r := range reply.List {
			if r.At(2).At(1).String() == port {
				owned = owned.Union(slot.SetOf(slot.Range{First: int(r.At(0).Int()), Last: int(r.At(1).Int())}))
			}
		}
		switch want := slot.SetOf(movingSlots); {
		case owned == want:
			return nil
		case !owned.Minus(want).Empty():
			return fmt.Errorf("the target has slots %s, and the clients expect %s to move", owned, movingSlots)
		}
		if err := backoff.Sleep(ctx, migrationPoll); err != nil {
			return err
		}
	}
}

// checkKeys fails unless the target has all keys of the moving slots.
func (s twoShards) checkKeys(ctx context.Context, keys int) error {
	want := 0
	for i := range keys {
		if isMoving(keyName(i)) {
			want++
		}
	}
	got, err := do(ctx, s.target, "DBSIZE")
	if err == nil && int(got.Int()) != want {
		err = fmt.Errorf("the target has %d keys, want %d", got.Int(), want)
	}
	return err
}

func startRedoubtShards(tb testenv.TB, c config) twoShards {
	etcd, store := stores.StartEtcd(tb, 1, stores.EtcdOptions{}), stores.StartVersityGW(tb)
	// One snapshot before the move, and none at a random time during it.
	flags := append([]string{"--cluster-enabled", "--lease-ttl", "30s", "--auto-aof-rewrite-percentage", "0"}, c.nodeFlags...)
	source := startRedoubtNodeOn(tb, c.redoubt, etcd, store, flags...)
	command, target, _ := nodeCommand(tb, c.redoubt, etcd, store, slices.Concat(flags, []string{"--shard", "1", "--node-id", "bench-1"})...)
	processes := []*testenv.Process{source.front, testenv.Start(tb, command), etcd.Process(0), store.Process()}
	redoubt := func(args ...string) func(context.Context) error {
		return func(ctx context.Context) error {
			cmd := exec.CommandContext(ctx, c.redoubt, append(args, targetOf(tb, c.redoubt, etcd, store).ClusterFlags()...)...)
			cmd.Env = append(os.Environ(), store.Env()...)
			if out, err := cmd.CombinedOutput(); err != nil {
				return fmt.Errorf("redoubt %s: %w\n%s", args[0], err, out)
			}
			return nil
		}
	}
	testenv.Eventually(tb, ready, "the new shard can join", redoubt("reshard", "--shards", "2", "--dry-run"))
	return twoShards{
		name: redoubtOne, source: source.addr, target: target, processes: processes,
		filled: redoubt("snapshot", "create", "--temp-dir", tb.TempDir()), move: redoubt("reshard", "--shards", "2", "--rate", "0", "--yes"),
	}
}

func startValkeyShards(ctx context.Context, tb testenv.TB, how setup, args ...string) twoShards {
	start := func() (s *server, bus string) {
		bus = strconv.Itoa(testenv.FreePort(tb))
		return valkey9.start(tb, how, append([]string{"--cluster-enabled", "yes", "--cluster-port", bus, "--client-output-buffer-limit", "replica 0 0 0"}, args...)...), bus
	}
	source, _ := start()
	target, bus := start()
	host, port, _ := net.SplitHostPort(target.addr)
	id, errID := do(ctx, target.addr, "CLUSTER", "MYID")
	_, errSlots := do(ctx, source.addr, "CLUSTER", "ADDSLOTSRANGE", "0", strconv.Itoa(slot.Count-1))
	_, errMeet := do(ctx, source.addr, "CLUSTER", "MEET", host, port, bus)
	if err := errors.Join(errID, errSlots, errMeet); err != nil {
		tb.Fatalf("form a Valkey cluster: %v", err)
	}
	for _, s := range []*server{source, target} {
		testenv.Eventually(tb, ready, "the Valkey cluster is up", func(ctx context.Context) error {
			info, err := do(ctx, s.addr, "CLUSTER", "INFO")
			if text := info.String(); err == nil && !(strings.Contains(text, "cluster_state:ok") && strings.Contains(text, "cluster_known_nodes:2")) {
				err = errors.New(text)
			}
			return err
		})
	}
	processes := []*testenv.Process{source.front, target.front}
	return twoShards{name: source.name, source: source.addr, target: target.addr, processes: processes, move: func(ctx context.Context) error {
		_, err := do(ctx, source.addr, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", strconv.Itoa(movingSlots.First), strconv.Itoa(movingSlots.Last), "NODE", id.String())
		return err
	}}
}

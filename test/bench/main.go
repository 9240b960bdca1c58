// Command bench measures Redoubt on one machine, and compares it with Redis 8.8 and Valkey 9.1 in the same run:
// `make bench`, or `go run ./test/bench -h` for the options. The report goes to standard output as Markdown, and progress
// to standard error.
//
// -manual, which is `make performance`, measures all that the manual shows, and rewrites its tables.
//
// -ops installed measures one `redoubt server` through its printed URL and a sidecar, against Valkey with TLS and a password.
// Its throughput comes from redis-benchmark.
// installed-zones, installed-idle, installed-failover and installed-sustain run up to three servers in network namespaces.
// They need Linux, iproute2, /dev/net/tun, and root or user namespaces. -baseline adds a second binary to all five.
// A server has no switches for its layers, so -ops layers assembles them by hand and adds those of -layers one at a time.
//
// Everything else runs bare nodes, without TLS, encryption or a control plane.
//
// It measures write latency across three simulated zones (-ops zones), as a multiple of a bare put at etcd's leader.
//
// It then measures throughput on two sets of servers. "single" has redoubt dev with its embedded etcd, and each
// reference server without persistence and with appendfsync always. "three" has a node on three etcd processes, the
// same reference servers, and each with two replicas and WAIT 2 after its writes, which is as durable. A pipeline ends
// with one WAIT, which favours the reference. Ratios refer to the faster reference server of each row.
//
// -ops relay measures small requests next to large ones, short connections, and a crash with thousands of clients.
// -ops proxy compares redoubt relay, with and without resumption, with HAProxy in front of the same node.
//
// -ops cluster compares cluster mode with a standalone node: GET, SET and memory per key. -ops migration moves slots
// under load, in Redoubt and in Valkey 9.1. It needs about six times -migrate in memory, and runs only if it is named.
// So does -ops etcds, which compares the write throughput of the same shards on one etcd cluster and on two.
//
// -ops regions measures a standby region: its lag, the pause of a switchover, and the S3 requests of an idle pair.
//
// Single commands come from redis-benchmark. The mix, and SET against WAIT, come from our own load generator on
// both sides. Each load runs on all servers in turn, for several rounds, and medians are printed. The
// latency of a pipelined request is that of its batch.
//
// CPU time is read from /proc, and is that of the servers alone, without the S3 server and the load generator. "CPU busy"
// is the share of time that the whole machine was not idle: near 100 %, a result is limited by this machine's CPUs.
// A measurement during which the hypervisor stole CPU time is repeated; see -repeat.
//
// The raw rows, next to the SET of one client, show what the machine can do: a write
// and fdatasync, an etcd put, and the etcd transaction of an append.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// config is the command line.
type config struct {
	options
	sets         []string
	redisOnly    bool
	fresh        bool
	scripts      bool
	json         bool
	sweep        *regexp.Regexp // selects the rows of the sweep; nil: no sweep
	peak         *regexp.Regexp // selects the rows of peak memory; nil: none
	hugeKey      *regexp.Regexp // selects the types of a huge key that is verified; nil: none
	scale        float64        // multiplies the data of peak and churn
	churn        time.Duration  // how long a node's data keeps changing at maxmemory; 0: not at all
	vectors      int            // in the vector indexes; 0: they are not measured
	search       []int          // numbers of documents in a search index
	searchQuick  bool
	starts       []int         // MB of data that nodes start with
	snapshots    []int         // MB of data that snapshots are created of
	verifyMB     int           // of data that is verified; 0: none
	idle         int           // connections that say nothing; 0: no look at them
	repeat       time.Duration // for measurements that the host has disturbed
	zoneLatency  time.Duration // one way
	zoneRate     int           // writes a second
	stormClients int
	migrateMB    int   // that -ops migration moves
	etcdCapMB    int   // a second, for -ops etcds
	regionMB     []int // of data in the switchovers of -ops regions
	layers       layers
	nodeFlags    []string
	etcdFlags    []string
	redoubt      string
	baseline     string         // another redoubt binary; "": none
	rows         *regexp.Regexp // selects rows of -ops installed, installed-failover and installed-sustain
	manual       bool
	manualFrom   string
	args         []string // all of the command line
	dir          string

	fragmentation, collections, full *regexp.Regexp // select their rows; nil: none
	dataShares                       []int          // percentages of a node that -full fills
}

const (
	setSingle = "single"
	setThree  = "three"
)

func main() {
	if os.Getenv(roleVar) == roleDelay {
		fmt.Fprintln(os.Stderr, "bench:", runDelay(os.Args[1]))
		os.Exit(1)
	}
	c, err := parseFlags(os.Args[1:], os.Stderr)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return
	case err != nil:
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, c, os.Stdout, os.Stderr); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func parseFlags(args []string, usage io.Writer) (config, error) {
	c := config{options: options{clients: []int{50, 1}, pipelines: []int{1, 16}}, regionMB: []int{100, 1000}, layers: allLayers}
	c.args, c.rows = args, regexp.MustCompile("")
	sets, ops := setSingle+","+setThree, "installed,installed-zones,installed-idle,zones,get,get-tls,set,mix,forwarded,proxy,bullmq,cluster,regions"
	f := flag.NewFlagSet("bench", flag.ContinueOnError)
	f.SetOutput(usage)
	f.IntVar(&c.rounds, "rounds", 3, "measurements of each server in each case; medians are reported")
	f.Float64Var(&c.seconds, "seconds", 1, "length of one measurement, about")
	f.IntVar(&c.requests, "requests", 0, "requests in one measurement, instead of -seconds")
	f.DurationVar(&c.repeat, "repeat", 5*time.Minute, "time for repeating measurements during which the host of a virtual machine took over 5 % of the processors")
	f.IntVar(&c.keys, "keys", 100_000, "different keys")
	f.IntVar(&c.size, "size", 64, "bytes of a value")
	f.StringVar(&sets, "sets", sets, "which servers: single (one etcd member), three (three etcd members)")
	f.StringVar(&ops, "ops", ops, "which loads: installed, installed-zones, installed-idle, installed-failover, installed-sustain, layers, zones, mix, get-tls, forwarded, proxy, relay, bullmq, cluster, migration, etcds, regions, redis-benchmark's (get, lpush, zadd, ...), or commands for all of the latter")
	f.Var(&c.layers, "layers", "`list` of what -ops layers adds in turn")
	f.DurationVar(&c.zoneLatency, "zone-latency", time.Millisecond, "one-way latency between zones, for -ops zones and installed-zones")
	f.IntVar(&c.zoneRate, "zone-rate", 2000, "writes per second, for -ops zones and installed-zones")
	f.IntVar(&c.stormClients, "storm", 9000, "connections in the crash of -ops relay")
	f.IntVar(&c.migrateMB, "migrate", 1024, "MiB of values to move, for -ops migration")
	f.IntVar(&c.etcdCapMB, "etcd-cap", 5, "bandwidth of each etcd in MB/s, for the capped rows of -ops etcds")
	f.Func("region-mb", "MB of data in the switchovers of -ops regions (default 100,1000)", numbers(&c.regionMB))
	f.Func("node-flags", "further flags for the nodes of layers, zones, forwarded, proxy, cluster, migration, etcds, regions and the set three, such as --appends-in-flight=1; may be repeated", func(s string) error {
		c.nodeFlags = append(c.nodeFlags, strings.Fields(s)...)
		return nil
	})
	f.Func("etcd-flags", "further flags for the etcd members of zones; may be repeated", func(s string) error {
		c.etcdFlags = append(c.etcdFlags, strings.Fields(s)...)
		return nil
	})
	f.Func("clients", "numbers of connections (default 50,1)", numbers(&c.clients))
	f.Func("pipelines", "requests sent before their answers are awaited (default 1,16)", numbers(&c.pipelines))
	f.BoolVar(&c.fresh, "fresh", false, "measure fresh reads of three nodes against reads of the primary, in place of comparing with Redis")
	f.BoolVar(&c.scripts, "scripts", false, "measure the CPU time of Lua scripts against Redis 8.8, in place of the other commands")
	f.Func("sweep", "measure the CPU time of the commands or families that match this `regexp` (. for all), in place of throughput", func(s string) (err error) {
		c.sweep, err = regexp.Compile("(?i)" + s)
		return err
	})
	f.Func("peak", "measure peak memory while rewriting the kinds of data that match this `regexp` (. for all), in place of speed", func(s string) (err error) {
		c.peak, err = regexp.Compile("(?i)" + s)
		return err
	})
	f.Func("huge-key", "measure verification and repair of one key of 192 MiB, for the types that match this `regexp` (. for all), in place of speed", func(s string) (err error) {
		c.hugeKey, err = regexp.Compile("(?i)" + s)
		return err
	})
	f.Func("fragmentation", "measure memory after scattered deletions in the kinds of data that match this `regexp` (. for all), in place of speed", func(s string) (err error) {
		c.fragmentation, err = regexp.Compile("(?i)" + s)
		return err
	})
	f.Func("full", "measure the peak memory of a busy node of 1 GiB that is full of the kinds of data that match this `regexp` (. for all), in place of speed", func(s string) (err error) {
		c.full, err = regexp.Compile("(?i)" + s)
		return err
	})
	c.dataShares = []int{70, 80}
	f.Func("data-shares", "percentages of the node that -full gives to maxmemory (default 70,80)", numbers(&c.dataShares))
	f.Func("collections", "measure the memory of the large collections that match this `regexp` (. for all), in place of speed", func(s string) (err error) {
		c.collections, err = regexp.Compile("(?i)" + s)
		return err
	})
	f.Float64Var(&c.scale, "scale", 1, "multiplies the amount of data for -peak, -huge-key, -fragmentation, -full, -collections and -churn")
	f.DurationVar(&c.churn, "churn", 0, "measure the memory of a node at maxmemory while the types and sizes of its values change for so long (20m), in place of speed")
	f.BoolVar(&c.json, "json", false, "compare JSON.GET with HGET, and the memory of documents with that of hashes, in place of the other commands")
	f.IntVar(&c.vectors, "vectors", 0, "compare vector search over so many vectors (100000) with hnswlib and faiss, in place of speed")
	f.Func("starts", "measure starts and failovers with so many MB of data (1000,5000), in place of speed", numbers(&c.starts))
	f.Func("snapshots", "measure the memory and CPU time of creating snapshots of so many MB (5000) in values of -size bytes, in place of speed", numbers(&c.snapshots))
	f.Func("search", "measure search indexes of so many documents (100000,1000000), in place of speed", numbers(&c.search))
	f.BoolVar(&c.searchQuick, "search-quick", false, "with -search, measure only a common word, one user's documents, LOAD with LIMIT, and JSON appends")
	f.IntVar(&c.verifyMB, "verify", 0, "measure what the verification of so many MB (1000) costs, in place of comparing with Redis")
	f.IntVar(&c.idle, "idle", 0, "measure what so many idle connections take, in place of speed")
	f.BoolVar(&c.redisOnly, "redis-only", false, "leave Redoubt out")
	f.StringVar(&c.redoubt, "redoubt", "", "the redoubt binary (default: built from this tree)")
	f.StringVar(&c.baseline, "baseline", "", "another redoubt `binary` to measure in -ops installed and installed-*")
	f.Func("rows", "measure only the rows of -ops installed, installed-failover and installed-sustain that match this `regexp`", func(s string) (err error) {
		c.rows, err = regexp.Compile("(?i)" + s)
		return err
	})
	f.BoolVar(&c.manual, "manual", false, "measure all results of the manual, save them in "+manualReport+", and rewrite the pages; other flags apply to every part")
	f.StringVar(&c.manualFrom, "manual-from", "", "rewrite the pages from this `report` of -manual, without measuring")
	f.StringVar(&c.dir, "dir", "", "where the servers keep their data, on a real disk (default: below bin/)")
	if err := f.Parse(args); err != nil {
		return config{}, err
	}
	if f.NArg() > 0 {
		return config{}, fmt.Errorf("unexpected argument %q", f.Arg(0))
	}
	c.sets = strings.Split(sets, ",")
	for _, set := range c.sets {
		if set != setSingle && set != setThree {
			return config{}, fmt.Errorf("-sets: %q is neither %s nor %s", set, setSingle, setThree)
		}
	}
	var err error
	for _, program := range []*string{&c.redoubt, &c.baseline} { // servers run in other directories
		if *program != "" {
			if *program, err = filepath.Abs(*program); err != nil {
				return config{}, err
			}
		}
	}
	if c.ops, err = parseOps(ops); err != nil {
		return config{}, err
	}
	if c.rounds < 1 || c.keys < 1 || c.size < 1 || c.migrateMB < 1 || c.etcdCapMB < 1 || c.seconds <= 0 || c.scale <= 0 || c.requests < 0 || min(c.idle, c.vectors, c.verifyMB) < 0 {
		return config{}, errors.New("-rounds, -seconds, -scale, -keys, -size, -etcd-cap and -migrate must be positive")
	}
	if c.zoneRate < 1 || c.zoneLatency < minZoneLatency || c.zoneLatency > maxZoneLatency {
		return config{}, fmt.Errorf("-zone-rate must be positive, and -zone-latency between %v and %v", minZoneLatency, maxZoneLatency)
	}
	return c, nil
}

// numbers parses a comma-separated list of positive numbers.
func numbers(to *[]int) func(string) error {
	return func(s string) error {
		var list []int
		for _, part := range strings.Split(s, ",") {
			n, err := strconv.Atoi(part)
			if err != nil {
				return err
			}
			if n < 1 {
				return fmt.Errorf("%d is not positive", n)
			}
			list = append(list, n)
		}
		*to = list
		return nil
	}
}

func run(ctx context.Context, c config, out, progress io.Writer) error {
	switch {
	case c.manualFrom != "":
		return rewriteManual(c.manualFrom)
	case c.manual:
		return runManual(ctx, c, out, progress)
	}
	dir, err := workDir(c.dir)
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	h := testenv.NewProgram("bench", dir)
	return h.Catch(func() error {
		if !c.redisOnly && c.redoubt == "" {
			c.redoubt = testenv.Redoubt(h)
		}
		b := &bencher{options: c.options, benchmark: testenv.Tool(h, "redis-benchmark"), progress: progress, started: time.Now()}
		b.referee.left = c.repeat
		defer b.referee.write(out)
		if os.Getenv(roleVar) == roleNetwork {
			return b.runOnNetwork(ctx, h, c, out)
		}
		writeHeader(ctx, out, b)
		if c.fresh || c.scripts || c.sweep != nil || c.peak != nil || c.hugeKey != nil || c.collections != nil || c.fragmentation != nil || c.full != nil || c.churn > 0 || c.json || c.idle+c.vectors+c.verifyMB+len(c.starts)+len(c.snapshots)+len(c.search) > 0 {
			return b.runData(ctx, h, c, out)
		}
		for _, part := range []struct {
			op  string
			run func() error
		}{
			{opInstalled, func() error { return b.runInstalled(ctx, h, c, out) }},
			{opLayers, func() error { return b.runLayers(ctx, h, c, out) }},
			{opZones, func() error { return b.runZones(ctx, h, c, out) }},
		} {
			if slices.Contains(c.ops, part.op) && !c.redisOnly {
				if err := b.withServers(h, part.run); err != nil {
					return err
				}
			}
		}
		if err := runIsolated(ctx, c, dir, out, progress); err != nil {
			return err
		}
		single, three := &table{title: "One etcd member"}, &table{title: "Three etcd members"}
		for _, set := range []struct {
			name  string
			run   func(context.Context, *testenv.Program, config, *table) error
			table *table
		}{{setSingle, b.runSingle, single}, {setThree, b.runThree, three}} {
			if !slices.Contains(c.sets, set.name) || len(b.cases()) == 0 {
				continue
			}
			err := b.withServers(h, func() error { return set.run(ctx, h, c, set.table) })
			set.table.write(out) // what was measured before an error, too
			if err != nil {
				return err
			}
		}
		if slices.Contains(c.ops, opProxy) && !c.redisOnly {
			if err := b.withServers(h, func() error { return b.runProxy(ctx, h, c, out) }); err != nil {
				return err
			}
		}
		if slices.Contains(c.ops, opRelay) && !c.redisOnly {
			if err := b.runRelay(ctx, h, c, out); err != nil {
				return err
			}
		}
		if slices.Contains(c.ops, opCluster) && !c.redisOnly {
			if err := b.runCluster(ctx, h, c, out); err != nil {
				return err
			}
		}
		if slices.Contains(c.ops, opMigration) {
			if err := b.runMigration(ctx, h, c, out); err != nil {
				return err
			}
		}
		if slices.Contains(c.ops, opEtcds) && !c.redisOnly {
			if err := b.runEtcds(ctx, h, c, out); err != nil {
				return err
			}
		}
		if slices.Contains(c.ops, opRegions) && !c.redisOnly {
			if err := b.runRegions(ctx, h, c, out); err != nil {
				return err
			}
		}
		if h.Failed() {
			return errors.New("a server misbehaved, see above: the numbers mean nothing")
		}
		b.say("done")
		return nil
	})
}

// runData measures what data does, in place of speed.
func (b *bencher) runData(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	if len(c.starts) > 0 {
		if err := b.runStarts(ctx, h, c, out); err != nil {
			return err
		}
	}
	if len(c.snapshots) > 0 {
		if err := b.runSnapshots(ctx, h, c, out); err != nil {
			return err
		}
	}
	if c.verifyMB > 0 {
		if err := b.withServers(h, func() error { return b.runVerify(ctx, h, c, out) }); err != nil {
			return err
		}
	}
	if c.fresh {
		if err := b.runFresh(ctx, h, c, out); err != nil {
			return err
		}
	}
	if c.scripts {
		if err := b.runScripts(ctx, h, c, out); err != nil {
			return err
		}
	}
	if c.sweep != nil {
		if err := b.runSweep(ctx, h, c, out); err != nil {
			return err
		}
	}
	if c.hugeKey != nil {
		if err := b.runHugeKey(ctx, h, c, out); err != nil {
			return err
		}
	}
	if c.peak != nil {
		if err := b.runPeak(ctx, h, c, out); err != nil {
			return err
		}
	}
	if c.fragmentation != nil {
		if err := b.runFragmentation(ctx, h, c, out); err != nil {
			return err
		}
	}
	if c.full != nil {
		if err := b.runFull(ctx, h, c, out); err != nil {
			return err
		}
	}
	if c.collections != nil {
		if err := b.runCollections(ctx, h, c, out); err != nil {
			return err
		}
	}
	if c.churn > 0 {
		if err := b.runChurn(ctx, h, c, out); err != nil {
			return err
		}
	}
	if c.json {
		if err := b.runJSON(ctx, h, c, out); err != nil {
			return err
		}
	}
	if c.vectors > 0 {
		if err := b.runVectors(ctx, h, c.vectors, out); err != nil {
			return err
		}
	}
	if len(c.search) > 0 {
		if err := b.runSearch(ctx, h, c, out); err != nil {
			return err
		}
	}
	if c.idle > 0 {
		if err := b.runIdle(ctx, h, c, out); err != nil {
			return err
		}
	}
	return nil
}

// workDir makes a directory for the servers' data below parent, by default the
// tree's bin/.
func workDir(parent string) (string, error) {
	if parent == "" {
		root, err := testenv.FindRoot()
		if err != nil {
			return "", err
		}
		parent = filepath.Join(root, "bin")
	}
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp(parent, "bench-")
	if err != nil {
		return "", err
	}
	memory, err := inMemory(dir)
	if err == nil && memory {
		err = fmt.Errorf("%s is kept in memory: choose a -dir on a disk", dir)
	}
	if err != nil {
		return "", errors.Join(err, os.RemoveAll(dir))
	}
	return dir, nil
}

// withServers calls fn and ends all servers that it started. When it failed, they
// leave the end of their output.
func (b *bencher) withServers(h *testenv.Program, fn func() error) error {
	defer h.Close()
	err := h.Catch(fn)
	if err != nil {
		h.Fail()
	}
	return err
}

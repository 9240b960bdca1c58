package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const etcdsValueSize = 1 << 10

// etcdsRow is one comparison. Sealing reads back all that is written, so a cap on what etcd sends matters too.
type etcdsRow struct {
	label  string
	capped []testenv.Direction
	shards int
}

var etcdsRows = []etcdsRow{
	{"capped inbound", []testenv.Direction{testenv.Up}, 4},
	{"capped inbound", []testenv.Direction{testenv.Up}, 2},
	{"capped both ways", []testenv.Direction{testenv.Up, testenv.Down}, 4},
	{"capped both ways", []testenv.Direction{testenv.Up, testenv.Down}, 2},
	{"uncapped", nil, 2},
}

// runEtcds compares the write throughput of the same shards on one etcd cluster and on two. All processes share this
// machine's CPUs and disk, so only the capped rows show what etcd clusters on separate machines add.
func (b *bencher) runEtcds(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	d := time.Duration(c.seconds * float64(time.Second))
	fmt.Fprintf(out, "\n## Several etcd clusters\n\nShards without replicas, and one member per etcd cluster. SET of %d random bytes, %d clients per shard "+
		"with pipelines of 16. Medians of %d runs of at least %v. The cap is %d MB/s for each etcd.\n\n", etcdsValueSize, c.clients[0], c.rounds, d, c.etcdCapMB)
	fmt.Fprintln(out, "| setup | one etcd, MB/s | two etcds, MB/s | ratio |\n|---|--:|--:|--:|")
	for _, row := range etcdsRows {
		label := fmt.Sprintf("%d shards, %s", row.shards, row.label)
		rates := map[int][]float64{}
		for _, etcds := range slices.Repeat([]int{1, 2}, c.rounds) {
			err := b.withServers(h, func() error {
				got, err := b.keepUp(ctx, startShardsOnEtcds(ctx, h, c, etcds, row), d, fmt.Sprintf("etcd clusters: %d, %s", etcds, label))
				rates[etcds] = append(rates[etcds], got.rate)
				return err
			})
			if err != nil {
				return fmt.Errorf("writes on %d etcd clusters, %s: %w", etcds, label, err)
			}
		}
		one, two := median(rates[1]), median(rates[2])
		fmt.Fprintf(out, "| %s | %.2f | %.2f | %.2f |\n", label, one, two, two/one)
	}
	return nil
}

// startShardsOnEtcds starts the shards, whose nodes choose among the etcd clusters, and returns the load for them.
func startShardsOnEtcds(ctx context.Context, tb testenv.TB, c config, etcds int, row etcdsRow) load {
	main, store := stores.StartEtcd(tb, 1, stores.EtcdOptions{}), stores.StartVersityGW(tb, "--enable-odirect")
	cli, endpoints := main.Client(tb), capEtcd(tb, main, c.etcdCapMB, row.capped)
	_, err := etcdfence.OpenCluster(cli, clusterName, etcdfence.Options{}).CreateTopology(ctx, row.shards)
	if err == nil && etcds == 2 {
		err = etcdset.Register(ctx, cli, "second", capEtcd(tb, stores.StartEtcd(tb, 1, stores.EtcdOptions{}), c.etcdCapMB, row.capped))
	}
	if err != nil {
		tb.Fatalf("create the cluster: %v", err)
	}
	tags := map[int][]string{2: {"{b}", "{a}"}, 4: {"{b}", "{c}", "{d}", "{a}"}}[row.shards] // one on each shard
	var addrs []string
	for shard, tag := range tags {
		n := strconv.Itoa(shard)
		flags := []string{"--cluster-enabled", "--lease-ttl", "30s", "--auto-aof-rewrite-percentage", "0", "--shard", n, "--node-id", "bench-" + n}
		command, addr, _ := nodeCommandAt(tb, c.redoubt, endpoints, store, append(flags, c.nodeFlags...)...)
		testenv.Start(tb, command)
		testenv.Eventually(tb, ready, "shard "+n+" takes a write", func(ctx context.Context) error {
			_, err := do(ctx, addr, "SET", tag, "1")
			return err
		})
		addrs = append(addrs, addr)
	}
	return load{
		addr: addrs[0], others: addrs[1:], prefixes: tags, clients: row.shards * c.clients[0], pipeline: 16,
		writes: allWrites, keys: c.keys, size: etcdsValueSize, random: true,
	}
}

// capEtcd returns endpoints that pass at most limitMB a second in each of the capped directions.
func capEtcd(tb testenv.TB, etcd *stores.Etcd, limitMB int, capped []testenv.Direction) []string {
	if len(capped) == 0 {
		return etcd.Endpoints()
	}
	proxy := testenv.NewProxy(tb, strings.TrimPrefix(etcd.Endpoints()[0], "http://"))
	for _, direction := range capped {
		proxy.Throttle(direction, int64(limitMB)*1e6)
	}
	return []string{"http://" + proxy.Addr()}
}

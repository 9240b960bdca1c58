package main

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

// A sustainCase is a row of the table of -ops installed-sustain.
type sustainCase struct {
	servers int
	writes  load
	bucket  bucket
}

var (
	smallWrites = load{clients: 50, pipeline: 16, size: 1 << 10}
	// largeWrites reach the highest byte rate: they fill every log entry, and cost few commands.
	largeWrites = load{clients: 50, pipeline: 4, size: 64 << 10}
)

// sustainCases compare the buckets on one server. Three share this machine's cores and disk, so they are too slow
// to reach the limit of the uploads.
var sustainCases = []sustainCase{
	{zoneCount, smallWrites, localBucket},
	{1, largeWrites, localBucket},
	{1, largeWrites, distantBucket},
}

// String returns the first cells of the row.
func (k sustainCase) String() string {
	return fmt.Sprintf("%s | %d | %d KiB | %d", k.bucket.name, k.servers, k.writes.size>>10, k.writes.pipeline)
}

// sustainedWrites writes for long enough that uploads, compaction and snapshots have to keep up.
func (n *networkBench) sustainedWrites(ctx context.Context) error {
	length := n.periods(45)
	fmt.Fprintf(n.out, "\n## Sustained writes as installed\n\nFifty clients of our own load generator write random values to one shard for at least %.0f s, without latency between the servers. "+
		"The distant bucket takes %d ms for each request, and receives each upload at %d MB/s.\n\n",
		length.Seconds(), distantBucket.latency.Milliseconds(), time.Second/distantBucket.perMB)
	writeTableHead(n.out, "| Server | Bucket | Servers | Values | Pipeline | MB/s | In the slowest 10 s | Highest p99, ms | Peak log head, of its limit | Cores busy |", 2)

	for _, k := range sustainCases {
		if !n.c.rows.MatchString(k.String()) {
			continue
		}
		for _, build := range n.c.builds() {
			err := n.withServers(n.h, func() error { return n.measureSustained(ctx, k, build, length) })
			if err != nil {
				return fmt.Errorf("%s, %v: %w", build.name, k, err)
			}
		}
	}
	return nil
}

// measureSustained prints a row. Each has a new installation, so that it inherits no backlog.
func (n *networkBench) measureSustained(ctx context.Context, k sustainCase, build build, length time.Duration) error {
	n.say("installing %s, servers: %d", build.name, k.servers)
	in := build.installOn(n.h, n.network, k.bucket.start(n.h), k.servers)
	if k.servers > 1 {
		in.arrange()
	}

	l := k.writes
	l.addr, l.login = in.addr, in.login
	l.writes, l.random, l.keys = allWrites, true, sustainData/l.size

	before := readTicks()
	stopWatching := watchHead(ctx, &in.server)
	got, err := n.keepUp(ctx, l, length, "sustained writes, "+k.bucket.name+" bucket")
	head, headErr := stopWatching()
	if err := cmp.Or(err, headErr); err != nil {
		return err
	}

	fmt.Fprintf(n.out, "| %s | %v | %.1f | %.1f | %s | %s | %s |\n", in.name, k, got.rate, got.lowest,
		inUnits(got.p99, time.Millisecond), percent(head.most/head.limit), percent(readTicks().busySince(before)))
	return nil
}

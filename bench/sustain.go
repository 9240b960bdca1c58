package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/stores"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

const (
	// sustainData is how many bytes of keys the load writes over and over.
	sustainData = 64 << 20
	// sustainStep is the time that the lowest rate is one of.
	sustainStep = 10 * time.Second
	// rawFor is how long etcd and the disk are measured alone, rawWrite with how many bytes at a time: what the log's
	// entries have when there is much to write.
	rawFor   = 5 * time.Second
	rawWrite = 128 << 10
	// headEvery is how often the head's size is looked at.
	headEvery = 250 * time.Millisecond
	// etcdFile is how large etcd's file may get: its quota. Each compaction reads the whole head from it while
	// writes wait, page by page from the disk if the system has dropped it from its cache.
	etcdFile = 2 << 30
)

// runSustain measures how many bytes of values a shard takes for as long as somebody writes, when its log has to be
// sealed as fast as it grows.
func (b *bencher) runSustain(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	fmt.Fprintf(out, "\n## Sustained writes\n\nSET of random bytes, %d clients with pipelines of 16, for %v each. The S3 server that the log is sealed to writes to the same disk. "+
		"raw: sequential writes of %d KiB on an otherwise idle machine.\n\n", c.clients[0], c.sustain, rawWrite>>10)
	var options stores.EtcdOptions
	if mayLock(etcdFile) {
		options.Args = []string{"--memory-mlock"}
	} else {
		fmt.Fprint(out, "etcd's file is not locked in memory (`ulimit -l`). If the system drops it from its cache, the primary may lose its lease.\n\n")
	}
	fmt.Fprintln(out, "| etcd members | values | MB/s | in the slowest 10 s | p99 ms of 16 SETs | peak log head, MiB | head limit | raw etcd MB/s | raw disk MB/s | CPU steal |")
	fmt.Fprintln(out, "|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|")
	for _, members := range []int{1, 3} {
		for _, size := range []int{1 << 10, 64 << 10} {
			err := b.withServers(h, func() error {
				row, err := b.sustainRow(ctx, h, c, stores.StartEtcd(h, members, options), size)
				if err == nil {
					fmt.Fprintf(out, "| %d | %d KiB | %s |\n", members, size>>10, row)
				}
				return err
			})
			if err != nil {
				return fmt.Errorf("sustained writes with %d members: %w", members, err)
			}
		}
	}
	return nil
}

func (b *bencher) sustainRow(ctx context.Context, h *testenv.Program, c config, etcd *stores.Etcd, size int) (string, error) {
	// Left to itself the S3 server syncs nothing. The kernel then writes a gigabyte at once, and etcd's
	// syncs wait behind that for longer than a lease.
	s := startRedoubtNodeOn(h, c.redoubt, etcd, stores.StartVersityGW(h, "--enable-odirect"))
	l := load{addr: s.addr, clients: c.clients[0], pipeline: 16, writes: allWrites, keys: sustainData / size, size: size, random: true}
	before := readTicks()
	stopWatching := watchHead(ctx, s)
	got, err := b.keepUp(ctx, l, c.sustain, fmt.Sprintf("sustained writes, %d members, %d bytes", len(s.rest), size))
	head, headErr := stopWatching()
	if err := cmp.Or(err, headErr); err != nil {
		return "", err
	}
	stolen := readTicks().stolenSince(before)

	// The raw figures come last: the node's first compaction would have to go through all that was put.
	s.front.Terminate(ready)
	rawEtcd, rawDisk, err := rawRates(ctx, h, etcd, min(rawFor, c.sustain))
	return fmt.Sprintf("%.1f | %.1f | %s | %.1f | %.0f | %.1f | %.1f | %.0f %%",
		got.rate, got.lowest, millis(got.p99), head.most/(1<<20), head.limit/(1<<20), rawEtcd, rawDisk, 100*stolen), err
}

// sustained is what a long load has reached.
type sustained struct {
	rate, lowest float64 // MB/s: altogether, and in the slowest step
	p99          time.Duration
}

// keepUp runs the load for d, in steps of about sustainStep.
func (b *bencher) keepUp(ctx context.Context, l load, d time.Duration, what string) (sustained, error) {
	step := min(sustainStep, d)
	l.requests = l.clients * l.pipeline
	got, err := l.run(ctx)
	if err != nil {
		return sustained{}, err
	}
	all := sustained{lowest: math.Inf(1)}
	var written, took float64
	for took < d.Seconds() {
		l.requests = int(got.Ops*step.Seconds()) + 1
		if got, err = l.run(ctx); err != nil {
			return sustained{}, err
		}
		rate := got.Ops * float64(l.size) / 1e6
		written += float64(got.Requests) * float64(l.size) / 1e6
		took += float64(got.Requests) / got.Ops
		all = sustained{rate: written / took, lowest: min(all.lowest, rate), p99: max(all.p99, got.P99)}
		b.say("%s: %.0f s, %.1f MB/s", what, took, rate)
	}
	return all, nil
}

// headSize is in bytes.
type headSize struct{ most, limit float64 }

// watchHead looks at the node's head every headEvery, and a last time when it is stopped.
func watchHead(ctx context.Context, s *server) (stop func() (headSize, error)) {
	var size headSize
	look := func() error {
		info, err := s.login.info(ctx, s.addr)
		if err != nil {
			return err
		}
		now, err := strconv.ParseFloat(info["head_bytes"], 64)
		if err != nil {
			return err
		}
		size.most = max(size.most, now)
		size.limit, err = strconv.ParseFloat(info["head_limit_bytes"], 64)
		return err
	}
	end, ended := make(chan struct{}), make(chan error)
	go func() {
		var err error
		for last := false; err == nil && !last; err = look() {
			select {
			case <-time.After(headEvery):
			case <-end:
				last = true
			}
		}
		ended <- err
	}()
	return func() (headSize, error) {
		close(end)
		err := <-ended
		return size, err
	}
}

// rawRates is how many MB/s etcd and the disk take, each alone for d.
func rawRates(ctx context.Context, h *testenv.Program, etcd *stores.Etcd, d time.Duration) (ofEtcd, ofDisk float64, err error) {
	value := make([]byte, rawWrite)
	_, _ = rand.Read(value)
	cli := etcd.Client(h)
	ofEtcd, err = rawRate(d, func() error {
		_, err := cli.Put(ctx, "/probe/put", string(value))
		return err
	})
	if err != nil {
		return 0, 0, err
	}
	f, err := os.Create(filepath.Join(h.TempDir(), "disk-probe"))
	if err != nil {
		return 0, 0, err
	}
	defer f.Close()
	ofDisk, err = rawRate(d, func() error {
		if _, err := f.Write(value); err != nil {
			return err
		}
		return fdatasync(f)
	})
	return ofEtcd, ofDisk, err
}

// rawRate is how many MB/s write takes, which writes rawWrite bytes, for so long.
func rawRate(d time.Duration, write func() error) (float64, error) {
	start := time.Now()
	n := 0
	for ; time.Since(start) < d; n++ {
		if err := write(); err != nil {
			return 0, err
		}
	}
	return float64(n) * rawWrite / 1e6 / time.Since(start).Seconds(), nil
}

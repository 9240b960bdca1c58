package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	fullNodeMiB = 924 // at scale 1, without programMiB
	programMiB  = 100
	fullReaders = 200
	// fullReadBytes is the size, at scale 1, of the value that the readers ask for. Together they exceed the clients' budget.
	fullReadBytes = 5 << 20
)

// runFull measures how much of a node can go to data: it fills nodes to each share, and then gives them all other work at once.
func (b *bencher) runFull(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	sizeMiB := fullNodeMiB*c.scale + programMiB
	fmt.Fprintf(out, "\n## A full node\n\nA node of %.0f MiB is filled to maxmemory with payloads of %d bytes, loses nine in ten items at random, "+
		"and is filled again with larger ones. It then verifies its data, while four clients replace items and %d read %.1f MiB each. "+
		"The share is that of maxmemory in what remains of the node after %d MiB. Peaks are of anonymous resident memory.\n\n",
		sizeMiB, c.size, fullReaders, fullReadBytes*c.scale/(1<<20), programMiB)
	fmt.Fprint(out, "| data | share, % | maxmemory, MiB | peak while filled, MiB | peak while busy, MiB | of the node, % | replacements a second | verification |\n|---|--:|--:|--:|--:|--:|--:|---|\n")

	for _, kind := range thinnedKinds() {
		if !c.full.MatchString(kind.name) {
			continue
		}
		for _, share := range c.dataShares {
			b.say("a full node: %d %% of %s", share, kind.name)
			err := b.withServers(h, func() error {
				n := startFullNode(h, c, kind, sizeMiB, share)
				return n.measure(ctx, out)
			})
			if err != nil {
				return fmt.Errorf("%d %% of %s: %w", share, kind.name, err)
			}
		}
	}
	return nil
}

// fullNode is a node that one kind of data fills.
type fullNode struct {
	*server
	target    cluster.Target
	tb        testenv.TB
	kind      thinnedKind
	sizeMiB   float64
	share     int // percent
	maxmemory int64
	readBytes int

	// The items of the latest fill.
	first, items int
	payload      string
}

// startFullNode limits the node as an agent without cgroups does, so that a peak beyond its size is seen instead of killed.
func startFullNode(tb testenv.TB, c config, kind thinnedKind, sizeMiB float64, share int) *fullNode {
	n := &fullNode{tb: tb, kind: kind, sizeMiB: sizeMiB, share: share, readBytes: int(fullReadBytes * c.scale)}
	n.maxmemory = int64((sizeMiB-programMiB)*float64(share)/100) << 20
	n.payload = strings.Repeat("p", c.size*kind.times)

	etcd, store := stores.StartEtcd(tb, 1, stores.EtcdOptions{}), stores.StartVersityGW(tb)
	n.target = targetOf(tb, c.redoubt, etcd, store)
	flags := []string{"--maxmemory", strconv.FormatInt(n.maxmemory, 10), "--lease-ttl", "30s", "--auto-aof-rewrite-percentage", "0"}
	command, addr, _ := nodeCommand(tb, c.redoubt, etcd, store, append(flags, c.nodeFlags...)...)
	command.Env = append(command.Env, fmt.Sprintf("GOMEMLIMIT=%.0fMiB", 0.9*sizeMiB))
	n.server = &server{name: redoubtOne, addr: addr, front: testenv.Start(tb, command)}
	waitWritable(tb, n.server)
	return n
}

// measure runs the workload and prints its row.
func (n *fullNode) measure(ctx context.Context, out io.Writer) error {
	err := n.fillTwice(ctx)
	if err != nil {
		return err
	}
	filled, err := n.peakMiB()
	if err != nil {
		return err
	}

	perSecond, verification, err := n.keepBusy(ctx)
	if err != nil {
		return err
	}
	busy, err := n.peakMiB()
	if err != nil {
		return err
	}

	fmt.Fprintf(out, "| %s | %d | %d | %.0f | %.0f | %.0f | %.0f | %s |\n",
		n.kind.name, n.share, n.maxmemory>>20, filled, busy, 100*busy/n.sizeMiB, perSecond, verification)
	return nil
}

// fillTwice leaves scattered survivors of the first fill, whose free space the larger items of the second cannot use.
func (n *fullNode) fillTwice(ctx context.Context) error {
	err := n.kind.createIndex(ctx, n.server)
	if err != nil {
		return err
	}
	_, err = do(ctx, n.addr, "SET", "large", strings.Repeat("l", n.readBytes))
	if err != nil {
		return err
	}

	full := n.maxmemory / 100 * 98 // the replacements must not be refused
	n.items, err = n.kind.fill(ctx, n.server, n.first, n.payload, full)
	if err != nil {
		return err
	}
	err = n.kind.thin(ctx, n.server, n.first, n.items, n.payload)
	if err != nil {
		return err
	}

	n.first += n.items
	n.payload += n.payload[:len(n.payload)/2]
	n.items, err = n.kind.fill(ctx, n.server, n.first, n.payload, full)
	return err
}

// keepBusy writes and reads for as long as a verification takes. It returns the replacements per second, and the verification's result.
func (n *fullNode) keepBusy(ctx context.Context) (float64, string, error) {
	_, err := do(ctx, n.addr, "CONFIG", "SET", "verify-interval", "0", "verify-cpu-percent", "50")
	if err != nil {
		return 0, "", err
	}

	busy, stop := context.WithCancelCause(ctx)
	var clients sync.WaitGroup
	replaced := 0
	clients.Go(func() {
		for busy.Err() == nil {
			count, err := n.replaceSome(ctx)
			replaced += count
			if err != nil {
				stop(err)
			}
		}
	})
	clients.Go(func() {
		for busy.Err() == nil {
			err := n.readAtOnce(ctx)
			if err != nil {
				stop(err)
			}
		}
	})

	began := time.Now()
	result, err := n.verify(busy)
	if err != nil {
		stop(err)
	}
	ended := errors.New("the verification has ended")
	stop(ended)
	clients.Wait()

	if cause := context.Cause(busy); cause != ended {
		return 0, "", cause
	}
	return float64(replaced) / time.Since(began).Seconds(), result, nil
}

func (n *fullNode) verify(ctx context.Context) (result string, _ error) {
	said, code, err := testenv.Run(ctx, n.target.Command("verify", "--only", "memory"))
	switch {
	case err != nil:
		return "", err
	case code == 0:
		return "equal", nil
	case strings.Contains(said, "free memory"):
		return "no memory", nil
	}
	return "", fmt.Errorf("redoubt verify: %s", said)
}

// replaceSome deletes a random run of items and adds each again.
func (n *fullNode) replaceSome(ctx context.Context) (int, error) {
	count := min(n.items, 10_000)
	first := n.first + rand.IntN(n.items-count+1)
	// An item's two commands stay in order, because the pipelines of pour have an even length.
	return count, pour(ctx, n.addr, 2*count, func(i int) (string, [][]byte) {
		if i%2 == 0 {
			return itemCommand(n.kind.remove, first+i/2, n.payload)
		}
		return itemCommand(n.kind.add, first+i/2, n.payload)
	})
}

// readAtOnce has all readers ask for the large value, and then leaves the CPUs to the other work for a while.
func (n *fullNode) readAtOnce(ctx context.Context) error {
	began := time.Now()
	failures := make([]error, fullReaders)
	var readers sync.WaitGroup
	for i := range failures {
		readers.Go(func() { _, failures[i] = do(ctx, n.addr, "GET", "large") })
	}
	readers.Wait()

	time.Sleep(time.Since(began))
	return errors.Join(failures...)
}

// peakMiB leaves out the program text, which the kernel can reclaim.
func (n *fullNode) peakMiB() (float64, error) {
	peak, err := peakResidentMiB(n.front.PID())
	if err != nil {
		return 0, err
	}
	text, err := statusMiB(n.front.PID(), "RssFile")
	return peak - text, err
}

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	// churnMemory is the node's maxmemory at scale 1.
	churnMemory = 140 << 20
	// A phase writes about maxmemory of one kind of value, in bursts.
	burstEvery = 200 * time.Millisecond
	churnPhase = 30 * time.Second
)

// churnKinds alternate between collections and strings of different allocation classes. Their numbers of keys
// take about churnMemory.
func churnKinds() (kinds []rewrittenKind) {
	sizes := []int{1000, 1400, 200, 1800, 30_000, 3000, 100_000}
	for i, k := range rewrittenKinds() {
		size := sizes[i%len(sizes)]
		kinds = append(kinds, k, randomStrings(churnMemory/size, size))
	}
	return kinds
}

// runChurn keeps a node at maxmemory while the types and sizes of its values change. Random eviction leaves survivors
// of every phase scattered over its memory.
func (b *bencher) runChurn(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	maxmemory := int(churnMemory * c.scale)
	fmt.Fprintf(out, "\n## Memory under changing data\n\nA node with maxmemory %d MiB and allkeys-random. "+
		"Sizes are in MiB, at the end of each phase. Peaks and counts are since the start.\n\n", maxmemory>>20)
	fmt.Fprint(out, "| written | used | resident | peak resident | peak of a snapshot process | snapshots | evicted keys |\n|---|--:|--:|--:|--:|--:|--:|\n")
	return b.withServers(h, func() error {
		flags := append([]string{"--maxmemory", strconv.Itoa(maxmemory), "--maxmemory-policy", "allkeys-random"}, c.nodeFlags...)
		run := churn{node: startRedoubtNode(h, c.redoubt, stores.StartEtcd(h, 1, stores.EtcdOptions{}), flags...)}
		kinds := churnKinds()
		run.bursts = max(1, int(min(churnPhase, c.churn/time.Duration(len(kinds)))/burstEvery))
		tick := time.NewTicker(burstEvery)
		defer tick.Stop()
		for phase, began := 0, time.Now(); phase < len(kinds) || time.Since(began) < c.churn; phase++ {
			k := kinds[phase%len(kinds)]
			b.say("changing data: %s", k.name)
			if err := run.write(ctx, k, int(float64(k.keys)*c.scale), tick.C); err != nil {
				return fmt.Errorf("%s: %w", k.name, err)
			}
			if err := run.report(ctx, k.name, out); err != nil {
				return err
			}
		}
		return nil
	})
}

// churn is the state of runChurn.
type churn struct {
	node        *server
	bursts      int // in a phase
	nextKey     int
	snapshotMiB float64
}

// write adds new keys, one burst at each tick.
func (c *churn) write(ctx context.Context, k rewrittenKind, keys int, tick <-chan time.Time) error {
	burst := max(1, keys/c.bursts)
	for end := c.nextKey + keys; c.nextKey < end; c.nextKey += burst {
		<-tick
		if err := k.write(ctx, c.node, c.nextKey, burst, 0); err != nil {
			return err
		}
		c.snapshotMiB = max(c.snapshotMiB, largestChildMiB(c.node.front.PID()))
	}
	return nil
}

func (c *churn) report(ctx context.Context, phase string, out io.Writer) error {
	info, err := infoOf(ctx, c.node.addr)
	if err != nil {
		return err
	}
	var used, resident int64
	if _, err := fmt.Sscan(info["used_memory"]+" "+info["used_memory_rss"], &used, &resident); err != nil {
		return fmt.Errorf("INFO memory: %w", err)
	}
	peak, err := peakResidentMiB(c.node.front.PID())
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "| %s | %d | %d | %.0f | %.0f | %s | %s |\n", phase, used>>20, resident>>20, peak, c.snapshotMiB, info["rdb_saves"], info["evicted_keys"])
	return nil
}

// largestChildMiB is the highest peak among the running children of a process. Those that end meanwhile count as 0.
func largestChildMiB(parent int) (largest float64) {
	files, _ := filepath.Glob("/proc/[0-9]*/status")
	for _, file := range files {
		if status, _ := os.ReadFile(file); strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", parent)) {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			peak, _ := peakResidentMiB(pid)
			largest = max(largest, peak)
		}
	}
	return largest
}

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// changedOneIn is the share of the keys that change between the two snapshots.
const changedOneIn = 20

// runSnapshots measures `redoubt snapshot create`. The node that writes the log needs memory for the data.
func (b *bencher) runSnapshots(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	fmt.Fprintf(out, "\n## Creating a snapshot\n\nValues of %d bytes that do not compress, with an S3 server on the same machine; one run each.\n\n", b.size)
	fmt.Fprintln(out, "| data | MB | snapshot | peak RSS, MiB | CPU s | wall s |")
	fmt.Fprintln(out, "|---|--:|---|--:|--:|--:|")
	for _, mb := range c.snapshots {
		for _, fields := range []int{0, elements} {
			if err := b.withServers(h, func() error { return b.snapshotRows(ctx, h, c.redoubt, mb, fields, out) }); err != nil {
				return fmt.Errorf("snapshots of %d MB: %w", mb, err)
			}
		}
	}
	return nil
}

// snapshotRows measures hashes with a number of fields, or strings for 0.
func (b *bencher) snapshotRows(ctx context.Context, h *testenv.Program, bin string, mb, fields int, out io.Writer) error {
	etcd, store := stores.StartEtcd(h, 1, stores.EtcdOptions{}), stores.StartVersityGW(h)
	node := startRedoubtNodeOn(h, bin, etcd, store, "--auto-aof-rewrite-percentage", "0")
	keys, kind := mb*1_000_000/(len(keyName(0))+b.size), "strings"
	if fields > 0 {
		kind = fmt.Sprintf("hashes of %d fields", fields)
	}
	for round, step := range []struct {
		name  string
		every int
	}{{"first", 1}, {fmt.Sprintf("%d %% changed", 100/changedOneIn), changedOneIn}} {
		b.say("snapshots: %d MB of %s: %s: writing", mb, kind, step.name)
		err := pour(ctx, node.addr, keys/step.every, func(i int) (string, [][]byte) {
			return writeCommand(keyName(i*step.every), fileWord(i, round, b.size), fields)
		})
		if err != nil {
			return err
		}
		b.say("snapshots: creating it")
		cmd := exec.CommandContext(ctx, bin, append([]string{"snapshot", "create", "--temp-dir", h.TempDir()}, targetOf(h, bin, etcd, store).ClusterFlags()...)...)
		cmd.Env = append(os.Environ(), store.Env()...)
		began := time.Now()
		if said, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("snapshot create: %w\n%s", err, said)
		}
		p := cmd.ProcessState
		fmt.Fprintf(out, "| %s | %s | %s | %d | %.2f | %.1f |\n", kind, thousands(float64(mb)), step.name,
			maxRSS(p)>>20, (p.UserTime() + p.SystemTime()).Seconds(), time.Since(began).Seconds())
	}
	return nil
}

// writeCommand stores a value as a string, or divided among the fields of a hash.
func writeCommand(key, value []byte, fields int) (string, [][]byte) {
	if fields == 0 {
		return "SET", [][]byte{key, value}
	}
	args := [][]byte{key}
	for i := range fields {
		args = append(args, fmt.Append(nil, "f", i), value[i*len(value)/fields:(i+1)*len(value)/fields])
	}
	return "HSET", args
}

// maxRSS is the most bytes that an exited process had resident.
func maxRSS(p *os.ProcessState) int64 {
	peak := int64(p.SysUsage().(*syscall.Rusage).Maxrss)
	if runtime.GOOS == "darwin" {
		return peak
	}
	return peak << 10
}

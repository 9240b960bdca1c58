package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// fillKilobytes stores strings of 1000 bytes with their keys.
func fillKilobytes(db *keyspace.DB, n int) {
	const different = 1 << 20
	text := fileWord(0, 0, different+1000)
	for i := range n {
		key := keyName(i)
		db.SetString(key, text[i%different:][:1000-len(key)])
	}
}

// runStarts measures what waits for the size of the data, and what does not. It takes memory for the data twice.
func (b *bencher) runStarts(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	fmt.Fprint(out, "\n## Starts and failovers\n\nKeys and values of 1000 bytes, in a snapshot on an S3 server of the same machine; one run each.\n\n")
	fmt.Fprintln(out, "| data, MB | start until first write, s | new replica in sync, s | planned failover | kill -9 until next write, s |")
	fmt.Fprintln(out, "|--:|--:|--:|--:|--:|")
	for _, mb := range c.starts {
		if err := b.withServers(h, func() error { return b.startsRow(ctx, h, c.redoubt, mb, out) }); err != nil {
			return fmt.Errorf("starts with %d MB: %w", mb, err)
		}
	}
	return nil
}

func (b *bencher) startsRow(ctx context.Context, h *testenv.Program, bin string, mb int, out io.Writer) error {
	b.say("starts: making a snapshot of %d MB", mb)
	file := filepath.Join(h.TempDir(), "dump.rdb")
	if _, err := writeRDB(file, fillKilobytes, 1000*mb); err != nil {
		return err
	}
	etcd, store := stores.StartEtcd(h, 1, stores.EtcdOptions{}), stores.StartVersityGW(h)
	if err := errors.Join(importFile(ctx, h, bin, etcd, store, file), os.Remove(file)); err != nil {
		return err
	}
	until := func(what string, done func(context.Context) error) float64 {
		b.say("starts: waiting until %s", what)
		began := time.Now()
		testenv.Eventually(h, loadBound, what, done)
		return time.Since(began).Seconds()
	}
	first, firstAddr, _ := nodeCommand(h, bin, etcd, store)
	second, secondAddr, _ := nodeCommand(h, bin, etcd, store, "--node-id", "bench-1")
	writes := func(ctx context.Context) error { return probeWrite(ctx, firstAddr) }
	testenv.Start(h, first)
	started := until("the node takes writes", writes)
	replica := testenv.Start(h, second)
	loaded := until("the replica has all", func(ctx context.Context) error {
		info, err := infoOf(ctx, secondAddr)
		if err == nil && info["loading"] != "0" {
			err = errors.New("it is loading")
		}
		return err
	})
	var handover []string
	until("the replica leads", func(ctx context.Context) error {
		said, _, err := testenv.Run(ctx, targetOf(h, bin, etcd, store).Command("failover"))
		if handover = regexp.MustCompile(`^bench-1 .* after ([^;]+);`).FindStringSubmatch(said); handover == nil {
			return errors.Join(err, errors.New(said))
		}
		return nil
	})
	killed := time.Now()
	replica.Kill()
	until("the first takes writes again", writes)
	_, err := fmt.Fprintf(out, "| %s | %.1f | %.1f | %s | %.1f |\n", thousands(float64(mb)), started, loaded, handover[1], time.Since(killed).Seconds())
	return err
}

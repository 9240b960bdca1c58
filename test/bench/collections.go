package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A collectionKind is a number of equal collections. Each command adds a batch of elements to one.
type collectionKind struct {
	name           string
	keys, elements int // at scale 1, which multiplies the keys, or the elements of a single key
	batch          int
	// element is a format for a word of 14 bytes and a random number.
	command, options, element string
}

const integerMember = "%[2]d"

var manySortedSets = collectionKind{"sorted sets", 15_000, 200, 20, "ZADD", "", "%[2]d %[1]s"}

func collectionKinds() []collectionKind {
	const member, field, scored = "%[1]s", "%[1]s %[2]d", "%[2]d %[1]s"
	job := `name %[1]s opts {"attempts":3} timestamp 1760000%06[2]d delay 0 priority 0 data ` + strings.Repeat("d", 1200)
	return []collectionKind{
		{"one set", 1, 3_000_000, 20, "SADD", "", member},
		{"one hash", 1, 3_000_000, 20, "HSET", "", field},
		{"one sorted set", 1, 3_000_000, 20, "ZADD", "", scored},
		{"one list", 1, 3_000_000, 20, "RPUSH", "", member},
		{"one stream", 1, 1_000_000, 1, "XADD", " *", field},
		manySortedSets,
		{"sets", 15_000, 200, 20, "SADD", "", member},
		{"compact hashes", 15_000, 200, 20, "HSET", "", field},
		{"compact sorted sets", 30_000, 100, 20, "ZADD", "", scored},
		{"sets of integers", 15_000, 400, 20, "SADD", "", integerMember},
		{"hashes with expiring fields", 300_000, 5, 5, "HSETEX", " EX 3600 FIELDS 5", field},
		{"job hashes with 1.2 kB of data", 200_000, 1, 1, "HSET", "", job},
	}
}

func (k collectionKind) scaled(scale float64) collectionKind {
	if k.keys > 1 {
		k.keys = max(1, int(float64(k.keys)*scale))
	} else {
		k.elements = max(k.batch, int(float64(k.elements)*scale))
	}
	return k
}

// add returns the command that writes some elements of one key. They are numbered across all keys.
func (k collectionKind) add(first, count int) []byte {
	line := fmt.Appendf(nil, "%s %s%s", k.command, keyName(first/k.elements), k.options)
	for n := first; n < first+count; n++ {
		line = fmt.Appendf(append(line, ' '), k.element, fmt.Sprintf("m:%012d", n), rand.IntN(1_000_000))
	}
	return line
}

func (k collectionKind) fill(ctx context.Context, s *server) error {
	return pour(ctx, s.addr, k.keys*k.elements/k.batch, func(i int) (string, [][]byte) { return splitCommand(k.add(i*k.batch, k.batch)) })
}

// changes returns a generator of writes that each change something, and keep the size of the data about the same.
func (k collectionKind) changes() func() []byte {
	removal := map[string]string{"SADD": "SREM %[1]s m:%012[2]d", "RPUSH": "LPOP %[1]s", "XADD": "XTRIM %[1]s MAXLEN %[3]d"}[k.command]
	if k.element == integerMember {
		removal = "SPOP %[1]s"
	}
	count := 1
	if k.options != "" { // they may name the number of elements
		count = k.batch
	}
	n, removed := 0, false
	return func() []byte {
		if !removed {
			n = count * rand.IntN(k.keys*k.elements/count)
		}
		if removed = removal != "" && !removed; removed {
			return fmt.Appendf(nil, removal, keyName(n/k.elements), n, k.elements-1)
		}
		return k.add(n, count)
	}
}

// steadyWrites returns a load of collectionWrites, whose connections end with ctx.
func (k collectionKind) steadyWrites(ctx context.Context, s *server, writers, pipeline int, length time.Duration) paced {
	writes := paced{interval: time.Duration(writers*pipeline) * time.Second / collectionWrites, length: length}
	for range writers {
		writes.clients = append(writes.clients, pipelinedClient(ctx, s.addr, pipeline, k.changes()))
	}
	return writes
}

const (
	// collectionWrites is the rate of writes after the load, per second.
	collectionWrites = 5000
	// collectionsPhase is how long those last, and then the rest, at scale 1 and above.
	collectionsPhase = 30 * time.Second
)

// runCollections measures the memory of collections that are too large for a node's arenas.
func (b *bencher) runCollections(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	phase := time.Duration(float64(collectionsPhase) * min(c.scale, 1))
	fmt.Fprintf(out, "\n## Large collections\n\nGrowth of anonymous resident memory from an empty server, in MiB, without MEMORY PURGE. "+
		"After loading, each server takes %s writes a second for %v. The result is the highest reading in the last third of that time. The rest is as long.\n\n", thousands(collectionWrites), phase)
	fmt.Fprintf(out, "| data | keys × elements | %s | %s | Redoubt | ratio during the writes | ratio after a rest |\n|---|--:|--:|--:|--:|--:|--:|\n", redis8.name, valkey9.name)
	for _, k := range collectionKinds() {
		if k = k.scaled(c.scale); !c.collections.MatchString(k.name) {
			continue
		}
		err := b.withServers(h, func() error {
			b.say("large collections: %s", k.name)
			servers := []*server{redis8.startPlain(h, nil), valkey9.startPlain(h, nil)}
			if !c.redisOnly {
				servers = append(servers, startRedoubtNode(h, c.redoubt, stores.StartEtcd(h, 1, stores.EtcdOptions{}), c.nodeFlags...))
			}
			return k.measure(ctx, servers, phase, out)
		})
		if err != nil {
			return fmt.Errorf("%s: %w", k.name, err)
		}
	}
	if c.collections.MatchString(readsRow) {
		return b.withServers(h, func() error { return b.runCollectionReads(ctx, h, c, out) })
	}
	return nil
}

// measure fills the references and then the node, if there is one, and prints their row.
func (k collectionKind) measure(ctx context.Context, servers []*server, phase time.Duration, out io.Writer) (err error) {
	anonymous := func(s *server) float64 {
		mib, failed := statusMiB(s.front.PID(), "RssAnon")
		err = errors.Join(err, failed)
		return mib
	}
	var empty, written, rested [3]float64
	for i, s := range servers {
		empty[i] = anonymous(s)
		if err := k.fill(ctx, s); err != nil {
			return err
		}
	}
	load, loading := errgroup.WithContext(ctx)
	for _, s := range servers {
		load.Go(func() error {
			const writers, pipeline = 20, 10
			_, err := k.steadyWrites(loading, s, writers, pipeline, phase).run(loading)
			return err
		})
	}
	for pause, end := phase*2/3, time.Now().Add(phase); backoff.Sleep(loading, pause) == nil; pause = phase / 100 {
		for i, s := range servers {
			written[i] = max(written[i], anonymous(s)-empty[i])
		}
		if time.Now().After(end) {
			break
		}
	}
	if err := load.Wait(); err != nil {
		return err
	}
	if err := backoff.Sleep(ctx, phase); err != nil {
		return err
	}
	for i, s := range servers {
		rested[i] = anonymous(s) - empty[i]
	}
	ours := "- | - | -"
	if len(servers) > len(references) {
		ours = fmt.Sprintf("%.0f | %.2f | %.2f", written[2], written[2]/min(written[0], written[1]), rested[2]/min(rested[0], rested[1]))
	}
	if err == nil {
		fmt.Fprintf(out, "| %s | %d × %d | %.0f | %.0f | %s |\n", k.name, k.keys, k.elements, written[0], written[1], ours)
	}
	return err
}

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/test/stores"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// A collectionKind is a number of equal collections. Each command adds a batch of elements to one.
type collectionKind struct {
	name           string
	keys, elements int // at scale 1, which multiplies the keys, or the elements of a single key
	batch          int
	// element is a format for a word of 14 bytes and a random number.
	command, element string
}

var manySortedSets = collectionKind{"sorted sets", 15_000, 200, 20, "ZADD", "%[2]d %[1]s"}

func collectionKinds() []collectionKind {
	const member, field, scored = "%[1]s", "%[1]s %[2]d", "%[2]d %[1]s"
	job := `name %[1]s opts {"attempts":3} timestamp 1760000%06[2]d delay 0 priority 0 data ` + strings.Repeat("d", 1200)
	return []collectionKind{
		{"one set", 1, 3_000_000, 20, "SADD", member},
		{"one hash", 1, 3_000_000, 20, "HSET", field},
		{"one sorted set", 1, 3_000_000, 20, "ZADD", scored},
		{"one list", 1, 3_000_000, 20, "RPUSH", member},
		{"one stream", 1, 1_000_000, 1, "XADD", "* " + field},
		manySortedSets,
		{"sets", 15_000, 200, 20, "SADD", member},
		{"compact hashes", 15_000, 200, 20, "HSET", field},
		{"compact sorted sets", 30_000, 100, 20, "ZADD", scored},
		{"sets of integers", 15_000, 400, 20, "SADD", "%[2]d"},
		{"job hashes with 1.2 kB of data", 200_000, 1, 1, "HSET", job},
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

func (k collectionKind) fill(ctx context.Context, s *server) error {
	return pour(ctx, s.addr, k.keys*k.elements/k.batch, func(i int) (string, [][]byte) {
		line := fmt.Appendf(nil, "%s %s", k.command, keyName(i*k.batch/k.elements))
		for n := i * k.batch; n < (i+1)*k.batch; n++ {
			line = fmt.Appendf(append(line, ' '), k.element, fmt.Sprintf("m:%012d", n), rand.IntN(1_000_000))
		}
		return splitCommand(line)
	})
}

// collectionsRest is how long the servers are idle before the second reading, at scale 1 and above.
const collectionsRest = 30 * time.Second

// runCollections measures the memory of collections that are too large for a node's arenas.
func (b *bencher) runCollections(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	rest := time.Duration(float64(collectionsRest) * min(c.scale, 1))
	fmt.Fprintf(out, "\n## Large collections\n\nGrowth of anonymous resident memory from an empty server, in MiB, after %v of rest and without MEMORY PURGE.\n\n", rest)
	fmt.Fprintf(out, "| data | keys × elements | %s | %s | Redoubt | ratio | ratio right after the writes |\n|---|--:|--:|--:|--:|--:|--:|\n", redis8.name, valkey9.name)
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
			return k.measure(ctx, servers, rest, out)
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
func (k collectionKind) measure(ctx context.Context, servers []*server, rest time.Duration, out io.Writer) (err error) {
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
		written[i] = anonymous(s) - empty[i]
	}
	if err := backoff.Sleep(ctx, rest); err != nil {
		return err
	}
	for i, s := range servers {
		rested[i] = anonymous(s) - empty[i]
	}
	ours := "- | - | -"
	if len(servers) > len(references) {
		ours = fmt.Sprintf("%.0f | %.2f | %.2f", rested[2], rested[2]/min(rested[0], rested[1]), written[2]/min(written[0], written[1]))
	}
	if err == nil {
		fmt.Fprintf(out, "| %s | %d × %d | %.0f | %.0f | %s |\n", k.name, k.keys, k.elements, rested[0], rested[1], ours)
	}
	return err
}

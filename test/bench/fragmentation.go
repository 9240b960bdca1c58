package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// fragmentationMemory is maxmemory at scale 1.
const fragmentationMemory = 300 << 20

// A thinnedKind is data whose items can be deleted one by one. Its commands are formats for an item's number, that
// number modulo largeValues, and its payload.
type thinnedKind struct {
	name, add, remove string
	times             int    // multiplies the payload
	index             string // the arguments of FT.CREATE, if any
}

const largeValues = 50

func thinnedKinds() []thinnedKind {
	const (
		hash     = "HSET k:%[1]d id %[1]d state s%[2]d payload %[3]s"
		document = `JSON.SET k:%[1]d $ {"id":%[1]d,"state":"s%[2]d","payload":"%[3]s"}`
		del      = "DEL k:%[1]d"
	)
	return []thinnedKind{
		{"hashes of 3 fields", hash, del, 1, ""},
		{"50 large hashes", "HSET k:%[2]d %[1]d %[3]s", "HDEL k:%[2]d %[1]d", 1, ""},
		{"50 large sets", "SADD k:%[2]d %[1]d%[3]s", "SREM k:%[2]d %[1]d%[3]s", 1, ""},
		{"50 large sorted sets", "ZADD k:%[2]d %[1]d %[1]d%[3]s", "ZREMRANGEBYSCORE k:%[2]d %[1]d %[1]d", 1, ""},
		{"lists of 3 elements", "RPUSH k:%[1]d %[3]s %[3]s %[3]s", del, 1, ""},
		{"streams of 1 entry", "XADD k:%[1]d * payload %[3]s", del, 1, ""},
		{"strings", "SET k:%[1]d %[3]s", del, 1, ""},
		{"strings of ten times the size", "SET k:%[1]d %[3]s", del, 10, ""},
		{"JSON documents", document, del, 1, ""},
		{"indexed hashes", hash, del, 1, "i SCHEMA id NUMERIC state TAG"},
		{"indexed JSON documents", document, del, 1, "i ON JSON SCHEMA $.id NUMERIC $.state TAG"},
	}
}

// tunedDefrag makes a reference server defragment as early as a node, and with more effort.
var tunedDefrag = strings.Fields("--activedefrag yes --active-defrag-ignore-bytes 4mb --active-defrag-threshold-lower 5 " +
	"--active-defrag-threshold-upper 20 --active-defrag-cycle-min 25 --active-defrag-cycle-max 75")

// runFragmentation compares a node's memory with the sizing rule, while scattered survivors of each size of value remain.
func (b *bencher) runFragmentation(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	maxmemory := int64(fragmentationMemory * c.scale)
	fmt.Fprintf(out, "\n## Fragmentation\n\nEach server is filled to 90 %% of %d MiB with payloads of 500, 700, 1,000 and 1,400 bytes in turn, without a pause. "+
		"Between fills, nine in ten of the new items are deleted at random. The sizing rule allows %.0f MiB.\n\n", maxmemory>>20, float64(maxmemory>>20)/0.7+100)
	fmt.Fprint(out, "| data | server | resident MiB at the end | peak |\n|---|---|--:|--:|\n")
	for _, k := range thinnedKinds() {
		if !c.fragmentation.MatchString(k.name) {
			continue
		}
		err := b.withServers(h, func() error {
			var servers []*server
			if k.index == "" && !strings.HasPrefix(k.add, "JSON.") {
				servers = append(servers, redis8.start(h, ", tuned defragmentation", tunedDefrag...))
			}
			if !c.redisOnly {
				flags := append([]string{"--maxmemory", strconv.FormatInt(maxmemory, 10)}, c.nodeFlags...)
				node := startRedoubtNode(h, c.redoubt, stores.StartEtcd(h, 1, stores.EtcdOptions{}), flags...)
				node.name, servers = redoubtOne, append(servers, node)
			}
			for _, s := range servers {
				b.say("fragmentation: %s in %s", k.name, s.name)
				if err := k.measure(ctx, s, maxmemory*9/10, out); err != nil {
					return fmt.Errorf("%s in %s: %w", k.name, s.name, err)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// measure runs the workload and prints its row.
func (k thinnedKind) measure(ctx context.Context, s *server, full int64, out io.Writer) error {
	if err := k.createIndex(ctx, s); err != nil {
		return err
	}
	first, items, payload := 0, 0, ""
	for _, size := range []int{500, 700, 1000, 1400} {
		err := k.thin(ctx, s, first, items, payload)
		if err != nil {
			return err
		}
		first, payload = first+items, strings.Repeat("p", size*k.times)
		if items, err = k.fill(ctx, s, first, payload, full); err != nil {
			return err
		}
	}
	resident, err := statusMiB(s.front.PID(), "VmRSS")
	if err != nil {
		return err
	}
	peak, err := peakResidentMiB(s.front.PID())
	if err == nil {
		fmt.Fprintf(out, "| %s | %s | %.0f | %.0f |\n", k.name, s.name, resident, peak)
	}
	return err
}

func (k thinnedKind) createIndex(ctx context.Context, s *server) error {
	if k.index == "" {
		return nil
	}
	_, err := do(ctx, s.addr, "FT.CREATE", strings.Fields(k.index)...)
	return err
}

// thin deletes nine in ten of a fill's items, at random.
func (k thinnedKind) thin(ctx context.Context, s *server, first, items int, payload string) error {
	order := rand.New(rand.NewPCG(1, 0)).Perm(items)
	return pour(ctx, s.addr, items*9/10, func(i int) (string, [][]byte) { return itemCommand(k.remove, first+order[i], payload) })
}

// fill adds items until used_memory reaches full, and returns their number.
func (k thinnedKind) fill(ctx context.Context, s *server, first int, payload string, full int64) (items int, err error) {
	for {
		info, err := infoOf(ctx, s.addr)
		if err != nil {
			return 0, err
		}
		used, err := strconv.ParseInt(info["used_memory"], 10, 64)
		batch := int(full-used) / max(5*len(payload), 2500) // no item takes that much
		if err != nil || batch <= 0 {
			return items, err
		}
		if err := pour(ctx, s.addr, batch, func(i int) (string, [][]byte) { return itemCommand(k.add, first+items+i, payload) }); err != nil {
			return 0, err
		}
		items += batch
	}
}

func itemCommand(format string, item int, payload string) (string, [][]byte) {
	return splitCommand(fmt.Appendf(nil, format, item, item%largeValues, payload))
}

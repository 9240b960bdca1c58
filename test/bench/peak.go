package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// rewrites is how often each key is written again after its creation.
const rewrites = 4

// A rewrittenKind is a kind of value whose content changes while its size stays the same.
type rewrittenKind struct {
	name string
	keys int // at scale 1
	// commands write a key, in order. They contain no key: it is each one's first argument.
	commands []keyCommand
}

// A keyCommand's arguments depend on a number that differs for each key and version.
type keyCommand struct {
	name string
	args func(n int) [][]byte
}

func rewrittenKinds() []rewrittenKind {
	word := func(n, j int) string { return fmt.Sprintf("w%015x", uint64(8*n+j+1)*0x9e3779b97f4a7c15>>4) }
	eight := func(element func(n, j int) []string) func(int) [][]byte {
		return func(n int) (args [][]byte) {
			for j := range 8 {
				for _, s := range element(n, j) {
					args = append(args, []byte(s))
				}
			}
			return args
		}
	}
	words := eight(func(n, j int) []string { return []string{word(n, j)} })
	pairs := eight(func(n, j int) []string { return []string{"field" + strconv.Itoa(j), word(n, j)} })
	scored := eight(func(n, j int) []string { return []string{strconv.Itoa(n + j), word(0, j)} })
	document := func(n int) [][]byte {
		var fields []string
		for j := range 8 {
			fields = append(fields, fmt.Sprintf(`"field%d":%q`, j, word(n, j)))
		}
		return [][]byte{[]byte("$"), []byte("{" + strings.Join(fields, ",") + "}")}
	}
	none := func(int) [][]byte { return nil }
	return []rewrittenKind{
		{"hashes of 8 fields", 500_000, []keyCommand{{"HSET", pairs}}},
		randomStrings(30_000, 8192),
		{"counters", 1_000_000, []keyCommand{{"INCR", none}}},
		{"lists of 8 elements", 500_000, []keyCommand{{"DEL", none}, {"RPUSH", words}}},
		{"sets of 8 members", 500_000, []keyCommand{{"DEL", none}, {"SADD", words}}},
		{"sorted sets of 8 members", 500_000, []keyCommand{{"ZADD", scored}}},
		{"JSON documents of 8 fields", 500_000, []keyCommand{{"JSON.SET", document}}},
	}
}

// randomStrings are strings that do not compress.
func randomStrings(keys, size int) rewrittenKind {
	return rewrittenKind{fmt.Sprintf("strings of %d bytes", size), keys, []keyCommand{{"SET", func(n int) [][]byte {
		value, random := make([]byte, 0, size+8), rand.NewPCG(uint64(n), 0)
		for len(value) < size {
			value = binary.LittleEndian.AppendUint64(value, random.Uint64())
		}
		return [][]byte{value[:size]}
	}}}}
}

// write writes one version of count keys from the first on. A key's commands stay in order, because their number
// divides pourPipeline.
func (k rewrittenKind) write(ctx context.Context, s *server, first, count, version int) error {
	_, isReference := setupOf(s.name)
	return pour(ctx, s.addr, count*len(k.commands), func(i int) (string, [][]byte) {
		key, c := first+i/len(k.commands), k.commands[i%len(k.commands)]
		name, args := c.name, c.args(key+version*count)
		if name == "JSON.SET" && isReference {
			name, args = "SET", args[1:]
		}
		return name, append([][]byte{keyName(key)}, args...)
	})
}

// runPeak measures the most memory that each server ever holds while its keys are written and rewritten.
func (b *bencher) runPeak(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	fmt.Fprintf(out, "\n## Peak memory\n\nPeak resident memory of the server process in MiB, while each key is written and then rewritten %d times. "+
		"The reference servers have no persistence, and store JSON documents as strings. Medians of %d rounds.\n\n", rewrites, b.rounds)
	fmt.Fprintf(out, "| data | %s | %s | Redoubt | ratio |\n|---|--:|--:|--:|--:|\n", redis8.name, valkey9.name)
	starts := []func() *server{
		func() *server { return redis8.startPlain(h, nil) },
		func() *server { return valkey9.startPlain(h, nil) },
	}
	if !c.redisOnly {
		starts = append(starts, func() *server {
			return startRedoubtNode(h, c.redoubt, stores.StartEtcd(h, 1, stores.EtcdOptions{}), c.nodeFlags...)
		})
	}
	for _, k := range rewrittenKinds() {
		if !c.peak.MatchString(k.name) {
			continue
		}
		k.keys = max(1, int(float64(k.keys)*c.scale))
		peaks := make([][]float64, len(starts))
		for round := range b.rounds * len(starts) {
			i := round % len(starts)
			err := b.withServers(h, func() error {
				peak, err := b.peakWhileRewriting(ctx, starts[i](), k)
				peaks[i] = append(peaks[i], peak)
				return err
			})
			if err != nil {
				return err
			}
		}
		redis, valkey, ours := median(peaks[0]), median(peaks[1]), "- | -"
		if !c.redisOnly {
			ours = fmt.Sprintf("%.0f | %.2f", median(peaks[2]), median(peaks[2])/min(redis, valkey))
		}
		fmt.Fprintf(out, "| %d %s | %.0f | %.0f | %s |\n", k.keys, k.name, redis, valkey, ours)
	}
	return nil
}

func (b *bencher) peakWhileRewriting(ctx context.Context, s *server, k rewrittenKind) (mib float64, err error) {
	b.say("peak memory: %s in %s", k.name, s.name)
	if _, err := do(ctx, s.addr, "FLUSHALL"); err != nil { // the key of the first probe
		return 0, err
	}
	for version := range 1 + rewrites {
		if err := k.write(ctx, s, 0, k.keys, version); err != nil {
			return 0, fmt.Errorf("%s in %s: %w", k.name, s.name, err)
		}
	}
	keys, err := do(ctx, s.addr, "DBSIZE")
	if err != nil {
		return 0, err
	}
	if int(keys.Int()) != k.keys {
		return 0, fmt.Errorf("%s has %d of %d %s", s.name, keys.Int(), k.keys, k.name)
	}
	return peakResidentMiB(s.front.PID())
}

// peakResidentMiB is the kernel's high-water mark of a process's resident memory, which includes its program text.
func peakResidentMiB(pid int) (float64, error) { return statusMiB(pid, "VmHWM") }

// statusMiB reads a size from the status of a process.
func statusMiB(pid int, name string) (float64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	var kib float64
	_, field, _ := strings.Cut(string(status), name+":")
	if _, err := fmt.Sscan(field, &kib); err != nil {
		return 0, fmt.Errorf("%s of process %d: %w", name, pid, err)
	}
	return kib / 1024, nil
}

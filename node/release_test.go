package node

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/node/ops/admin"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// ask returns the reply to a request, which must be no error.
func ask(t *testing.T, client *commandtest.Client, args ...string) string {
	t.Helper()
	reply := string(client.Do(args...))
	if strings.HasPrefix(reply, "-") {
		t.Fatalf("%s: %s", args[0], reply)
	}
	return reply
}

// infoMemoryOf reads INFO memory.
func infoMemoryOf(t *testing.T, ask func(...string) string) map[string]int64 {
	t.Helper()
	fields := map[string]int64{}
	for line := range strings.Lines(ask("INFO", "memory")) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		if n, err := strconv.ParseInt(value, 10, 64); err == nil {
			fields[name] = n
		}
	}
	return fields
}

// TestMemoryOfDataIsTold: what data takes is in used_memory wherever it is, and after
// FLUSHALL and DEBUG RELOAD nothing of the old data stays.
func TestMemoryOfDataIsTold(t *testing.T) {
	testenv.Extended(t)
	const keys, size = 20_000, 1000
	n := startNode(t, nil)
	client := commandtest.Dial(t, n.Addr())
	ask := func(args ...string) string { return ask(t, client, args...) }
	before := infoMemoryOf(t, ask)
	fill := func() {
		for i := range keys / 100 {
			args := []string{"MSET"}
			for j := range 100 {
				args = append(args, fmt.Sprint("key", i, "-", j), strings.Repeat("v", size))
			}
			ask(args...)
		}
	}
	fill()
	ask("MEMORY", "PURGE")
	var after map[string]int64
	// Go's heap is that of the whole process, etcd's among it, and changes meanwhile.
	testenv.Eventually(t, testenv.Patience, "memory tells of the data", func(context.Context) error {
		heap := admin.HeapBytes()
		after = infoMemoryOf(t, ask)
		if got := after["allocator_allocated"] - int64(heap); got < keys*size*9/10 {
			return fmt.Errorf("allocator_allocated has %d bytes outside the heap, for %d", got, keys*size)
		}
		return nil
	})
	for _, name := range []string{"used_memory", "used_memory_dataset"} {
		if grown := after[name] - before[name]; grown < keys*size {
			t.Errorf("%s grew by %d for %d bytes", name, grown, keys*size)
		}
	}
	if after["allocator_active"] < after["allocator_allocated"] || after["allocator_resident"] < after["allocator_active"] {
		t.Errorf("%v", after)
	}
	small := func(what string, most int64) {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, what, func(context.Context) error {
			n.engine.Lock()
			defer n.engine.Unlock()
			s := n.engine.Keyspace().ArenaStats()
			if s.Mapped > most {
				return fmt.Errorf("arenas: %+v", s)
			}
			return nil
		})
	}
	const whole = keys * size * 9 / 8
	ask("DEBUG", "RELOAD")
	small("the data once", whole)
	ask("FLUSHALL")
	small("nothing after FLUSHALL", 1<<20)
	fill()
	for i := range keys / 100 {
		args := []string{"DEL"}
		for j := range 100 {
			args = append(args, fmt.Sprint("key", i, "-", j))
		}
		ask(args...)
	}
	small("nothing after DEL", 1<<20)
}

package node

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
)

// writeAndThin writes strings of one size, and deletes a random share of them.
func writeAndThin(c *commandtest.Talker, total, size int, share float64) {
	const script = `EVAL "for i = 1, %d do redis.call('SETRANGE', '%[2]d:' .. i, %[2]d - 1, 'v') ` +
		`if math.random() < %[3]f then redis.call('DEL', '%[2]d:' .. i) end end return 1" 0`
	c.Expect([2]string{fmt.Sprintf(script, total/size, size, share), ":1"})
}

// arenaWaste is the resident memory of a node's arenas that holds no data.
func arenaWaste(n *Node) int64 {
	n.engine.Lock()
	defer n.engine.Unlock()
	s := n.engine.Keyspace().ArenaStats()
	return s.Resident - s.Allocated
}

func TestFreedMemoryComesBack(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		primary := s.start(nil)
		replica := s.addReplica(primary, "n2", nil)
		c := dialerOf(primary).Talk(t, primary.Addr())
		writeAndThin(c, 10e6, 1000, 0.9)
		writeAndThin(c, 10e6, 1400, 0.9)
		writeAndThin(c, 10e6, 1800, 0)
		expectPipeline(t, c, "WAIT 1 0", ":1")
		awaitTrue(t, "both nodes to return memory", func() bool { return max(arenaWaste(primary), arenaWaste(replica)) < 5<<20 })

		idle := func() bool { return strings.Contains(c.Get("INFO stats"), "active_defrag_hits:0") }
		if idle() {
			t.Error("INFO counts no moves")
		}
		expectPipeline(t, c, "CONFIG SET activedefrag no; CONFIG RESETSTAT", "+OK; +OK")
		writeAndThin(c, 10e6, 1800, 0.9)
		if time.Sleep(3 * releaseEvery); !idle() || arenaWaste(primary) < 8e6 {
			t.Error("activedefrag no has no effect")
		}
		expectPipeline(t, c, "MEMORY PURGE", "+OK")
		awaitTrue(t, "MEMORY PURGE to return memory", func() bool { return arenaWaste(primary) < 2<<20 })
	})
}

// slowBuffer lets defragmentation run after each write.
type slowBuffer struct{ bytes.Buffer }

func (b *slowBuffer) Write(p []byte) (int, error) {
	time.Sleep(2 * releaseEvery)
	return b.Buffer.Write(p)
}

func TestDefragmentationWaitsForSnapshotFromMemory(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		primary := s.start(nil)
		replica := s.addReplica(primary, "n2", func(c *Config) { c.ForceDefrag = true })
		c, random := dialerOf(primary).Talk(t, primary.Addr()), rand.NewChaCha8([32]byte{})
		const keys = 500
		value := make([]byte, 2000)
		for i := range keys {
			random.Read(value)
			expectPipeline(t, c, fmt.Sprintf("SET %d %x", i, value), "+OK")
		}
		expectPipeline(t, c, "WAIT 1 0", ":1")
		awaitTrue(t, "records to move", func() bool { return replica.defrag.Stats().Moved > 0 })
		var file slowBuffer
		found, err := replica.admin.DumpTo(&file)
		if err != nil {
			t.Fatal(err)
		}
		ks := keyspace.New(keyspace.Config{})
		if _, err := rdb.Load(&file, ks, rdb.LoadOptions{Size: int64(file.Len())}); err != nil || ks.Len() != keys || ks.Digest().String() != found.Digest {
			t.Errorf("%d keys of digest %s, want %s; %v", ks.Len(), ks.Digest(), found.Digest, err)
		}
	})
}

package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/node/ops/snapshotter"
)

// The data is small now, but a replay outgrows the free memory, as when much was written and then deleted. The
// child is stopped; a replica then uses its own data, and a primary says what to do.
func TestSnapshotChildIsHeldToFreeMemory(t *testing.T) {
	// dd fills one buffer of 300 MiB, and exits when it has done so often enough.
	c, dir := snapshotProgram(t, `rmdir busy
case "$*" in *--from-stdin*) exec cat > data;; esac
exec dd if=/dev/zero of=/dev/null bs=300M count=200`)
	c.LogPercentage = 0 // the test makes the snapshots
	primary := startNode(t, func(cfg *Config) { cfg.Snapshots = c })
	cfg := primary.cfg
	cfg.NodeID, cfg.Listen, cfg.Metrics = "r", "127.0.0.1:0", nil
	replica := runNode(t, cfg)
	waitRole(t, replica, RoleReplica)
	place, err := primary.shard.BecomeSnapshotter(t.Context(), "test")
	if err != nil {
		t.Fatal(err)
	}
	defer place.Close()
	try := func(n *Node) (dumped int, err error) {
		s := n.newSnapshotter()
		s.FreeMemory = func() int64 { return autosnap.Reserve + 1<<20 }
		err = s.Create(t.Context(), place)
		data, _ := os.ReadFile(filepath.Join(dir, "data"))
		return len(data), err
	}
	if dumped, err := try(primary); !errors.Is(err, snapshotter.ErrChildMemory) || !strings.Contains(err.Error(), "run `redoubt snapshot create` on another machine") || dumped > 0 {
		t.Errorf("primary: %v, and %d bytes of its data", err, dumped)
	}
	if dumped, err := try(replica); err != nil || dumped == 0 {
		t.Errorf("replica: %v, and %d bytes of its data", err, dumped)
	}
}

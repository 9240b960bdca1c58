package gigabytes

import (
	"fmt"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/cluster"
)

// The rules of docs/operating/sizing.md.
const (
	roomToGrow  = 1.2 // maxmemory for each byte of data, as in its example
	dataShare   = 0.7
	nodeReserve = 100 << 20
	nodesShare  = 0.75    // of a server below 19 GiB
	diskReserve = 8 << 30 // for etcd, and the space that jobs leave free
)

const (
	diskRate        = 125e6 // that of a cloud volume
	neighbourMemory = 256 << 20
	manyShards      = 3
	// smallestServer applies below 400 MB, where a quarter of a server has no room for etcd and the control plane.
	smallestServer = 1536 << 20
)

// nodeMemory is a whole number of MiB.
func nodeMemory(size int64, shards int) int64 {
	maxmemory := float64(size) * roomToGrow / float64(shards)
	return (int64(maxmemory/dataShare) + nodeReserve) >> 20 << 20
}

// serverMemory has room for one copy of the data, in one shard or in several, and for a node of the small cluster.
// So shop fills two servers, and a new cluster the third.
func serverMemory(size int64) int64 {
	nodes := manyShards*nodeMemory(size, manyShards) + neighbourMemory
	const rounding = 2 << 20 // the server rounds its nodes' share down
	return max(smallestServer, int64(float64(nodes)/nodesShare)+rounding)
}

func newHardware(t *testing.T, size int64) cluster.Hardware {
	return cluster.NewHardware(t, serverMemory(size), 2*size+diskReserve, diskRate)
}

// patience bounds each command and each wait, against hangs. On a slow machine, an undo handles less than 3 MB/s.
func patience(size int64) time.Duration {
	return cluster.Patience + time.Duration(size/15e5)*time.Second
}

// checkDiskRate fails if the throttle has no effect on a machine's buffered writes. Load can only slow them further.
func checkDiskRate(t *testing.T, m *cluster.Machine) {
	began := time.Now()
	m.Shell(fmt.Sprintf("dd if=/dev/zero of=probe bs=1MB count=%d; sync --file-system probe; rm probe", int(diskRate/1e6)))
	took := time.Since(began)
	t.Logf("the disk of %s writes %.0f MB/s", m.Name, diskRate/1e6/took.Seconds())
	if took < 750*time.Millisecond { // the throttle allows a short burst
		t.Fatalf("it should write at most %.0f MB/s", diskRate/1e6)
	}
}

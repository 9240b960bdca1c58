package operator

import (
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestPausesOfEtcdWithoutS3(t *testing.T) {
	testenv.Exhaustive(t)
	if isolate(t) {
		runCampaign(t, "etcd-pauses")
	}
}

// pauseEtcdRepeatedly freezes all of etcd's members for three leases, three times, while no node can reach the bucket.
// If each pause made the primary reload, the second would leave shop without a node.
func pauseEtcdRepeatedly(w *world) {
	const pause = 6 * time.Second
	w.await(healthCheck, "shop's nodes stay where they are", w.east.settled)
	writer, stop := w.writeThroughSidecar()
	defer stop()
	for _, m := range w.east.machines {
		w.network.Cut(m.Host.Address, w.east.s3Address)
	}
	for range 3 {
		w.signalEtcd(syscall.SIGSTOP)
		time.Sleep(pause) // the length of the fault
		w.signalEtcd(syscall.SIGCONT)
		w.awaitWriters([]*timedWriter{writer})
		w.t.Logf("  etcd paused for %v, and writes through a sidecar for %.1f s", pause, time.Duration(writer.longest.Swap(0)).Seconds())
	}
}

func (w *world) signalEtcd(sig syscall.Signal) {
	for _, m := range w.east.machines {
		signalAll(m.Host.Processes(cluster.EtcdMember), sig)
	}
}

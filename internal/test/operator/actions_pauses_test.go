package operator

import (
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/internal/app/machine/home"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

func TestPausesOfEtcdWithoutS3(t *testing.T) {
	testenv.Exhaustive(t)
	if isolate(t, testenv.Redoubt) {
		runCampaign(t, "etcd-pauses")
	}
}

// pauseEtcdRepeatedly freezes all of etcd's members for three leases, three times, while no node can reach the bucket.
// If each pause made the primary reload, the second would leave shop without a node.
func pauseEtcdRepeatedly(w *world) {
	const pause = 6 * time.Second
	w.await(healthCheck, "shop's nodes stay where they are", w.east.settled)
	sidecar, address := w.startSidecar()
	defer sidecar.Kill()
	writer := &timedWriter{route: "a sidecar", client: redis.NewClient(&redis.Options{Addr: address, Username: "shop", Password: w.password})}
	defer writer.client.Close()
	defer repeat(100*time.Millisecond, writer.write)()
	w.awaitWriters([]*timedWriter{writer})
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
		text, err := os.ReadFile(m.Dir.Path(home.Run + "/etcd.pid"))
		w.must(err)
		pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
		if err != nil || pid <= 1 {
			w.Fatalf("the etcd member of %s has no PID: %q", m.Name, text)
		}
		w.must(syscall.Kill(pid, sig))
	}
}

//go:build kube

package helm

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

// countThroughRelays loses the primary's machine and then deletes the next primary, while clients count through the
// chart's relay and the example's sidecar.
func (r *release) countThroughRelays() {
	machine := r.machineOf(r.primary())
	r.kubectl("cordon", machine)
	r.replaces(0, func() { r.set("relay.enabled=true") })
	sidecar := r.file(strings.NewReplacer(
		"registry.example.com/redoubt:1.0.0", "images.invalid/redoubt:current",
		"registry.example.com/app:1.0.0", "images.invalid/redoubt:pause",
		"--listen=127.0.0.1", "--listen=0.0.0.0", // the client is outside the pod
	).Replace(read(r.t, "sidecar.yaml")))
	r.kubectl("apply", "-f", sidecar)
	r.settle()
	r.kubectl("uncordon", machine)

	service, password := r.endpoint("shop-redoubt-relay")
	pod := r.kubectl("get", "pods", "--selector=app=app", "-o=jsonpath={.items[0].status.podIP}:6379")
	r.whileCounting(service, password, func() {
		r.whileCounting(pod, password, func() {
			r.loseMachine()
			r.deletePod()
		})
	})
	r.kubectl("delete", "-f", sidecar)
	r.set("relay.enabled=false")
}

// whileCounting requires that INCR returns 1 to n before, during and after change, to a client that never resends.
func (r *release) whileCounting(addr, password string, change func()) {
	client := r.connect(redis.NewClient(&redis.Options{Addr: addr, Password: password, MaxRetries: -1, ReadTimeout: kubePatience}))
	var count atomic.Int64
	var counting sync.WaitGroup
	defer counting.Wait()
	ctx, stop := context.WithCancel(r.t.Context())
	defer stop()
	counting.Go(func() {
		for pace := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-pace {
			if n, err := client.Incr(r.t.Context(), addr).Result(); n != count.Add(1) {
				r.t.Errorf("INCR %d through %s returned %d, %v", count.Load(), addr, n, err)
				return
			}
		}
	})
	awaitReply := func() {
		before := count.Load()
		r.until("a reply through "+addr, func() bool { return r.t.Failed() || count.Load() > before })
	}
	awaitReply()
	change()
	awaitReply()
	r.t.Logf("counted to %d through %s", count.Load(), addr)
}

package helm

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestJobRecoversALostEtcd deletes all of etcd's volumes before anything is sealed, so only the nodes have the write.
func TestJobRecoversALostEtcd(t *testing.T) {
	s3 := stores.StartVersityGW(t)
	h := newHost(t, render(t, valuesFor(s3), "--set=config.lease-ttl=5s,config.segment-age=1h,job={recover,--all,--yes}"))
	h.addSecret("s3", s3.Env()...)
	start := func(key string) []*pod {
		pods := h.startAll(key)
		for _, p := range pods {
			must(t, p.Ready(patience, p.ready))
		}
		return pods
	}
	members, nodes := start("StatefulSet/shop-redoubt-etcd"), start("Deployment/shop-redoubt")
	client := connect(t, h.through("shop-redoubt", nodes[0]), h.secret("shop-redoubt-auth")["password"], nil)
	write := func(key string) {
		testenv.Eventually(t, patience, "a write", func(ctx context.Context) error { return client.Set(ctx, key, "v", 0).Err() })
	}
	write("before")

	for _, p := range members {
		p.Kill()
	}
	for _, p := range members {
		data := h.volume(p.Metadata.Name, "data")
		_, err := os.Stat(data)
		must(t, errors.Join(err, os.RemoveAll(data)))
	}
	start("StatefulSet/shop-redoubt-etcd")
	job := h.startAll("Job/shop-redoubt-job")[0]
	if code := job.Wait(2 * patience); code != 0 || !strings.Contains(job.Log(), "No acknowledged write was lost") {
		t.Fatalf("the Job exited with status %d", code)
	}
	write("after")
	if got, err := client.Get(t.Context(), "before").Result(); got != "v" {
		t.Errorf("the write from before the loss: %q, %v", got, err)
	}
}

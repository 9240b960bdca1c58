package helm

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestTwoReleasesAsAPair promotes the standby while the primary region's mirror is down.
func TestTwoReleasesAsAPair(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	s3 := stores.StartVersityGW(t)
	release := func(own, other string, more ...string) *host {
		values := fmt.Sprintf("--set=nodes=1,config.segment-age=1s,etcd.endpoints={%s},store.url=%s,mirror.url=%s,mirror.endpoint=%s,mirror.pathStyle=true",
			stores.StartEtcd(t, 1, stores.EtcdOptions{}).Endpoints()[0], s3.URL(own), s3.URL(other), s3.Endpoint)
		h := newHost(t, render(t, append(more, valuesFor(s3), values)...))
		h.addSecret("s3", s3.Env()...)
		return h
	}
	start := func(h *host, deployment string) *pod {
		p := h.startAll("Deployment/" + deployment)[0]
		must(t, p.Ready(patience, p.ready))
		return p
	}
	client := func(h *host, p *pod) *redis.Client {
		return connect(t, h.addr(p.Metadata.Name, "node"), h.secret("shop-redoubt-auth")["password"], nil)
	}
	east := release("east", "west")
	west := release("west", "east", fmt.Sprintf("--set=job={standby,create,--from=%s,--from-endpoint=%s,--from-path-style}", s3.URL("east"), s3.Endpoint))
	primary := start(east, "shop-redoubt")
	old := client(east, primary)
	testenv.Eventually(t, patience, "a write", func(ctx context.Context) error { return old.Set(ctx, "k", "v", 0).Err() })
	mirror := start(east, "shop-redoubt-mirror")
	must(t, get(t.Context(), "http://"+east.through("shop-redoubt-mirror-metrics", mirror)+"/metrics", east.secret("shop-redoubt-metrics")["token"]))
	if code := west.startAll("Job/shop-redoubt-job")[0].Wait(patience); code != 0 {
		t.Fatalf("standby create ended with %d", code)
	}
	standby := start(west, "shop-redoubt")
	next := client(west, standby)
	testenv.Eventually(t, patience, "the copy", func(ctx context.Context) error { return next.Get(ctx, "k").Err() })

	mirror.Kill()
	_, err := west.exec(standby, "redoubt", "promote", "--allow-data-loss", "--yes")
	must(t, err)
	testenv.Eventually(t, patience, "only the west accepts writes", func(ctx context.Context) error {
		if !strings.Contains(old.Info(ctx, "redoubt").Val(), "region_mode:fenced") || old.Set(ctx, "k", "lost", 0).Err() == nil {
			return errors.New("the east is not fenced")
		}
		return next.Set(ctx, "k", "w", 0).Err()
	})
}

package fleet_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestPreflightReachesItsHost(t *testing.T) {
	t.Parallel()
	f, cli, _ := open(t, fleet.Options{})
	reg, check := register(t, f, host("h1", "one")), fleet.Preflight{Cluster: "shop", Timeout: time.Minute}
	if _, err := f.Preflight(t.Context(), "h1", check); !errors.Is(err, fleet.ErrNoPreflights) {
		t.Fatalf("an older agent: %v", err)
	}
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	serving.Go(func() {
		reg.ServePreflights(t.Context(), func(ctx context.Context, p fleet.Preflight) fleet.PreflightResult {
			if p.Cluster == "hangs" {
				<-ctx.Done()
			}
			return fleet.PreflightResult{KeyID: p.Cluster}
		})
	})
	answers := func(when string) {
		testenv.Eventually(t, testenv.Patience, "an answer "+when, func(ctx context.Context) error {
			got, err := f.Preflight(ctx, "h1", check)
			if err == nil && got.KeyID != check.Cluster {
				t.Errorf("got %+v", got)
			}
			return err
		})
	}
	answers("at first")
	if _, err := f.Preflight(t.Context(), "h1", fleet.Preflight{Cluster: "hangs"}); !errors.Is(err, fleet.ErrNoAnswer) {
		t.Errorf("a check that hangs: %v", err)
	}
	answers("while another check hangs")
	_, err := cli.Delete(t.Context(), "/redoubt-control/preflight/", clientv3.WithPrefix())
	must(t, err)
	answers("after etcd has lost the offer")
}

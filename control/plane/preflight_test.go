package plane

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestLogIsCheckedForAnOlderAgent(t *testing.T) {
	testenv.NeedsPrograms(t)
	t.Parallel()
	s3 := stores.StartVersityGW(t)
	p := &Plane{fleet: fleet.Open(stores.StartEtcd(t, 1, stores.EtcdOptions{}).Client(t), fleet.Options{TTL: time.Minute})}
	p.cfg.Backup.Store = s3segments.Config{URL: s3.URL("prod"), Endpoint: s3.Endpoint, Region: s3.Region, PathStyle: true, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey}
	host, err := p.fleet.Register(t.Context(), fleet.Host{ID: "a", Instance: "one", AZ: "a", Address: "127.0.0.1", Started: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = host.Close() })

	// The bucket is empty, so only a check on this machine finds a loss.
	answers := map[string]fleet.PreflightResult{"older": {}, "current": {LogChecked: true}, "keyless": {KeyError: "no key"}}
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	serving.Go(func() {
		host.ServePreflights(t.Context(), func(_ context.Context, check fleet.Preflight) fleet.PreflightResult { return answers[check.Cluster] })
	})
	run := func(ctx context.Context, cluster string) (fleet.PreflightResult, error) {
		return p.preflightOn(ctx, "a", fleet.Preflight{
			Cluster: cluster, Shards: []int{0}, Timeout: testenv.Patience, Sealed: map[int]uint64{0: 7}, LogTimeout: testenv.Patience,
		})
	}
	testenv.Eventually(t, testenv.Patience, "the agent's own answer", func(ctx context.Context) error {
		if got, err := run(ctx, "current"); err != nil || got != answers["current"] {
			return fmt.Errorf("%+v, %v", got, err)
		}
		return nil
	})
	if got, err := run(t.Context(), "keyless"); err != nil || got != answers["keyless"] {
		t.Errorf("an agent's failure: %+v, %v", got, err)
	}
	if got, err := run(t.Context(), "older"); err != nil || !strings.Contains(got.Loss, "1 to 7") {
		t.Errorf("an agent that ignores the log: %+v, %v", got, err)
	}
}

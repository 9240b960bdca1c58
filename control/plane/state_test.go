package plane

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/controlstate"
	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestLeaderHaltsWhenEtcdLosesTheState(t *testing.T) {
	etcd, s3 := stores.StartEtcd(t, 1, stores.EtcdOptions{}).Client(t), stores.StartVersityGW(t)
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	backup, err := controlstate.Open(ctx, controlstate.Config{Etcd: etcd, Keys: keytest.Open(t, keytest.File(t)), Store: s3segments.Config{
		URL: s3.URL("prod"), Endpoint: s3.Endpoint, PathStyle: true, Region: s3.Region, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey,
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer backup.Close()
	p, err := Open(ctx, Config{Etcd: etcd, State: controlstate.NewKeeper(backup)})
	if err = errors.Join(err, backup.Save(ctx)); err != nil {
		t.Fatal(err)
	}
	err = p.unlessHalted(ctx, func(work context.Context) error {
		if _, err := etcd.Delete(ctx, "/", clientv3.WithPrefix()); err != nil {
			return err
		}
		<-work.Done()
		return context.Cause(work)
	})
	if !errors.Is(err, controlstate.ErrHalted) {
		t.Errorf("the work ended with %v", err)
	}
	if _, err := (savedResources{resources{Store: p.store}, p.cfg.State}).Cluster(ctx, "shop"); !errors.Is(err, controlstate.ErrHalted) {
		t.Errorf("a pass over a cluster: %v", err)
	}
	var reporter sync.WaitGroup
	defer reporter.Wait()
	defer cancel()
	fence := reconcile.Fence{Key: "absent"}
	p.recordFinding(ctx, fence, health.DifferingKey, "main")
	reporter.Go(func() { p.reportHalts(ctx, fence) })
	for found := (health.ControlFindings{}); found.Halted == "" || len(found.Differing) != 1; found = health.GatherNodes(ctx, etcd).Control {
		if backoff.Sleep(ctx, 10*time.Millisecond) != nil {
			t.Fatalf("health has %+v", found)
		}
	}
	if differing := p.differingEtcds(ctx, []string{"main"}); len(differing) > 0 {
		t.Errorf("%v still differ", differing)
	}
	brief, cancel := context.WithTimeout(ctx, haltPoll)
	defer cancel()
	if p.unlessHalted(brief, func(context.Context) error { return nil }) == nil {
		t.Error("the work began again")
	}
}

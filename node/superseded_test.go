package node

import (
	"context"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
)

// withoutModes is a Watcher that never reports a change of a shard's mode.
type withoutModes struct{ clientv3.Watcher }

func (w withoutModes) Watch(ctx context.Context, key string, opts ...clientv3.OpOption) clientv3.WatchChan {
	all, filtered := w.Watcher.Watch(ctx, key, opts...), make(chan clientv3.WatchResponse)
	go func() { // ends with ctx
		defer close(filtered)
		for resp := range all {
			resp.Events = slices.DeleteFunc(resp.Events, func(e *clientv3.Event) bool { return strings.HasSuffix(string(e.Kv.Key), "/sealed") })
			select {
			case filtered <- resp:
			case <-ctx.Done():
				return
			}
		}
	}()
	return filtered
}

func TestFreshReadIsRefusedBeforeTheWatchReportsAPromotion(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		lag := func(cfg *Config) { cfg.Etcd.Watcher = withoutModes{cfg.Etcd.Watcher} }
		primary := s.start(lag)
		replica := s.addReplica(primary, "n2", lag)
		reader := dialerOf(replica).Talk(t, replica.Addr())
		reader.Ask("READONLY")
		reader.Ask("CLIENT FRESH ON")
		if got := reader.Ask("EXISTS k"); got != ":0" {
			t.Fatalf("before the promotion: %s", got)
		}

		if err := primary.region.modes().Fence(t.Context(), 2); err != nil {
			t.Fatal(err)
		}
		if replica.region.Follows() {
			t.Fatal("the replica has learned of the promotion by another way")
		}
		if got := reader.Ask("EXISTS k"); !strings.Contains(got, "this cluster is a standby") {
			t.Errorf("after the promotion: %s", got)
		}
	})
}

func TestStandbyLearnsFromTheRecordThatItWasThePrimary(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		ctx, cfg := t.Context(), s.config("n1")
		shard := etcdfence.Open(cfg.Etcd, cfg.Cluster, 0, etcdfence.Options{})
		if err := (etcdfence.Modes{Shard: shard}).Create(ctx, 2); err != nil {
			t.Fatal(err)
		}
		n := runNode(t, cfg)
		awaitTrue(t, "a leader", func() bool { return n.leading.Load() != nil })
		if n.region.WasPrimary() {
			t.Fatal("a standby without a record counts as a former primary")
		}

		record := &pairing.Record{Format: 1, Number: 1, Generation: 2, Phase: pairing.Following, Region: "here", Peer: "other"}
		if err := pairstore.Publish(ctx, cfg.Etcd, cfg.Cluster, record); err != nil {
			t.Fatal(err)
		}
		awaitTrue(t, "the running node to read the record", n.region.WasPrimary)

		t.Log("a starting node knows it before it loads any data")
		state, err := shard.State(ctx)
		if err != nil {
			t.Fatal(err)
		}
		starting := region{regionEnv: newRegionEnv(n)}
		if err := starting.prepareLoad(ctx, state); err != nil || !starting.WasPrimary() {
			t.Errorf("was the primary: %v, %v", starting.WasPrimary(), err)
		}
	})
}

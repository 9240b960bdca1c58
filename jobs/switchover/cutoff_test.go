package switchover

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

func TestStandbyRefusesATimeThatItHasNotReached(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		c := b.cfg.Cluster
		create := func(at time.Time) error {
			_, err := c.Snapshots.Create(b.ctx, snapshot.CreateOptions{
				Name: snapshot.DefaultName(time.Now()), At: at, TempDir: t.TempDir(), Shards: []snapshot.Source{{Slots: "0-16383", Head: c.Shard(0).Fence}},
			})
			return err
		}
		refused := func(at time.Time) {
			t.Helper()
			if err := create(at); !errors.Is(err, snapshot.ErrNotMirrored) {
				t.Fatalf("a snapshot at %v: %v", at, err)
			}
		}
		idle := time.Now().Add(time.Second)
		time.Sleep(20 * time.Second)
		heal := a.partition()
		a.set("cut off")
		late := time.Now().Add(time.Second)
		time.Sleep(20 * time.Second)
		b.must(create(idle))
		b.must(create(time.Time{}))
		refused(late)

		b.stop()
		heal()
		a.mirrored("in the bucket, but not followed")
		refused(late)
		b.start()
		b.awaitKey("in the bucket, but not followed")
		b.must(create(late))
	})
}

func TestPromotionWarnsOfWritesThatOnlyTheSourcesEtcdHas(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		warning := func() string {
			time.Sleep(30 * time.Second)
			p, err := b.PlanPromotion(b.ctx)
			b.must(err)
			return p.Findings.Summary(fitness.Warning)
		}
		heal := a.world.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Hold})
		a.set("one")
		a.set("two")
		if got := warning(); !strings.Contains(got, "not here (2)") {
			t.Errorf("during the outage: %q", got)
		}
		heal()
		b.awaitKey("two")
		if got := warning(); got != "" {
			t.Errorf("after the outage: %q", got)
		}
	})
}

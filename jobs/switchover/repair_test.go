package switchover

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/test/snapshottest"
)

func TestSwitchoverWaitsUntilTheStandbyHasARepair(t *testing.T) {
	inSites(t, func(a, b *site) {
		a.standalone, b.standalone = true, true
		a.startNode(0)
		a.set("first")
		b.startStandby()
		b.awaitKey("first")
		repair := func(s *site, keep etcdfence.RepairAction) {
			_, err := admin.Open(s.cfg.Cluster).Shard(0).Repair(s.ctx, keep, func(string) {})
			s.must(err)
		}
		c := a.cfg.Cluster
		a.must(snapshottest.PublishWrong(a.ctx, c.Snapshots, c.Shard(0).Fence, "wrong"))
		_, err := admin.Open(c).Shard(0).VerifyMemory(a.ctx, func(string) {})
		a.must(err)
		time.Sleep(2 * time.Second) // of virtual time, in which the node registers its state
		a.expect(ErrRefused, a.Switchover, Options{})

		repair(a, etcdfence.KeepPrimary)
		time.Sleep(time.Second) // likewise
		_, err = a.Switchover(a.ctx, Options{NoWait: true})
		a.must(err)
		time.Sleep(DefaultTimeout / 2) // of virtual time
		status, err := b.Status(b.ctx)
		if b.must(err); status.Phase != pairing.Following || !strings.Contains(status.Waiting, "--keep log") {
			a.t.Fatalf("the standby is %+v", status)
		}
		if p, err := b.PlanPromotion(b.ctx); err != nil || !strings.Contains(fmt.Sprint(p.Findings), "a repair has rejected") {
			a.t.Fatalf("a promotion: %+v, %v", p, err)
		}
		a.set("meanwhile")
		repair(b, etcdfence.KeepLog)
		b.leads("switched")
		b.do(b.Switchover)
		a.leads("back")
	})
}

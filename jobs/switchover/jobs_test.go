package switchover

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/jobs/reshard"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/snapshot"
)

func (s *site) planResharding(shards int) (c *reshard.Coordinator, job *reshard.Job) {
	s.t.Helper()
	c = s.coordinator()
	s.eventually("a plan", func() (err error) { job, err = c.Plan(s.ctx, reshard.Goal{Shards: shards}); return err })
	return c, job
}

func (s *site) coordinator() *reshard.Coordinator {
	return reshard.Open(reshard.Config{Etcd: s.admin.Etcd, Cluster: clusterName, Dialer: s.admin.Network})
}

func (s *site) reshard(shards int) {
	s.t.Helper()
	c, job := s.planResharding(shards)
	s.must(c.Start(s.ctx, job, 0))
	_, err := c.Finish(s.ctx, nil)
	s.must(err)
}

// leadsAllShards is leads with keys in both halves of the slots.
func (s *site) leadsAllShards(round int) {
	s.t.Helper()
	s.leads(fmt.Sprint("{a}", round))
	s.leads(fmt.Sprint("{b}", round))
}

func TestReshardingAndSwitchoverExcludeEachOther(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		a.startNode(1)
		b.startNode(1)
		if _, err := b.coordinator().Plan(b.ctx, reshard.Goal{Shards: 2}); !errors.Is(err, reshard.ErrRefused) || !strings.Contains(err.Error(), "standby") {
			t.Fatalf("resharding the standby: %v", err)
		}
		c, job := a.planResharding(2)
		a.stopDaemon()
		b.expect(nil, b.Switchover, Options{NoWait: true})
		a.awaitPhase(pairing.Requested)
		if err := c.Start(a.ctx, job, 0); !errors.Is(err, reshard.ErrRefused) {
			t.Fatalf("resharding during a switchover: %v", err)
		}
		a.do(a.Cancel)
		a.startDaemon()
		a.must(c.Start(a.ctx, job, 0))
		if _, err := a.Switchover(a.ctx, Options{}); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "unfinished") {
			t.Fatalf("a switchover during a resharding: %v", err)
		}
		b.expect(ErrCancelled, b.Switchover, Options{})
		_, err := c.Finish(a.ctx, nil)
		a.must(err)
		a.do(a.Switchover)
		b.leadsAllShards(1)
	})
}

func TestSpareShardJoinsAfterAPromotion(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		for shard := 1; shard <= 2; shard++ {
			a.startNode(shard)
			b.startNode(shard)
		}
		a.reshard(2)
		a.leadsAllShards(1)
		a.expect(ErrRefused, a.Switchover, Options{})
		b.do(b.Promote)
		b.reshard(3)
		b.awaitPhase(pairing.Primary)
		b.do(b.Switchover)
		a.leadsAllShards(2)
	})
}

func TestStandbyRefusesImportAndRestore(t *testing.T) {
	inPair(t, func(t *testing.T, _, b *site) {
		for _, command := range [][]any{{"import", "resume"}, {"liverestore", "status"}} {
			if err := b.command(command...); err == nil || !wire.Refused(respreply.Error(err.Error())) || !strings.Contains(err.Error(), "standby") {
				t.Errorf("%s would not stop at: %v", command, err)
			}
		}
		c := recovery.Cluster{Cluster: b.cfg.Cluster, Repo: b.cfg.Cluster.Snapshots}
		if _, err := c.Import(b.ctx, snapshot.ImportOptions{}); !errors.Is(err, recovery.ErrStandby) {
			t.Errorf("importing a snapshot: %v", err)
		}
	})
}

func TestReshardingIsLostInAPromotion(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		heal := a.partition()
		a.startNode(1)
		a.reshard(2)
		b.do(b.Promote)
		heal()
		a.awaitPhase(pairing.Following)
		b.leadsAllShards(1)
		if job, err := a.coordinator().Last(a.ctx); job != nil || err != nil {
			t.Errorf("the lost history's job remains: %+v, %v", job, err)
		}
		b.do(b.Switchover)
		b.startNode(1)
		a.reshard(2)
		a.leadsAllShards(2)
	})
}

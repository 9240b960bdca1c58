package switchover

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
)

func TestDecideFate(t *testing.T) {
	if got := decideFate(&pairing.Record{Peer: "none", Phase: pairing.Promoted}, nil, true); got != "" {
		t.Errorf("after the promotion of a detached standby: %q", got)
	}
	own := &pairing.Record{Region: "a", Peer: "b", Phase: pairing.Promoted}
	for name, c := range map[string]struct {
		peer  *pairing.Record
		owned bool
		want  fitness.Fate
	}{
		"an empty bucket":           {nil, false, fitness.Deleted},
		"an unpaired cluster":       {nil, true, fitness.Replaced},
		"another pair's primary":    {&pairing.Record{Region: "c", Peer: "d", Phase: pairing.Primary}, true, fitness.Replaced},
		"the old primary":           {&pairing.Record{Region: "b", Peer: "a", Phase: pairing.Primary}, true, ""},
		"one that has left":         {&pairing.Record{Region: "b-independent", Peer: "none", Phase: pairing.Detached}, true, ""},
		"reinstalled, as a standby": {&pairing.Record{Region: "c", Peer: "a", Phase: pairing.Following}, true, ""},
	} {
		if got := decideFate(own, c.peer, c.owned); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func (s *site) deleteCluster() {
	s.loseEtcd()
	var keys []string
	s.must(s.admin.Store.List(s.ctx, "", func(o s3segments.ObjectInfo) error { keys = append(keys, o.Key); return nil }))
	s.must(s.admin.Store.Delete(s.ctx, keys...))
}

// warns waits for a finding in a standby's health, and requires it of a promotion that can reach only this region.
func (s *site) warns(text string) {
	s.t.Helper()
	s.eventually(text, func() error {
		if found, err := pairstore.Findings(s.ctx, s.admin.Etcd, clusterName); !strings.Contains(fmt.Sprint(found), text) {
			return fmt.Errorf("got %v, %v", found, err)
		}
		return nil
	})
	plan, err := Open(Config{Cluster: s.cfg.Cluster}).PlanPromotion(s.ctx)
	if s.must(err); !strings.Contains(fmt.Sprint(plan.Findings), text) {
		s.t.Errorf("the plan has no warning %q: %v", text, plan.Findings)
	}
}

func (s *site) reportsReplacement(want bool) {
	s.t.Helper()
	s.eventually("the mirror's report", func() error {
		if all, err := mirror.Statuses(s.ctx, s.admin.Etcd, clusterName); err != nil || strings.Contains(fmt.Sprint(all), mirror.ErrReplaced.Error()) != want {
			return fmt.Errorf("got %+v, %v", all, err)
		}
		return nil
	})
}

func TestUnprotectedPrimaryIsDeletedAndCreatedAgain(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		for _, s := range []*site{a, b} {
			s.stopDaemon()
			s.cfg.Protected = func(context.Context) (bool, error) { return s == a, nil }
			s.startDaemon()
		}
		b.warns("the primary has deletion protection, but the standby does not")
		b.do(b.Switchover)
		b.leads("switched")
		a.warns("the standby has deletion protection, but the primary does not")

		b.deleteCluster()
		a.warns("the cluster was deleted")
		b.startNode(0)
		b.set("unrelated")
		a.warns("both regions would accept writes")
		a.do(a.Promote)
		a.reportsReplacement(true)

		t.Log("the advice ends the split brain")
		b.deleteCluster()
		a.reportsReplacement(false)
		b.connect(a)
		b.do(b.CreateStandby)
		b.start()
		a.leads("paired again")
	})
}

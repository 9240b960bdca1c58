package etcdfence

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/wal"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

func TestSummarizeProbes(t *testing.T) {
	answer := func(id, leader, term uint64, errors ...string) probe {
		return probe{leader: id == leader, status: &pb.StatusResponse{Header: &pb.ResponseHeader{MemberId: id}, Leader: leader, RaftTerm: term, Errors: errors}}
	}
	for name, c := range map[string]struct {
		probes  []probe
		leader  uint64
		healthy bool
	}{
		"healthy":                   {[]probe{answer(1, 2, 5), answer(2, 2, 5), answer(3, 2, 5)}, 2, true},
		"a member stalls":           {[]probe{answer(1, 2, 5), answer(2, 2, 5), {stalled: true}}, 2, false},
		"a member is not connected": {[]probe{answer(1, 2, 5), answer(2, 2, 5), answer(1, 2, 5)}, 2, false},
		"a member has no leader":    {[]probe{answer(1, 2, 5), answer(2, 2, 5), answer(3, 0, 5)}, 2, false},
		"an alarm":                  {[]probe{answer(1, 1, 5, "NOSPACE")}, 1, false},
		"a deposed leader":          {[]probe{answer(2, 2, 6), answer(1, 1, 5), answer(3, 2, 6)}, 2, false},
		"the leader is unreachable": {[]probe{answer(1, 2, 5)}, 0, false},
		"no answer":                 {[]probe{{}}, 0, false},
	} {
		if m := summarize(c.probes); m.Leader != c.leader || m.Healthy != c.healthy {
			t.Errorf("%s: %+v", name, m)
		}
	}
}

func TestMayReplaceRequest(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		standing *Handover
		want     bool
	}{
		"none":               {nil, true},
		"of an earlier term": {&Handover{Epoch: 6, Time: now}, true},
		"its own":            {&Handover{Epoch: 7, Time: now, Cause: CausePlacement}, true},
		"an operator's":      {&Handover{Epoch: 7, Time: now}, false},
		"a control plane's":  {&Handover{Epoch: 7, Time: now, Cause: CauseMaintenance}, false},
		"expired":            {&Handover{Epoch: 7, Time: now.Add(-time.Hour)}, true},
		"a pin":              {&Handover{Epoch: 7, Time: now.Add(-time.Hour), Cause: CausePin}, false},
	} {
		if got := mayReplace(c.standing, Handover{Epoch: 7, Time: now, Cause: CausePlacement}); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestPlacementRequestYieldsToOperator(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	s := e.init(Sealed{})
	e.campaign(s, "a", wal.Position{})
	e.ok(s.RequestHandover(e.ctx(), Handover{To: "b", Cause: CausePlacement}))
	e.ok(s.RequestHandover(e.ctx(), Handover{To: "c"}))
	e.isErr(s.RequestHandover(e.ctx(), Handover{To: "b", Cause: CausePlacement}), ErrHandoverPending)
}

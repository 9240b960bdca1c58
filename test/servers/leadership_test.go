package servers

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func etcdLeader(t *testing.T, among ...*machine) (leader *machine) {
	t.Helper()
	testenv.Eventually(t, patience, "etcd's leader", func(ctx context.Context) error {
		for _, leader = range among {
			if page, _ := member.MetricsPage(ctx, leader.Dir); strings.Contains(page, "\netcd_server_is_leader 1") {
				return nil
			}
		}
		return errors.New("there is none")
	})
	return leader
}

// staysPut waits until the machine's disk has been slow for longer than a move takes, and checks that it tried none.
func (m *machine) staysPut() {
	m.t.Helper()
	peers := peer.NewClient(m.Dir)
	defer peers.Close()
	testenv.Eventually(m.t, patience, "a lasting slow disk", func(ctx context.Context) error {
		r, err := peer.Fitness.Call(ctx, peers, m.State().Self, peer.None{})
		if len(r.Attempts) > 0 {
			m.t.Fatalf("%+v", r)
		}
		if r.Syncs.Sustained(2*condition.SlowSyncRounds) < condition.SlowSync {
			return errors.Join(err, errors.New("too few slow measurements"))
		}
		return nil
	})
}

func TestSlowEtcdLeaderHandsOver(t *testing.T) {
	testenv.Exhaustive(t)
	const delay = 150 * time.Millisecond // too short to cause an election
	step, program := steps(t), testenv.Redoubt(t)
	a, b, c := newMachine(t, "a", program), newMachine(t, "b", program), newMachine(t, "c", program)
	all := []*machine{a, b, c}
	a.Start(a.InitArgs(stores.StartVersityGW(t))...).AwaitReady()
	b.Start(a.JoinArgs()...)
	c.Start(a.JoinArgs()...).AwaitReady()
	a.AwaitServers("Redundant", "b voter ready", "c voter ready")

	step("nothing moves if all disks are slow")
	repair := map[*machine]func(){}
	for _, m := range all {
		repair[m] = m.SlowSyncs(delay)
	}
	for _, m := range all {
		m.staysPut()
	}

	step("nor while moves are off")
	a.says(0, "server set --automatic-moves off")
	slow := etcdLeader(t, all...)
	others := slices.DeleteFunc(slices.Clone(all), func(m *machine) bool { return m == slow })
	for _, m := range others {
		repair[m]()
	}
	for _, m := range all {
		m.AwaitOutput("status", "disk on "+slow.Name+" is slow: an fsync takes \\S+ compared with")
	}
	slow.staysPut()

	step("the slow leader hands over")
	a.says(0, "server set --automatic-moves on")
	a.AwaitOutput("event ls", "EtcdLeaderMoved moved etcd's leadership from "+slow.Name+" .* an fsync takes")
	t.Log(a.Run(0, "event", "ls", "--resource", "hosts/"+slow.Name))

	step("the next leader does not hand back when it stops")
	etcdLeader(t, others...).Terminate(patience)
	if etcdLeader(t, all...) == slow {
		t.Error("the slow machine leads again")
	}
	repair[slow]()
}

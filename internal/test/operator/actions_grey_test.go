package operator

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/app/machine/member"
)

// slowLeaderDisk delays each sync of etcd's leader. No operator acts.
func slowLeaderDisk(w *world) {
	m := w.awaitEtcdLeader(w.east.machines)
	w.awaitWrites(100)
	repair := m.SlowSyncs(300 * time.Millisecond)
	began := time.Now()
	next := w.awaitEtcdLeader(m.others())
	w.t.Logf("  %s leads etcd instead of %s after %.1f s", next.Name, m.Name, time.Since(began).Seconds())
	w.awaitWrites(300)
	w.logWrites(began)
	w.awaitConditions(next, "DiskSlow "+m.Name)
	// There is no event if an election came first.
	w.t.Log(w.plainly(next, "event ls --resource hosts/%s", m.Name))
	repair()
	w.plainly(next, "server restart %s", m.Name) // it forgets its move, which would delay that of a later step
}

func (w *world) awaitEtcdLeader(among []*machine) (leader *machine) {
	w.await(healthCheck, "etcd has a leader with a fast disk", func(ctx context.Context) error {
		for _, leader = range among {
			if page, _ := member.MetricsPage(ctx, leader.Dir); strings.Contains(page, "\netcd_server_is_leader 1") {
				return nil
			}
		}
		return errors.New("it has none")
	})
	return leader
}

// logWrites prints how the writers have fared since a fault began.
func (w *world) logWrites(fault time.Time) {
	const lead = 3 // seconds before the fault
	writes, start := w.ledger.acknowledged(), fault.Add(-lead*time.Second)
	perSecond, longest := make([]int, time.Since(start)/time.Second+1), time.Duration(0)
	for i, write := range writes {
		if i > 0 && write.at.After(start) {
			perSecond[write.at.Sub(start)/time.Second]++
			longest = max(longest, write.at.Sub(writes[i-1].at))
		}
	}
	w.t.Logf("  longest pause: %.1f s; writes per second before the fault: %v, and since: %v", longest.Seconds(), perSecond[:lead], perSecond[lead:])
}

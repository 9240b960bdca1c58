package mover

import (
	"context"
	"os"
	"sync"

	"github.com/redoubtdb/redoubt/control/agent"
	"github.com/redoubtdb/redoubt/control/health/probe"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/relayguard"
	"github.com/redoubtdb/redoubt/server/roster"
)

// RelayGuard returns a guard for this machine's relay.
func (mv *Mover) RelayGuard() *relayguard.Guard {
	return relayguard.New(relayguard.Config{
		Machine: mv.Self.Name, Relay: agent.RelayIn(mv.Dir.Path(home.Agent)), Proc: os.DirFS("/proc"), Logger: mv.Log,
		Own: mv.Meter.Prober.Report, Others: mv.probesOfOthers,
		Held: func() bool {
			return mv.Status().Settings.AutomaticMoves != roster.MovesOn || mv.State().View.Recovering
		},
		Announce: func(ctx context.Context, kind wire.EventType, reason, message string) {
			mv.Events.Announce(ctx, mv.Self, kind, reason, message)
		},
	})
}

// probesOfOthers returns the results of the other machines that answer, by name.
func (mv *Mover) probesOfOthers(ctx context.Context) map[string]*probe.Report {
	reports := map[string]*probe.Report{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, m := range mv.State().View.Machines {
		if m.ID == mv.Self.ID || m.Removing {
			continue
		}
		all.Go(func() {
			if v, err := peer.Vitals.Call(ctx, mv.Peers, m, peer.None{}); err == nil && v != nil && v.Probes != nil {
				mu.Lock()
				defer mu.Unlock()
				reports[m.Name] = v.Probes
			}
		})
	}
	all.Wait()
	return reports
}

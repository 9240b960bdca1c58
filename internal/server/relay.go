package server

import (
	"context"
	"os"
	"sync"

	"github.com/redoubtdb/redoubt/control/agent"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/health/probe"
	"github.com/redoubtdb/redoubt/internal/server/home"
	"github.com/redoubtdb/redoubt/internal/server/peer"
	"github.com/redoubtdb/redoubt/internal/server/relayguard"
	"github.com/redoubtdb/redoubt/internal/server/roster"
)

// relayGuard returns a guard for this machine's relay.
func (s *supervisor) relayGuard() *relayguard.Guard {
	c := s.coordinator()
	return relayguard.New(relayguard.Config{
		Machine: s.self.Name, Relay: agent.RelayIn(s.dir.Path(home.Agent)), Proc: os.DirFS("/proc"), Logger: s.log,
		Own: s.meter.Prober.Report, Others: s.probesOfOthers,
		Held: func() bool {
			return s.status.Load().Settings.AutomaticMoves != roster.MovesOn || s.state().View.Recovering
		},
		Announce: func(ctx context.Context, kind wire.EventType, reason, message string) {
			c.announce(ctx, s.self, kind, reason, message)
		},
	})
}

// probesOfOthers returns the results of the other machines that answer, by name.
func (s *supervisor) probesOfOthers(ctx context.Context) map[string]*probe.Report {
	reports := map[string]*probe.Report{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, m := range s.state().View.Machines {
		if m.ID == s.self.ID || m.Removing {
			continue
		}
		all.Go(func() {
			if v, err := peer.Vitals.Call(ctx, s.peers, m, peer.None{}); err == nil && v != nil && v.Probes != nil {
				mu.Lock()
				defer mu.Unlock()
				reports[m.Name] = v.Probes
			}
		})
	}
	all.Wait()
	return reports
}

package operator

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/revisions"
	"github.com/redoubtdb/redoubt/server/timing"
)

// Settings asks every machine for its settings, and reports those that do not answer. It needs no quorum.
func (in *Installation) Settings(ctx context.Context) (all wire.Settings, _ error) {
	s, quorum := in.Survey(ctx)
	if quorum {
		for _, nodes := range in.Fleet(ctx).Statuses {
			for _, n := range nodes {
				all.Applying = all.Applying || n.EarlierSettings != ""
			}
		}
	}
	byMachine := map[string][]wire.Setting{}
	for _, m := range s.Machines {
		if !s.Up(m) {
			in.report("warning: server " + m.Name + " does not answer, so its settings are not shown")
			continue
		}
		limited, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
		list, err := peer.Settings.Call(limited, in.peers, m, peer.None{})
		cancel()
		if err != nil {
			in.report(fmt.Sprintf("warning: the settings of server %s are not shown: %v", m.Name, err))
			continue
		}
		byMachine[m.Name] = list
		if status := s.Statuses[m.ID].Settings; status != nil && status.Pending == revisions.NeedsApply {
			all.Applying = true
		}
	}

	all.Items = wire.JoinSettings(byMachine)
	if len(byMachine) == 0 {
		return all, errors.New("no server has reported its settings")
	}
	return all, nil
}

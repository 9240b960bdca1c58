package server

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/process"
	"github.com/redoubtdb/redoubt/server/timing"
)

// optionFlags returns the flags that the installation's options give to the agent or the control plane.
func (s *services) optionFlags(child string, o home.Options) map[string]string {
	flags, stores := o.Only(home.AuditOptions), o.MirrorStores(s.cfg.PeerStores)
	if child == process.Control {
		maps.Copy(flags, o.Only(home.ControlOptions))
		if !slices.Equal(stores, s.cfg.PeerStores) {
			flags["mirror-store"] = strings.Join(stores, ",")
		}
		return flags
	}
	var tuning []string
	for name, value := range o.Only(home.NodeOptions) {
		tuning = append(tuning, name+"="+value)
	}
	slices.Sort(tuning)
	flags["node-settings"], flags["peer-store"] = strings.Join(tuning, ","), strings.Join(stores, ",")
	return flags
}

func (s *supervisor) handleOptions(server *peer.Server) {
	peer.TryOptions.Handle(server, func(ctx context.Context, trial peer.OptionsTrial) (peer.None, error) {
		ctx, cancel := context.WithTimeout(ctx, 2*timing.ChangeTimeout)
		defer cancel()
		return peer.None{}, s.cfg.TryOptions(ctx, s.state(), trial)
	})
	peer.Settings.Handle(server, func(context.Context, peer.None) ([]wire.Setting, error) {
		secrets, err := s.dir.Secrets()
		started, earlier := s.state(), s.revision.amendments
		started.Shared = s.revision.shared
		return markPending(listSettings(s.cfg, started, earlier), listSettings(s.cfg, s.state(), secrets.Amendments)), err
	})
}

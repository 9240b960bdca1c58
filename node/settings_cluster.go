package node

import (
	"strconv"

	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/relay/cluster"
)

// announce changes what cluster clients are told of the node. The engine's lock is held.
func (s *settings) announce(change func(*cluster.Endpoint)) {
	next := *s.announced.Load()
	change(&next)
	s.announced.Store(&next)
	if s.endpointChanged != nil {
		s.endpointChanged()
	}
}

func announcedText(at func(*cluster.Endpoint) *string) binding {
	b := shown(func(s *settings) string { return *at(s.announced.Load()) })
	b.set = func(_ *engine.Engine, s *settings, v config.Value) error {
		s.announce(func(e *cluster.Endpoint) { *at(e) = v.Text })
		return nil
	}
	return b
}

func announcedPort(at func(*cluster.Endpoint) *int) binding {
	b := shown(func(s *settings) string { return strconv.Itoa(*at(s.announced.Load())) })
	b.set = func(_ *engine.Engine, s *settings, v config.Value) error {
		s.announce(func(e *cluster.Endpoint) { *at(e) = int(v.Int) })
		return nil
	}
	return b
}

// getClusterEnabled tells a client the mode of the port that it has reached, as INFO does.
func getClusterEnabled(e *engine.Engine, s *settings) string {
	if peer, ok := e.ActingPeer(); ok {
		return config.FormatSwitch(peer.Cluster)
	}
	return config.FormatSwitch(s.clusterEnabled)
}

func getEndpointType(e *engine.Engine, _ *settings) string {
	return string(e.Router.Settings.EndpointType)
}

func setEndpointType(e *engine.Engine, _ *settings, v config.Value) error {
	e.Router.Settings.EndpointType = cluster.EndpointType(v.Text)
	return nil
}

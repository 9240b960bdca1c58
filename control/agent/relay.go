package agent

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
)

// The relay holds the host's endpoints (`redoubt relay`). It is kept as nodes are, in a folder of
// this name, and outlives the agent as they do. It is not restarted for another version: its
// clients would notice, and nodes of any version take what it brings.
const relayName = "relay"

// relayFlags are those that it has in common with nodes.
var relayFlags = []string{"etcd", "etcd-ca", "etcd-cert", "etcd-key", "log-level", "log-format"}

// relays are the assignments of the agent to itself.
func (a *Agent) relays() []fleet.Assignment {
	if a.cfg.EndpointsHeld || a.engines.Own == "" {
		return nil
	}
	// What it is restarted for: without the agent's keys it could not read endpoints, and as another
	// user etcd would refuse it.
	has := map[string]string{}
	maps.Copy(has, a.cfg.RelayFlags)
	has[holdsClusterEndpoints] = "yes"
	if ids := a.self.EncryptionKeys; len(ids) > 0 {
		has["keys"] = strings.Join(ids, ",")
	}
	if etcdauth.IsHost(a.cfg.EtcdUser, a.cfg.HostID) {
		has["user"] = a.cfg.EtcdUser
	}
	return []fleet.Assignment{{Node: relayName, Goal: fleet.Run, Generation: 1, Engine: a.engines.OwnVersion, Relay: true, Parameters: has}}
}

// holdsClusterEndpoints marks the assignment of a relay that knows the endpoints of clusters in cluster mode. All
// supported ones do, but without the mark, an upgrade of the agent would restart its relay.
const holdsClusterEndpoints = "cluster-endpoints"

// endpointPorts are those that are told of the host; none while nobody holds them.
func (a *Agent) endpointPorts() (first, last int) {
	if !a.cfg.EndpointsHeld && !a.relay.serves.Load() {
		return 0, 0
	}
	return a.cfg.FirstEndpointPort, a.cfg.LastEndpointPort
}

// relayState is whether the relay serves.
type relayState struct {
	serves atomic.Bool
	began  chan struct{} // capacity 1: it serves now, and did not before
}

// note looks how the relay fares, and returns the others: it is not assigned, and is no node.
func (r *relayState) note(all []fleet.Status) []fleet.Status {
	now := slices.ContainsFunc(all, func(s fleet.Status) bool { return s.Node == relayName && s.State == fleet.Running })
	if was := r.serves.Swap(now); now && !was {
		select {
		case r.began <- struct{}{}:
		default:
		}
	}
	return withoutRelay(all)
}

func withoutRelay(all []fleet.Status) []fleet.Status {
	return slices.DeleteFunc(slices.Clone(all), func(s fleet.Status) bool { return s.Node == relayName })
}

// relayConfig is the content of the relay's configuration file.
func (s site) relayConfig(dir string) ([]byte, error) {
	const followNodes = 0 // each cluster's own maxclients applies
	values := map[string]any{"host-id": s.Host, "bind": s.Bind, "address": s.Address, "maxclients": followNodes}
	for _, name := range relayFlags {
		if v, ok := s.Flags[name]; ok {
			values[name] = v
		}
	}
	for name, v := range s.RelayFlags {
		values[name] = v
	}
	if socket := folder(dir).metrics(); len(socket) <= maxSocket {
		values["metrics-listen"] = metricsserver.UnixPrefix + socket
	}
	b, err := marshalConfig(values)
	if err != nil {
		return nil, fmt.Errorf("write the relay's configuration: %w", err)
	}
	return b, nil
}

package effects

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// restartCauses lists what the reconciler finds outdated in a node after the change.
func (c Change) restartCauses() (causes []string) {
	was, is := c.Before, c.After
	for _, f := range []struct {
		name     string
		from, to any
	}{
		{"engine_version", was.EngineVersion, is.EngineVersion},
		{"cluster_mode", was.ClusterMode, is.ClusterMode},
		{"node_memory", was.NodeMemory, is.NodeMemory},
		{"defaults_version", max(was.DefaultsVersion, spec.DefaultsV1), max(is.DefaultsVersion, spec.DefaultsV1)},
		{"encrypt_snapshots", was.EncryptSnapshots, is.EncryptSnapshots},
	} {
		if f.from != f.to {
			causes = append(causes, fmt.Sprintf("%s from %v to %v", f.name, f.from, f.to))
		}
	}
	if was.KMSKeyARN != is.KMSKeyARN {
		causes = append(causes, "a new key")
	}
	if was.RestartedAt != is.RestartedAt && is.RestartedAt != "" {
		causes = append(causes, "as requested")
	}
	return append(causes, c.changedParameters(true)...)
}

func (c Change) restarts(l *list) {
	switch causes := strings.Join(c.restartCauses(), ", "); {
	case causes == "":
	case c.After.NumReplicasPerShard == 0 && c.Before.ClusterMode == spec.ModeEnabled:
		l.add(wire.EffectRestart, "", "Each node restarts while a temporary one serves its shard, which takes memory and two planned failovers: %s.", causes)
	case c.After.NumReplicasPerShard == 0:
		l.add(wire.EffectRestart, "", "Each node is replaced in a planned failover, which needs memory for a second one: %s.", causes)
	default:
		l.add(wire.EffectRestart, "", "All nodes restart one at a time, with a planned failover: %s.", causes)
	}
}

// changedParameters describes those that need a restart, or the others.
func (c Change) changedParameters(atStart bool) (changes []string) {
	for _, name := range changedKeys(c.Before.Settings, c.After.Settings) {
		if spec.NeedsRestart(name) == atStart {
			changes = append(changes, fmt.Sprintf("%s from %s to %s", name, c.Before.showParameter(name), c.After.showParameter(name)))
		}
	}
	return changes
}

func (s State) showParameter(name string) string {
	switch value, set := s.Settings[name]; {
	case !set:
		return "its default"
	case value == "" || strings.Contains(value, " "):
		return strconv.Quote(value)
	default:
		return value
	}
}

func (c Change) parameters(l *list) {
	if changes := c.changedParameters(false); len(changes) > 0 {
		l.add(wire.EffectChange, "", "Applied without a restart: %s.", strings.Join(changes, ", "))
	}
	if was, is := c.setting("databases", nil); is.Int < was.Int {
		l.add(wire.EffectRisk, "", "Nodes cannot load the data if the newest snapshot or the log after it uses database %d or higher.", is.Int)
	}
}

func (c Change) engine(l *list) {
	switch was, is := c.Before.EngineVersion, c.After.EngineVersion; {
	case was == is:
	case len(spec.CheckEngineFloor(c.Status.EngineVersion, is)) > 0:
		l.add(wire.EffectRisk, "engine_version", "The cluster is rolled back from %s to %s, and is not upgraded to %[1]s again automatically.", c.Status.EngineVersion, is)
	case spec.CompareEngines(is, was) > 0:
		l.add(wire.EffectChange, "engine_version", "Once the upgrade is finalized, the cluster cannot be rolled back to %s.", was)
	}
}

// layout covers the number and the places of nodes.
func (c Change) layout(l *list) {
	was, is := c.Before, c.After
	switch from, to := was.NumReplicasPerShard, is.NumReplicasPerShard; {
	case to > from:
		l.add(wire.EffectChange, "num_replicas_per_shard", "Replicas per shard increase from %d to %d.", from, to)
	case to < from:
		l.add(wire.EffectClose, "num_replicas_per_shard", "Replicas per shard decrease from %d to %d. Connections to the removed nodes are closed.", from, to)
		if to == 0 {
			l.add(wire.EffectRisk, "num_replicas_per_shard", "Without a replica, a node's failure stops its shard until a node has loaded the data again.")
		}
	}
	switch from, to := was.NumShards, is.NumShards; {
	case isStandby(c.Status): // it has the primary region's shards
	case to > from:
		l.add(wire.EffectChange, "num_shards", "Shards increase from %d to %d, and slots move online.", from, to)
	case to < from:
		l.add(wire.EffectClose, "num_shards", "Shards decrease from %d to %d, and slots move online. Connections to the removed nodes are closed.", from, to)
	}
	if len(is.AvailabilityZones) == 0 || slices.Equal(was.AvailabilityZones, is.AvailabilityZones) {
		return
	}
	var moved []string
	for _, shard := range c.Status.Shards {
		for _, n := range shard.Nodes {
			if !slices.Contains(is.AvailabilityZones, n.AvailabilityZone) {
				moved = append(moved, n.Name)
			}
		}
	}
	if len(moved) > 0 {
		l.add(wire.EffectRestart, "availability_zones", "These nodes are replaced in another zone: %s.", strings.Join(moved, ", "))
	}
}

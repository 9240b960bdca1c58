package effects

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
)

// OfStandby says which changes of a primary its standby follows, and which must be repeated there. The standby's report
// is empty if there is no recent one, and nil without a standby.
func OfStandby(c Change, standby *fitness.Report) []wire.Effect {
	if standby == nil {
		return nil
	}
	l := list{cluster: c.Before.Name}
	was, is := c.Before, c.After
	repeat := func(field, value, text string) {
		l.add(wire.EffectRisk, field, "%s In its region, run `redoubt cluster update %s --%s %s`.", text, is.Name, strings.ReplaceAll(field, "_", "-"), value)
	}
	if was.KMSKeyARN != is.KMSKeyARN {
		c.standbyKey(&l, standby)
	}
	// More than one shard enables cluster mode in the standby too.
	if was.ClusterMode != spec.ModeEnabled && is.ClusterMode == spec.ModeEnabled && is.NumShards == 1 && !allNodes(standby, func(n fitness.Node) bool { return n.Cluster }) {
		repeat("cluster_mode", spec.ModeEnabled, "A switchover is refused until the standby is in cluster mode too.")
	}
	if room := is.maxMemory(); room > was.maxMemory() && !allNodes(standby, func(n fitness.Node) bool { return n.MaxMemory >= int64(room) }) {
		repeat("node_memory", is.NodeMemory.String(), "The standby keeps its memory, and a switchover is refused once the data outgrows it.")
	}
	if ports := is.EndpointPorts; !slices.Equal(ports, was.EndpointPorts) && movesEndpoint(c.Status, ports) && !serves(standby.Endpoint, ports) {
		repeat(spec.FieldEndpointPorts, spec.FormatPorts(ports), "The standby keeps its ports, and a switchover is refused while they differ.")
	}
	if spec.CompareEngines(is.EngineVersion, was.EngineVersion) > 0 && !allNodes(standby, func(n fitness.Node) bool { return spec.CompareEngines(n.Version, is.EngineVersion) >= 0 }) {
		l.add(wire.EffectRisk, "engine_version", "The standby keeps its version. Upgrade it first.")
	}
	if was.NumShards != is.NumShards {
		l.add(wire.EffectChange, "num_shards", "The standby is resharded too, and its region needs room for that.")
	}
	if len(c.changedParameters(true)) > 0 {
		l.add(wire.EffectRestart, "", "The standby inherits the parameters, so its nodes restart too.")
	}
	return l.effects
}

// standbyKey says that the standby needs a new key too. Its report has the IDs of keys, which a spec's file name does
// not reveal, so only a standby without any key is known to lack this one.
func (c Change) standbyKey(l *list, standby *fitness.Report) {
	command := fmt.Sprintf("`redoubt cluster update %s --kms-key-arn %s`", c.After.Name, c.After.KMSKeyARN)
	if allNodes(standby, func(n fitness.Node) bool { return n.MasterKey == "" }) {
		l.add(wire.EffectRisk, "kms_key_arn", "The standby has no key, and the new key is not used until it has. In its region, run %s.", command)
		return
	}

	kind := wire.EffectRisk
	if c.Before.KMSKeyARN == "" && allNodes(standby, func(n fitness.Node) bool { return n.MasterKey != "" }) {
		kind = wire.EffectChange // the standby was given a key first, as it should be
	}
	l.add(kind, "kms_key_arn", "The new key is used only if the standby has the same one. If you have not given it that key yet, run %s in its region.", command)
}

// allNodes reports whether the standby has reported nodes, and all have a property.
func allNodes(standby *fitness.Report, property func(fitness.Node) bool) (found bool) {
	for _, s := range standby.Shards {
		for _, n := range s.Nodes {
			if found = property(n); !found {
				return false
			}
		}
	}
	return found
}

func serves(e *fitness.Endpoint, ports []int) bool {
	return e != nil && len(e.Ports) >= len(ports) && slices.Equal(e.Ports[:len(ports)], ports)
}

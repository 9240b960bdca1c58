// Package effects predicts what a change of the control plane's resources restarts, closes or loses. Its functions are
// pure: package api gathers the facts.
package effects

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
)

// State is a cluster with the settings that reach its nodes, wherever they come from.
type State struct {
	spec.Cluster
	Settings map[string]string // parameters
	Users    map[string]string // rules, as ACL SETUSER takes them
	Tokens   map[string]string // what each user that logs in with tokens accepts
}

// Change is what happens to one cluster when it or a resource that it uses is updated.
type Change struct {
	Before, After State
	Status        spec.ClusterStatus
	Nodes         []etcdfence.NodeInfo // those that run
	Fleet         fleet.Overview       // empty if it is unknown
}

// OfChange returns the effects of a change on one cluster, the most serious first.
func OfChange(c Change) []wire.Effect {
	l := list{cluster: c.Before.Name}
	for _, describe := range []func(*list){c.memory, c.history, c.logins, c.tokenLogins, c.defaultUser, c.clients, c.protection, c.engine, c.layout, c.restarts, c.obstacles, c.parameters} {
		describe(&l)
	}
	order := []wire.EffectKind{wire.EffectLoss, wire.EffectClose, wire.EffectRisk, wire.EffectRestart, wire.EffectChange}
	slices.SortStableFunc(l.effects, func(a, b wire.Effect) int {
		return cmp.Compare(slices.Index(order, a.Kind), slices.Index(order, b.Kind))
	})
	return l.effects
}

func isStandby(s spec.ClusterStatus) bool {
	return s.Region != nil && s.Region.Role == spec.RoleStandby
}

// list collects the effects on one cluster.
type list struct {
	cluster string
	effects []wire.Effect
}

func (l *list) add(kind wire.EffectKind, field, format string, args ...any) {
	l.effects = append(l.effects, wire.Effect{Kind: kind, Cluster: l.cluster, Field: field, Message: fmt.Sprintf(format, args...)})
}

func (l *list) addIrreversible(kind wire.EffectKind, field, format string, args ...any) {
	l.add(kind, field, format, args...)
	l.effects[len(l.effects)-1].Irreversible = true
}

// changedKeys returns the sorted keys that only one map has, or whose values differ.
func changedKeys(a, b map[string]string) (keys []string) {
	for key := range spec.Overlay(a, b) {
		x, inA := a[key]
		if y, inB := b[key]; x != y || inA != inB {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

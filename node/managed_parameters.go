package node

import (
	"context"
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/node/engine"
)

// Managed parameters are the same on all nodes of a cluster: each follows them in etcd and
// sets them as CONFIG SET does, so that those take effect which can while a node runs. One
// that is not there any more is again what the node was started with.

// managedParameters sets a node's parameters to those of the cluster.
type managedParameters struct {
	e       *engine.Engine
	s       *settings
	started map[string]string // values from before, of those that were set
	set     map[string]etcdfence.Parameter
}

// watch keeps the node's settings those of the cluster until ctx ends. It calls applied after each change,
// without the engine's lock.
func (m *managedParameters) watch(ctx context.Context, etcd *etcdfence.Cluster, applied func()) error {
	return etcd.WatchParameters(ctx, func(all map[string]etcdfence.Parameter) {
		m.e.Lock()
		changed, problems := m.update(all)
		m.e.Unlock()
		m.s.groupApplied.Store(true)
		for _, name := range slices.Sorted(maps.Keys(problems)) {
			m.s.log.Error("cannot apply a parameter of the cluster", "parameter", name, "err", problems[name])
		}
		if len(changed) > 0 {
			m.s.log.Info("parameters are up to date", "changed", changed)
			applied()
		}
	})
}

// update sets what is new or changed, and returns which parameters were set and what is
// wrong with others. The engine's lock is held.
func (m *managedParameters) update(all map[string]etcdfence.Parameter) (changed []string, problems map[string]error) {
	problems = map[string]error{}
	if m.started == nil {
		m.started = map[string]string{}
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		p := all[name]
		if before, ok := m.set[name]; ok && before.Value == p.Value && (before.Err == nil) == (p.Err == nil) {
			continue
		}
		if err := m.apply(name, p); err != nil {
			problems[name] = err
		} else {
			changed = append(changed, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(m.started)) {
		if _, ok := all[name]; ok {
			continue
		}
		if err := m.s.set(name, m.started[name]); err != nil {
			problems[name] = err
			continue
		}
		delete(m.started, name)
		changed = append(changed, name)
	}
	if slices.Contains(changed, notifyParameter) {
		m.e.Notifier.MarkConfigured()
	}
	m.set = maps.Clone(all)
	return changed, problems
}

func (m *managedParameters) apply(name string, to etcdfence.Parameter) error {
	if to.Err != nil {
		return to.Err
	}
	p, ok := findParameter(name)
	switch declared := config.Lookup(name); {
	case !ok && declared != nil && declared.In(config.Tuning):
		return nil // the control plane restarts the node with it
	case !ok:
		return errNoParameter
	case p.set == nil:
		if p.get(m.e, m.s) == asShown(name, to.Value) || name == "io-threads" && to.Value == m.s.ioThreadsGiven {
			return nil
		}
		return errStartParameter
	}
	before := p.get(m.e, m.s)
	if name == notifyParameter {
		before = m.e.Notifier.Configured() // not what a client has set since
	}
	if err := p.set(m.e, m.s, to.Value); err != nil {
		return err
	}
	if _, ok := m.started[name]; !ok {
		m.started[name] = before
	}
	return nil
}

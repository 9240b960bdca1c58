package spec

import (
	"cmp"
	"maps"
)

// ModuleDialect is the parameter that decides what JSON and search commands do to the data.
const ModuleDialect = "module-dialect"

// ParameterSource is the cluster whose data a new one begins with.
type ParameterSource struct {
	Cluster *Cluster
	// Recorded is SnapshotStatus.Parameters. If it is nil, the group's present parameters stand in.
	Recorded map[string]string
	// Group returns the settings of a parameter group, and none for one that does not exist.
	Group func(name string) (map[string]string, error)
}

// InEffect returns the source's own parameters over those of its group.
func (s ParameterSource) InEffect() (map[string]string, error) {
	if s.Recorded != nil {
		return maps.Clone(s.Recorded), nil
	}
	group, err := s.Group(s.Cluster.ParameterGroupName)
	return Overlay(group, s.Cluster.Parameters), err
}

// Inherited returns the own parameters that a new cluster with that group takes from the source.
//
// With the default group, those are all that the source had, because its group may be gone. Any other group replaces
// the source's, but leaves the dialect as it was unless it sets one.
func (s ParameterSource) Inherited(groupName string) (map[string]string, error) {
	inEffect, err := s.InEffect()
	if err != nil {
		return nil, err
	}
	if cmp.Or(groupName, DefaultParameterGroup) == DefaultParameterGroup {
		return inEffect, nil
	}

	group, err := s.Group(groupName)
	if err != nil {
		return nil, err
	}
	inherited := Overlay(s.Cluster.Parameters)
	if groupName != s.Cluster.ParameterGroupName {
		// The source's parameters were chosen to override its own group, not this one.
		for name := range group {
			delete(inherited, name)
		}
	}
	if dialect := inEffect[ModuleDialect]; dialect != "" && group[ModuleDialect] == "" {
		inherited[ModuleDialect] = dialect
	}
	return inherited, nil
}

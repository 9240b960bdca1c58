package reconcile

import (
	"maps"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/etcd/userrules"
)

// Settings of a cluster besides the keys of project.
const (
	settingShards = "num_shards"
	settingACL    = "acl_name"
	settingGroup  = "parameter_group_name"
)

// Inheritance is what a cluster keeps of the other region's users, parameters and number of shards. Its JSON form is
// stored. In both maps, a key without a value is a user or parameter that does not exist.
type Inheritance struct {
	// Generation is the last one in which the cluster was seen as the primary.
	Generation uint64 `json:"generation"`
	// Following is set while the cluster is a standby. Local then has all settings, and Values none.
	Following bool `json:"following,omitempty"`
	// Local is what this region's resources said when the cluster became the primary.
	Local map[string]string `json:"local,omitempty"`
	// Values is what the cluster had instead.
	Values map[string]string `json:"values,omitempty"`

	revision int64 // of its key when it was read
}

// next is a three-way merge for a primary region. local is what its resources say now, and actual what the cluster has.
// An inherited setting stays until its own resource changes, the cluster gets another ACL or parameter group, or a
// request drops it (Without).
func (h Inheritance) next(generation uint64, local, actual map[string]string) Inheritance {
	if h.Following {
		h.Values = differing(h.Local, actual)
	} else if h.outdated(generation, actual) {
		h.Local, h.Values = local, differing(local, actual)
	}
	next := Inheritance{Generation: max(h.Generation, generation), Local: map[string]string{}, Values: map[string]string{}}
	for key, value := range h.Values {
		set := setOf(key)
		if !sameResource(local[key], h.Local[key]) || local[set] != h.Local[set] {
			continue
		}
		if local[key] != h.Local[key] {
			value = withIssuerOf(value, local[key])
		}
		next.Values[key], next.Local[key], next.Local[set] = value, local[key], local[set]
	}
	return next
}

// outdated reports whether the cluster may have been a standby while no control plane ran.
func (h Inheritance) outdated(generation uint64, actual map[string]string) bool {
	return !h.Following && generation > h.Generation+1 && hasUsers(actual)
}

// Without returns the inheritance with which a primary region uses its own values for some keys. ok is false until the
// reconciler has recorded a change of roles that it has missed.
func (h Inheritance) Without(keys []string, generation uint64, actual Settings) (_ Inheritance, ok bool) {
	h.Local, h.Values = spec.Overlay(h.Local), maps.Clone(h.Values)
	for _, key := range keys {
		delete(h.Values, key)
		if h.Following { // next inherits only what differs
			h.Local[key] = actual[key]
		}
	}
	return h, !h.outdated(generation, actual)
}

// hasUsers is false for a cluster that was recovered without its settings.
func hasUsers(settings map[string]string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(settings)), func(key string) bool { return strings.HasPrefix(key, "users/") })
}

// UserNames returns the sorted users, without the disabled default user that stands for its absence from an ACL.
func (s Settings) UserNames() []string {
	names, absent := []string{}, project(Access{DefaultUser: userrules.Decode(s).Alias()}, nil)
	for key, value := range s {
		if name, ok := strings.CutPrefix(key, "users/"); ok && value != "" && value != absent[key] {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// setOf returns the setting that chooses the resource from which a key comes.
func setOf(key string) string {
	switch {
	case key == settingShards:
		return key
	case strings.HasPrefix(key, "parameters/"):
		return settingGroup
	}
	return settingACL
}

// differing returns the actual value of each setting that is not the local one. A default counts as no value.
func differing(local, actual map[string]string) map[string]string {
	values := map[string]string{}
	for _, side := range []map[string]string{local, actual} {
		for key := range side {
			if value := chosen(actual[key]); chosen(local[key]) != value && key != settingACL && key != settingGroup {
				values[key] = value
			}
		}
	}
	return values
}

// overlay returns the local settings with inherited values in their place.
func overlay(local, inherited map[string]string) map[string]string {
	all := maps.Clone(local)
	maps.Copy(all, inherited)
	maps.DeleteFunc(all, func(_, value string) bool { return value == "" })
	return all
}

// inheritedNames lists inherited settings for the status. An ACL's key only repeats the names of its users.
func inheritedNames(inherited map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(inherited)), func(key string) bool { return strings.HasPrefix(key, "acls/") })
}

// removedUsers names the users of whom only the removal is inherited.
func removedUsers(inherited []string, effective map[string]string) (names []string) {
	for _, key := range inherited {
		if name, ok := strings.CutPrefix(key, "users/"); ok && effective[key] == "" {
			names = append(names, name)
		}
	}
	return names
}

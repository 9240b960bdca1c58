package spec

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/config"
)

// groupSetting returns the setting that parameter groups have under exactly this name, or nil.
func groupSetting(name string) *config.Setting {
	if s := config.Lookup(name); s != nil && s.Name == name && s.In(config.Group) {
		return s
	}
	return nil
}

// ParameterNames returns the sorted names of all parameters that a group may have.
func ParameterNames() []string {
	var names []string
	for s := range config.In(config.Group) {
		names = append(names, s.Name)
	}
	slices.Sort(names)
	return names
}

// CheckParameter validates a setting of a parameter group.
func CheckParameter(name, value string) error {
	if s := groupSetting(name); s != nil {
		return s.Kind.Validate(value)
	}
	if why := config.WhyNotInGroups(name); why != "" {
		return errors.New("cannot be set in a parameter group: " + why)
	}
	if CheckClusterParameterName(name) == nil {
		return fmt.Errorf("cannot be set in a parameter group: use `redoubt cluster update --set %s=VALUE`", name)
	}
	if lower := strings.ToLower(name); groupSetting(lower) != nil {
		return fmt.Errorf("must be written in lower case: %q", lower)
	}
	return errors.New("there is no such parameter")
}

// The parameters that only Amazon MemoryDB has are described with the same kinds and reasons as the node's settings.

func integer(lo, hi int64) func(string) error { return config.Integer(lo, hi).Validate }
func memory(lo, hi int64) func(string) error  { return config.Size(lo, hi).Validate }
func yesNo(v string) error                    { return config.Switch.Validate(v) }

// fixed and fixedPrefixes say why groups lack a setting, by its name and by the prefix of its name.
var (
	fixed = func() map[string]string {
		reasons := map[string]string{}
		for s := range config.In(config.ConfigGet) {
			reasons[s.Name] = s.NotInGroups
		}
		return reasons
	}()
	fixedPrefixes = config.FamiliesNotInGroups()
)

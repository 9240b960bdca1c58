package flags

import (
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// AddSetting adds the flag of a setting, and stores its default in the setting's field. The type of the field
// decides the type of the flag. A string is not validated here but by the node.
func AddSetting(set *pflag.FlagSet, s *config.Setting, fields config.Fields) {
	fields.SetDefault(s)
	help := s.Help
	if s.DefaultNote != "" {
		help += " (default: " + s.DefaultNote + ")"
	}
	switch p := fields[s.Name].(type) {
	case *string:
		set.StringVar(p, s.Name, *p, help)
	case *[]string:
		set.StringSliceVar(p, s.Name, *p, help)
	case *bool:
		set.BoolVar(p, s.Name, *p, help)
	case *int:
		set.IntVar(p, s.Name, *p, help)
	case *bytesize.Size:
		set.Var(p, s.Name, help)
	case *int64:
		if s.Kind.Type == config.TypeSize {
			set.Var((*bytesize.Size)(p), s.Name, help)
		} else {
			set.Int64Var(p, s.Name, *p, help)
		}
	case *time.Duration:
		if s.Kind.Type == config.TypeRetention {
			set.Var((*retentionValue)(p), s.Name, help)
		} else {
			set.DurationVar(p, s.Name, *p, help)
		}
	default:
		panic(fmt.Sprintf("the flag --%s has no field, or one of the unsupported type %T", s.Name, p))
	}
}

// settingOf returns the node setting that a flag of any command stands for, or nil.
func settingOf(f *pflag.Flag) *config.Setting {
	if s := config.Lookup(f.Name); s != nil && s.In(config.Node) {
		return s
	}
	return nil
}

// isTextOf reports whether f is a string flag for a node setting of type t.
func isTextOf(f *pflag.Flag, t config.Type) bool {
	s := settingOf(f)
	return s != nil && s.Kind.Type == t && f.Value.Type() == "string"
}

// AddSettings gives a command other than node and dev the flags of some node settings.
func AddSettings(set *pflag.FlagSet, fields config.Fields, names ...string) {
	for _, name := range names {
		AddSetting(set, config.Lookup(name), fields)
	}
}

// NodeNames returns the keys that a node's configuration file may have.
func NodeNames() []string {
	var names []string
	for s := range config.In(config.Node) {
		names = append(names, s.Name)
	}
	return names
}

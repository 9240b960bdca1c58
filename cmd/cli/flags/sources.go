package flags

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/text/suggest"
)

// Config is the name of the flag for the configuration file.
const Config = "config"

// Source is the origin of a flag's value. A greater Source takes precedence.
type Source int

// The sources, in ascending precedence.
const (
	FromDefault Source = iota
	FromFile
	FromEnv
	FromFlag
)

// EnvName returns the environment variable for a flag.
func EnvName(flag string) string { return config.EnvName(flag) }

// Sources fills in flags that the command line did not give, from REDOUBT_*
// variables and then from a YAML file whose keys are names of flags.
type Sources struct {
	Names   []string // flags that may come from elsewhere
	foreign []string // keys that a file may have for other commands
	Getenv  func(string) (string, bool)
	From    map[string]Source
	Redis   RedisConf
	// OwnFile is set if the file was written for this command, and is not shared with a node or a control plane.
	OwnFile bool
	// Shared are the keys that belong to `redoubt server set` instead of the file.
	Shared []string
}

// NewSources returns the Sources for all flags of set. The foreign keys are those of another command, whose file this
// one may share. They are ignored, unless this command has a flag of that name: see shadowed.
func NewSources(set *pflag.FlagSet, foreign ...string) *Sources {
	var flags []string
	set.VisitAll(func(f *pflag.Flag) {
		if f.Name != Config {
			flags = append(flags, f.Name)
		}
	})
	s := SourcesOf(flags...)
	s.foreign = foreign
	return s
}

// SourcesOf returns the Sources for the named flags.
func SourcesOf(flags ...string) *Sources {
	return &Sources{Names: flags, Getenv: os.LookupEnv, From: map[string]Source{}}
}

// FillFromEnv is like Fill, but reads no file.
func (s *Sources) FillFromEnv(cmd *cobra.Command) error {
	set := cmd.Flags()
	for _, name := range s.Names {
		if set.Changed(name) {
			s.From[name] = FromFlag
		} else if v, ok := s.Getenv(EnvName(name)); ok && v != "" {
			if err := set.Set(name, normalizeValue(set.Lookup(name), v)); err != nil {
				return usage.Errorf(cmd, "%s: %w", EnvName(name), valueError(err))
			}
			s.From[name] = FromEnv
		}
	}
	return nil
}

// Fill sets the flags that the command line omits from the environment and the configuration file. Call it after the
// command line has been parsed.
func (s *Sources) Fill(cmd *cobra.Command) error {
	if err := s.FillFromEnv(cmd); err != nil {
		return err
	}
	set := cmd.Flags()
	path, what := "", "--"+Config
	if f := set.Lookup(Config); f != nil {
		path = f.Value.String()
		if v, ok := s.Getenv(EnvName(Config)); ok && path == "" {
			path, what = v, EnvName(Config)
		}
	}
	if path == "" {
		return nil
	}
	settings, err := ReadConfig(path)
	if file, ok := errors.AsType[*RedisConfError](err); ok {
		return s.FromRedisConf(cmd, file)
	}
	if err != nil {
		return usage.Errorf(cmd, "%s: %w", what, err)
	}
	s.OwnFile = s.isOwnFile(set, settings)
	defer s.noteShadowed(cmd, path, settings) // once the log's format is known
	for _, v := range settings {
		if s.OwnFile && s.shadowed(set, v.Key) {
			s.Names = append(s.Names, v.Key)
		}
		if err := s.fromFile(cmd, v); err != nil {
			return usage.Errorf(cmd, "%s: line %d: %w", path, v.Line, err)
		}
	}
	return nil
}

// isOwnFile reports whether a file has a key that only this command accepts, and none that only the other one uses.
func (s *Sources) isOwnFile(set *pflag.FlagSet, settings []FileEntry) (own bool) {
	for _, v := range settings {
		if set.Lookup(v.Key) == nil {
			return false
		}
		own = own || !slices.Contains(s.foreign, v.Key)
	}
	return own
}

// shadowed reports whether a key names both an unset flag and another command's setting, such as a node's
// metrics-listen. Only the command's own file sets that flag.
func (s *Sources) shadowed(set *pflag.FlagSet, key string) bool {
	return set.Lookup(key) != nil && !set.Changed(key) && !slices.Contains(s.Names, key) && slices.Contains(s.foreign, key)
}

func (s *Sources) noteShadowed(cmd *cobra.Command, path string, settings []FileEntry) {
	for _, v := range settings {
		if !s.OwnFile && s.shadowed(cmd.Flags(), v.Key) {
			cmd.PrintErrf("Note: %s: line %d: %s is taken as a server's setting; to set it for this command, use --%[3]s\n", path, v.Line, v.Key)
		}
	}
}

func (s *Sources) fromFile(cmd *cobra.Command, v FileEntry) error {
	key := v.Key
	if !slices.Contains(s.Names, key) {
		if slices.Contains(s.foreign, key) {
			return nil
		}
		if key != Config && cmd.Flags().Lookup(key) != nil {
			return fmt.Errorf("%s cannot be set in a file; use --%[1]s", key)
		}
		if slices.Contains(s.Shared, key) {
			return fmt.Errorf("%s cannot be set in this file; use `redoubt server set --%[1]s`", key)
		}
		return UnknownKey(key, s.Names)
	}
	if s.From[key] > FromFile {
		return nil
	}
	text, err := FileValue(cmd.Flags().Lookup(key), v)
	if err == nil {
		err = cmd.Flags().Set(key, text)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", key, valueError(err))
	}
	s.From[key] = FromFile
	return nil
}

// UnknownKey returns the error for an unknown key, and suggests a similar known one.
func UnknownKey(key string, known []string) error {
	if like := suggest.Nearest(key, known); like != "" {
		return fmt.Errorf("unknown key %q, did you mean %q?", key, like)
	}
	return fmt.Errorf("unknown key %q; keys are flag names without the leading dashes", key)
}

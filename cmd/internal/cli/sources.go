package cli

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/internal/base/suggest"
	"github.com/redoubtdb/redoubt/internal/config"
)

// configFlag names the file that flags are read from.
const configFlag = "config"

// source is where a flag's value came from, the later the stronger.
type source int

const (
	fromDefault source = iota
	fromFile
	fromEnv
	fromFlag
)

// envName is the variable that a flag is read from.
func envName(flag string) string { return config.EnvName(flag) }

// sources fills in flags that the command line did not give, from REDOUBT_*
// variables and then from a YAML file whose keys are names of flags.
type sources struct {
	flags   []string // flags that may come from elsewhere
	foreign []string // keys that a file may have for other commands
	getenv  func(string) (string, bool)
	from    map[string]source
	redis   redisConf
}

// newSources is for the flags of a set; foreign are keys to be passed over.
func newSources(set *pflag.FlagSet, foreign ...string) *sources {
	var flags []string
	set.VisitAll(func(f *pflag.Flag) {
		if f.Name != configFlag {
			flags = append(flags, f.Name)
		}
	})
	s := sourcesOf(flags...)
	s.foreign = foreign
	return s
}

// sourcesOf is for some flags.
func sourcesOf(flags ...string) *sources {
	return &sources{flags: flags, getenv: os.LookupEnv, from: map[string]source{}}
}

// fillFromEnv is fill without a file.
func (s *sources) fillFromEnv(cmd *cobra.Command) error {
	set := cmd.Flags()
	for _, name := range s.flags {
		if set.Changed(name) {
			s.from[name] = fromFlag
		} else if v, ok := s.getenv(envName(name)); ok && v != "" {
			if err := set.Set(name, typedText(set.Lookup(name), v)); err != nil {
				return usagef(cmd, "%s: %w", envName(name), valueError(err))
			}
			s.from[name] = fromEnv
		}
	}
	return nil
}

// fill reads the other sources. It is for PreRunE.
func (s *sources) fill(cmd *cobra.Command) error {
	if err := s.fillFromEnv(cmd); err != nil {
		return err
	}
	set := cmd.Flags()
	path, what := "", "--"+configFlag
	if f := set.Lookup(configFlag); f != nil {
		path = f.Value.String()
		if v, ok := s.getenv(envName(configFlag)); ok && path == "" {
			path, what = v, envName(configFlag)
		}
	}
	if path == "" {
		return nil
	}
	settings, err := readConfig(path)
	if file, ok := errors.AsType[*redisConfError](err); ok {
		return s.fromRedisConf(cmd, file)
	}
	if err != nil {
		return usagef(cmd, "%s: %w", what, err)
	}
	for _, v := range settings {
		if err := s.fromFile(cmd, v); err != nil {
			return usagef(cmd, "%s: line %d: %w", path, v.line, err)
		}
	}
	return nil
}

func (s *sources) fromFile(cmd *cobra.Command, v setting) error {
	key := v.key
	if !slices.Contains(s.flags, key) {
		if slices.Contains(s.foreign, key) {
			return nil
		}
		return unknownKey(key, s.flags)
	}
	if s.from[key] > fromFile {
		return nil
	}
	text, err := flagText(cmd.Flags().Lookup(key), v)
	if err == nil {
		err = cmd.Flags().Set(key, text)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", key, valueError(err))
	}
	s.from[key] = fromFile
	return nil
}

// unknownKey names the key, and the one that was probably meant.
func unknownKey(key string, known []string) error {
	if like := suggest.Nearest(key, known); like != "" {
		return fmt.Errorf("unknown key %q, did you mean %q?", key, like)
	}
	return fmt.Errorf("unknown key %q; keys are flag names without the leading dashes", key)
}

package flags

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/config/redisconf"
	"github.com/redoubtdb/redoubt/node"
)

// RedisConfError is ReadConfig's error for a redis.conf. It carries the contents for Sources.FromRedisConf, because a
// pipe cannot be read twice.
type RedisConfError struct {
	path    string
	content []byte
}

func (e *RedisConfError) Error() string {
	return e.path + ` looks like a redis.conf, which is for redoubt node; write "flag: value" lines here, and put Redis's settings in a parameter group`
}

// RedisConf holds the outcome of each line of a redis.conf, and the directives that have no flag.
type RedisConf struct {
	Verdicts   []redisconf.Verdict
	Directives *node.Directives // nil: there was no such file
}

// FromRedisConf sets flags from a redis.conf. Only a node validates the whole file; other commands read just the
// directives that they use.
func (s *Sources) FromRedisConf(cmd *cobra.Command, file *RedisConfError) error {
	if !slices.Contains(s.Names, "cluster") {
		return usage.Errorf(cmd, "%w", file)
	}
	all, err := redisconf.Read(file.path, file.content)
	if err != nil {
		return usage.Errorf(cmd, "%w", err)
	}
	isNode := slices.Contains(s.Names, "node-id")
	s.Redis.Directives = &node.Directives{}
	target := redisconf.Node{Parameters: node.DirectiveNames(), Direct: s.Redis.Directives.Add, Disable: s.Redis.Directives.Disable}
	for _, name := range NodeNames() {
		if slices.Contains(s.Names, name) {
			target.Flags = append(target.Flags, name)
		}
		if s.From[name] > FromFile {
			target.Given = append(target.Given, name)
		}
	}
	target.SetFlag = func(name, value string) error {
		if err := s.fromFile(cmd, FileEntry{Key: name, value: &yaml.Node{Kind: yaml.ScalarNode, Value: value}}); err != nil {
			return errors.Unwrap(err) // without the name
		}
		return checkDirective(cmd.Flags().Lookup(name))
	}
	if !isNode {
		all = slices.DeleteFunc(all, func(d redisconf.Directive) bool { return d.Name != "dir" && !slices.Contains(target.Flags, d.Name) })
	}
	s.Redis.Verdicts = redisconf.Apply(all, target)
	var refused []error
	for _, v := range s.Redis.Verdicts {
		if v.Outcome == redisconf.Refused {
			refused = append(refused, fmt.Errorf("%v: %s", v.Directive, v.Why))
		}
	}
	if len(refused) > 0 {
		return &usage.Error{Err: errors.Join(refused...)}
	}
	return nil
}

// checkDirective validates the value that a redis.conf gave to a flag, where the flag accepts more than Redis does.
// A node would reject a wrong text too, but without naming the line, and would read a number below 1 as its default.
func checkDirective(f *pflag.Flag) error {
	s := settingOf(f)
	switch text := f.Value.String(); {
	case s.In(config.ConfigGet) && s.Kind.Type == config.TypeInteger && s.Kind.Min == 1:
		if n, _ := strconv.Atoi(text); n < 1 {
			return errors.New("must be at least 1")
		}
	case s.In(config.Runtime) && f.Value.Type() == "string" && !s.CheckedOnUse:
		_, err := s.Kind.Parse(text)
		return err
	}
	return nil
}

// Log warns about directives that are handled differently than in Redis, once per reason.
func (c RedisConf) Log(log *slog.Logger) {
	names := map[string][]string{}
	for _, v := range c.Verdicts {
		if text := fmt.Sprintf("configuration %s: %s", v.Outcome, v.Why); v.Why != "" {
			names[text] = append(names[text], v.Name)
		}
	}
	for _, text := range slices.Sorted(maps.Keys(names)) {
		log.Warn(text, "directives", strings.Join(slices.Compact(names[text]), ","))
	}
}

// Explain implements --explain-config. readErr is the error from reading the configuration, if any.
func (c RedisConf) Explain(w io.Writer, readErr error) error {
	if c.Directives == nil {
		if readErr == nil {
			readErr = &usage.Error{Err: errors.New("--explain-config needs a redis.conf as --config; every line of a YAML file is applied")}
		}
		return readErr
	}
	rows := [][]string{{"LINE", "DIRECTIVE", "OUTCOME", "NOTE"}}
	for _, v := range c.Verdicts {
		rows = append(rows, []string{fmt.Sprintf("%s:%d", v.File, v.Line), v.Name, string(v.Outcome), v.Why})
	}
	return errors.Join(output.Table(w, rows), readErr)
}

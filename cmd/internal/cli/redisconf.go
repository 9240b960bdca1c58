package cli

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

	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/config/redisconf"
	"github.com/redoubtdb/redoubt/node"
)

// redisConfError is what readConfig says of a redis.conf. It carries the file for whoever can
// use one, since a pipe cannot be read twice.
type redisConfError struct {
	path    string
	content []byte
}

func (e *redisConfError) Error() string {
	return e.path + ` looks like a redis.conf, which is for redoubt node; write "flag: value" lines here, and put Redis's settings in a parameter group`
}

// redisConf is what a redis.conf gave beside flags.
type redisConf struct {
	verdicts   []redisconf.Verdict
	directives *node.Directives // nil: there was no such file
}

// fromRedisConf fills in flags from a redis.conf. A command that looks after data takes its own
// flags from it; what else is wrong with it is the node's to say.
func (s *sources) fromRedisConf(cmd *cobra.Command, file *redisConfError) error {
	if !slices.Contains(s.flags, "cluster") {
		return usagef(cmd, "%w", file)
	}
	all, err := redisconf.Read(file.path, file.content)
	if err != nil {
		return usagef(cmd, "%w", err)
	}
	isNode := slices.Contains(s.flags, "node-id")
	s.redis.directives = &node.Directives{}
	target := redisconf.Node{Parameters: node.DirectiveNames(), Direct: s.redis.directives.Add, Disable: s.redis.directives.Disable}
	nodeFlagSet().VisitAll(func(f *pflag.Flag) {
		if slices.Contains(s.flags, f.Name) {
			target.Flags = append(target.Flags, f.Name)
		}
		if s.from[f.Name] > fromFile {
			target.Given = append(target.Given, f.Name)
		}
	})
	target.SetFlag = func(name, value string) error {
		if err := s.fromFile(cmd, setting{key: name, value: &yaml.Node{Kind: yaml.ScalarNode, Value: value}}); err != nil {
			return errors.Unwrap(err) // without the name
		}
		return checkDirective(cmd.Flags().Lookup(name))
	}
	if !isNode {
		all = slices.DeleteFunc(all, func(d redisconf.Directive) bool { return d.Name != "dir" && !slices.Contains(target.Flags, d.Name) })
	}
	s.redis.verdicts = redisconf.Apply(all, target)
	var refused []error
	for _, v := range s.redis.verdicts {
		if v.Outcome == redisconf.Refused {
			refused = append(refused, fmt.Errorf("%v: %s", v.Directive, v.Why))
		}
	}
	if len(refused) > 0 {
		return &usageError{err: errors.Join(refused...)}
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

// log says what is not as in Redis, once for each reason.
func (c redisConf) log(log *slog.Logger) {
	names := map[string][]string{}
	for _, v := range c.verdicts {
		if text := fmt.Sprintf("configuration %s: %s", v.Outcome, v.Why); v.Why != "" {
			names[text] = append(names[text], v.Name)
		}
	}
	for _, text := range slices.Sorted(maps.Keys(names)) {
		log.Warn(text, "directives", strings.Join(slices.Compact(names[text]), ","))
	}
}

// explain is --explain-config. unread is what came of reading the configuration.
func (c redisConf) explain(w io.Writer, unread error) error {
	if c.directives == nil {
		if unread == nil {
			unread = &usageError{err: errors.New("--explain-config needs a redis.conf as --config; every line of a YAML file is applied")}
		}
		return unread
	}
	rows := [][]string{{"LINE", "DIRECTIVE", "OUTCOME", "NOTE"}}
	for _, v := range c.verdicts {
		rows = append(rows, []string{fmt.Sprintf("%s:%d", v.File, v.Line), v.Name, string(v.Outcome), v.Why})
	}
	return errors.Join(table(w, rows), unread)
}

// Package config declares every setting of a node once: its name, aliases, kind, limits, default, help and
// where it may be set. The flags of "redoubt node" and "redoubt dev", environment variables, YAML keys,
// redis.conf directives, CONFIG GET and SET, parameter groups and docs/reference/settings.md are all derived
// from these declarations. The package holds no values, and imports no part of the server.
//
// To add a setting, declare it in settings.go and give it a use:
//
//   - A setting that is given at start needs a field of node.Config with the tag `setting:"name"`.
//   - A setting that CONFIG shows needs an entry in the bindings of package node, which says where its value is kept.
//
// Tests in node and below cmd/cli fail for a declaration without a use and for a use without a declaration.
// "go test ./internal/config -update" rewrites the reference page. A new flag also appears in docs/reference/cli.md,
// which the tests of cmd/cli rewrite in the same way.
package config

import (
	"iter"
	"slices"
	"strings"
)

// Place is a set of places where a setting can be given or read.
type Place uint8

// The places.
const (
	Node      Place = 1 << iota // "redoubt node": flag, environment variable, YAML key and redis.conf directive
	DevFlag                     // flag of "redoubt dev"
	DevConf                     // directive in the redis.conf of "redoubt dev"
	ConfigGet                   // CONFIG GET
	configSet                   // implies ConfigGet, so declarations use Runtime
	Group                       // parameter group, and "redoubt cluster update --set"
	Tuning                      // "redoubt server set", and "redoubt cluster update --set"; needs Node

	// Runtime is CONFIG GET and CONFIG SET. What CONFIG SET accepts is also accepted in a redis.conf.
	Runtime = ConfigGet | configSet
)

// Setting is the declaration of one setting.
type Setting struct {
	Name    string
	Aliases []string // other names in CONFIG and redis.conf
	Kind    Kind
	Places  Place
	Help    string // in lower case and without a final period, as in the help of a flag

	Default     string
	DefaultNote string // describes a default that is determined at start; Default is then empty
	DevDefault  string // of the flag of "redoubt dev", if it differs

	// Fixed is set if Redis can change the setting and a node cannot. CONFIG SET accepts the current value, because
	// tools write back what they have read, and answers any other value with this text.
	Fixed string
	// NoEffect marks a setting that exists only for compatibility with Redis. Its value is validated, stored and
	// shown, and changes nothing. Help says why.
	NoEffect bool
	// PerNode lets CONFIG SET change the setting on a managed node too (see Owned). It is for what applications set at
	// their start, what only aids a diagnosis, and what a control plane cannot set.
	PerNode bool
	// NotInGroups says why a parameter group cannot have the setting, if no rule of WhyNotInGroups does.
	NotInGroups string

	// Directives are redis.conf directives of another name that set this flag.
	Directives []string
	// Synonyms maps the values of redis.conf, in lower case, to the flag's words for them.
	Synonyms map[string]string
	// CheckedOnUse exempts the value in a redis.conf from validation, because a node may never use it.
	CheckedOnUse bool
	// Lenient ignores an invalid value in a redis.conf, because earlier releases ignored the directive.
	Lenient bool
}

// In reports whether the setting is available in all of the places p.
func (s *Setting) In(p Place) bool { return s.Places&p == p }

// Names returns the name and the aliases.
func (s *Setting) Names() []string { return append([]string{s.Name}, s.Aliases...) }

// EnvName returns the environment variable that sets a flag.
func EnvName(flag string) string {
	return "REDOUBT_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// all are the settings of a node, in the order of the help and of the reference page.
var all = func() (all []*Setting) {
	for _, section := range append(slices.Clone(sections), compatibility) {
		all = append(all, section.settings...)
	}
	return all
}()

var byName = func() map[string]*Setting {
	m := map[string]*Setting{}
	for _, s := range all {
		for _, name := range s.Names() {
			m[name] = s
		}
	}
	return m
}()

// section is a group of related settings, and a heading of the reference page.
type section struct {
	title    string
	settings []*Setting
}

// Lookup returns the node setting with this name or alias, or nil.
func Lookup(name string) *Setting { return byName[name] }

// In yields the node settings that are available in all of the places p, in the order of their declarations.
func In(p Place) iter.Seq[*Setting] {
	return func(yield func(*Setting) bool) {
		for _, s := range all {
			if s.In(p) && !yield(s) {
				return
			}
		}
	}
}

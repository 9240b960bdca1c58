package config

import (
	"maps"
	"strings"
)

// Reasons why parameter groups lack whole families of settings.
const (
	followsLog = "replicas follow the log"
	noFiles    = "nodes keep no data in local files"
)

// families maps name prefixes to those reasons. No prefix begins with another.
var families = map[string]string{
	"tls-":           "TLS is controlled by the cluster's tls_enabled",
	"lazyfree-lazy-": "memory is always freed in the background",
	"active-defrag-": "defragmentation limits its steps by time",
	"cluster-":       "cluster mode is configured on each node",
	"min-replicas-":  alwaysSynced,
	"min-slaves-":    alwaysSynced,
	"repl-":          followsLog,
	"replica-":       followsLog,
	"slave-":         followsLog,
	"aof-":           noFiles,
	"auto-aof-":      "the control plane takes the snapshots of its clusters",
	"append":         noFiles,
	"rdb":            noFiles,
}

// FamiliesNotInGroups maps name prefixes to the reason why parameter groups have no such settings.
func FamiliesNotInGroups() map[string]string { return maps.Clone(families) }

// WhyNotInGroups says why a parameter group cannot have a name that Redis or a node knows. It returns "" for
// other names, and for those that a group can have.
func WhyNotInGroups(name string) string {
	s := Lookup(name)
	switch {
	case s == nil:
	case s.In(Group) && name == s.Name:
		return ""
	case s.In(Group):
		return renamed(s.Name)
	case s.NotInGroups != "":
		return s.NotInGroups
	}
	for prefix, why := range families {
		if strings.HasPrefix(name, prefix) {
			return why
		}
	}
	switch {
	case strings.Contains(name, "ziplist"):
		return renamed(strings.ReplaceAll(name, "ziplist", "listpack"))
	case s != nil && s.NoEffect:
		return "nodes accept it for compatibility with Redis, and it has no effect"
	}
	return ""
}

func renamed(name string) string { return "its name is " + name + " since Redis 7" }

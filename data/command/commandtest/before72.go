package commandtest

import (
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
)

// before72 makes rows those of redis-server 7.0, which they are compared with.
func before72(rows []*command.Command) {
	for _, r := range rows {
		if r.Flags&command.Blocking != 0 && r.Flags&command.Write != 0 && r.Since < "7" && r.Name != "xreadgroup" {
			r.Flags |= command.NoScript
		}
		if older := in70[r.Name]; older != nil {
			older(r)
		}
		r.Sub = slices.DeleteFunc(r.Sub, func(s *command.Command) bool { return s.Since == "7.2.0" })
		for _, s := range r.Sub {
			if older := in70[r.Name+"|"+s.Name]; older != nil {
				older(s)
			}
		}
	}
}

// withoutFixes makes rows declare what every Redis does, where that is unsafe.
func withoutFixes(rows []*command.Command) {
	for _, r := range rows {
		if r.Name == "xreadgroup" { // it changes the group
			r.KeySpecs[0].Flags = command.KeyRO | command.KeyAccess
		}
	}
}

// in70 are further changes of 7.2, by full name, undone.
var in70 = map[string]func(*command.Command){
	"zrank":    arity(3), // without WITHSCORE
	"zrevrank": arity(3),

	"command|getkeys":         arity(-4),
	"command|getkeysandflags": arity(-4),

	"wait": func(c *command.Command) { c.Flags |= command.NoScript },

	"cluster|shards": func(c *command.Command) { c.Flags &^= command.Loading },
	"cluster|slots":  func(c *command.Command) { c.Flags &^= command.Loading },

	"acl|deluser":      tips(),
	"acl|save":         tips(),
	"acl|setuser":      tips(),
	"client|setname":   tips(),
	"config|resetstat": tips(),
	"config|rewrite":   tips(),
	"latency|reset":    tips(command.TipAllNodes, command.TipAllSucceeded),
	"msetnx":           tips(command.TipMultiShard, command.TipAggMin),
	"randomkey":        tips(command.TipAllShards, command.TipNondeterministic),
	"scan":             tips(command.TipNondeterministic, command.TipSpecial),
}

func arity(n int) func(*command.Command) { return func(c *command.Command) { c.Arity = n } }

func tips(all ...string) func(*command.Command) { return func(c *command.Command) { c.Tips = all } }

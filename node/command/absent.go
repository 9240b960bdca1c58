package command

import (
	"slices"
	"strings"
)

// What Redis 8 or Valkey 9 have and no table here has. Clients get "unknown command" for it, by which their
// libraries tell what a server can do. ACL rules may name it, and imports say why they stop at it.

const noModules = "there are no modules"

// absent are full names of commands, by the reason why they are not here.
var absent = map[string]string{
	"there is no array type": "arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset " +
		"arnext arop arring arscan arseek arset",
	"there are no vector sets":                                 "vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim",
	"CLUSTERSCAN is not implemented; use SCAN on each primary": "clusterscan",
	"slots are moved by `redoubt reshard`": "cluster|cancelslotmigrations cluster|flushslot cluster|getslotmigrations cluster|migrateslots " +
		"cluster|migration cluster|syncslots trimslots",
	"search supports a subset of the FT commands": "ft.add ft.config ft.del ft.dictadd ft.dictdel ft.dictdump ft.drop ft.explain ft.explaincli ft.get " +
		"ft.hybrid ft.mget ft.profile ft.spellcheck ft.sugadd ft.sugdel ft.sugget ft.suglen ft.synadd ft.syndump ft.synupdate ft.tagvals",
	"time and traffic are not counted by key":    "hotkeys hotkeys|get hotkeys|help hotkeys|reset hotkeys|start hotkeys|stop",
	"only slow commands are logged; use SLOWLOG": "commandlog commandlog|get commandlog|help commandlog|len commandlog|reset",
	"data comes in by `redoubt import`":          "client|import-source",
}

var whyAbsent = func() map[string]string {
	reasons := map[string]string{}
	for why, names := range absent {
		for name := range strings.FieldsSeq(names) {
			reasons[name] = why
		}
	}
	return reasons
}()

// What the modules bring that come with Redis 8 and Valkey: their commands begin with a word and a dot.
var (
	modulePrefixes   = strings.Fields("json _ft search ts timeseries bf cf cms topk tdigest")
	absentCategories = strings.Fields("array timeseries bloom cuckoo cms topk tdigest")
)

// Absent says why there is no command of a full name in lower case, which Redis 8 or Valkey 9 or one of their
// modules has. It is empty for any other name.
func Absent(name string) (why string) {
	if IsJSON(name) {
		return ""
	}
	prefix, rest, _ := strings.Cut(name, ".")
	if rest != "" && strings.Trim(rest, "abcdefghijklmnopqrstuvwxyz_|") == "" && slices.Contains(modulePrefixes, prefix) {
		return noModules
	}
	return whyAbsent[name]
}

// AbsentCategory reports whether a name in lower case is that of an ACL category which has only Absent commands.
func AbsentCategory(name string) bool { return slices.Contains(absentCategories, name) }

// Lacks says why a command that another server has propagated cannot be repeated here, before it is run: it is
// Absent, or has an option that is. It is empty otherwise, also for a command that nobody knows.
func Lacks(args [][]byte) (why string) {
	switch {
	case EqualFold(args[0], "GEOSEARCHSTORE"):
		for i := 3; i < len(args); i++ {
			if EqualFold(args[i], "BYPOLYGON") {
				return "GEOSEARCHSTORE has no BYPOLYGON"
			}
			if EqualFold(args[i], "FROMMEMBER") {
				i++
			}
		}
	case len(args[0]) <= maxName:
		return Absent(strings.ToLower(string(args[0])))
	}
	return ""
}

package command

import (
	"slices"
	"strings"
)

// What Redis 8 or Valkey 9 have and no table here has. Clients get "unknown command" for it, by which their
// libraries tell what a server can do. ACL rules may name it, and imports say why they stop at it.

const (
	noModules    = "there are no modules"
	searchSubset = "only a subset of the FT commands is supported"
)

// absent are full names of commands, by the reason why they are not here.
var absent = map[string]string{
	"there is no array type": "arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset " +
		"arnext arop arring arscan arseek arset",
	"there are no vector sets": "vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim",
	"slots are moved by `redoubt reshard`": "cluster|cancelslotmigrations cluster|flushslot cluster|getslotmigrations cluster|migrateslots " +
		"cluster|migration cluster|syncslots trimslots",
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

// The commands of the modules that come with Redis 8 and Valkey begin with a word and a dot. Stored ACL rules and
// configuration files may have any name with such a prefix, so no prefix can be removed.
var (
	whyByPrefix = map[string]string{
		"json": "only a subset of the JSON commands is supported", "ft": searchSubset, "_ft": searchSubset, "search": searchSubset,
		"ts": noModules, "timeseries": noModules, "bf": noModules, "cf": noModules, "cms": noModules, "topk": noModules, "tdigest": noModules,
	}
	absentCategories = strings.Fields("array timeseries bloom cuckoo cms topk tdigest")

	// searchCommands are the FT commands that exist. The engine has their rows.
	searchCommands = strings.Fields("ft.create ft.alter ft.dropindex ft.aliasadd ft.aliasupdate ft.aliasdel ft._list ft.info " +
		"ft.search ft.aggregate ft.hybrid ft.explain ft.tagvals ft.cursor ft.cursor|read ft.cursor|del")
)

// Absent says why there is no command of a full name in lower case, which Redis 8 or Valkey 9 or one of their
// modules has. It is empty for any other name.
func Absent(name string) (why string) {
	switch prefix, rest, _ := strings.Cut(name, "."); {
	case rest == "" || strings.Trim(rest, "abcdefghijklmnopqrstuvwxyz_|") != "":
		return whyAbsent[name]
	case IsJSON(name) || slices.Contains(searchCommands, name):
		return ""
	default:
		return whyByPrefix[prefix]
	}
}

// AbsentCategory reports whether a name in lower case is that of an ACL category which has only Absent commands.
func AbsentCategory(name string) bool { return slices.Contains(absentCategories, name) }

// Lacks says why a command that another server has propagated cannot be repeated here, before it is run: it is
// Absent. It is empty otherwise, also for a command that nobody knows.
func Lacks(args [][]byte) (why string) {
	if len(args[0]) > maxName {
		return ""
	}
	return Absent(strings.ToLower(string(args[0])))
}

package engine

import (
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/internal/storage/level"
	"github.com/redoubtdb/redoubt/node/acl"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/keyspace"
)

// Imports. While one is under way the shard is the replica of other servers: nobody writes but the
// importer, and nothing expires or is evicted, since the source may yet say that the key lives on. That one is
// under way, and how far it is, is data (keyspace.Import), so the next primary knows. Who the importer
// is ends with the term, and with the first of its requests that is refused: those that were sent behind
// it would leave a gap.

const (
	errImporting command.Error = "IMPORTING this cluster is importing from another server and accepts no writes until the switchover (redoubt import --switch)"
	errNotEmpty  command.Error = "NOTEMPTY the cluster has data; import into an empty cluster, or let the import replace the data"
	errFenced    command.Error = "FENCED this connection is not the current importer; send IMPORT RESUME and continue from its reply"
)

var wordIMPORT = []byte("IMPORT")

func importRows() []*command.Command {
	const admin = command.NoScript | command.NoMulti | command.Admin
	const change = admin | command.Write
	row := &command.Command{Name: "import", Group: "server", Since: "7.2.0", Arity: -2, Sub: []*command.Command{
		{Name: "begin", Arity: -2, Flags: change, Keyspace: true, Handler: importing(importBegin)},
		{Name: "resume", Arity: -2, Flags: change, Keyspace: true, Handler: importing(importResume)},
		{Name: "apply", Arity: -4, Flags: change | command.DenyOOM | command.SkipSlowlog, Keyspace: true, Handler: importing(importApply), Secret: importedData},
		{Name: "end", Arity: -2, Flags: change, Keyspace: true, Handler: importing(importEnd)},
		{Name: "read", Arity: -5, Flags: change | command.SkipSlowlog, Keyspace: true, Handler: importing(importRead), Secret: importedData},
		{Name: "status", Arity: -2, Flags: admin, Keyspace: true, Handler: importStatus},
		{Name: "help", Arity: 2, Flags: command.Loading | command.Stale, Handler: func(x *command.Ctx) { x.Help(importHelp...) }},
	}}
	for _, sub := range row.Sub {
		sub.Since = row.Since
	}
	return []*command.Command{row}
}

var importHelp = []string{
	"BEGIN [REPLACE|KEEP] [SLOTS <ranges>]",
	"    Become the importer of an empty cluster, or of the import under way, and return each",
	"    source's position. REPLACE drops all keys, libraries, imported indexes and positions first.",
	"    KEEP accepts existing data. In a sharded cluster, SLOTS must be those of this shard.",
	"RESUME [REPLACE|KEEP] [SLOTS <ranges>]",
	"    The same, but only if an import is under way.",
	"APPLY <source> <position> [<count> <argument> ...] ...",
	"    Run the source's commands and note its position, as one step.",
	"    The command INDEXES <catalog> replaces the source's search indexes.",
	"READ <db> <command> <key> [<argument> ...]",
	"    Run DUMP, PEXPIRETIME, LINDEX or SORT_RO without hiding expired keys.",
	"END [FORCE]",
	"    Open the cluster for writes. With FORCE from any connection, whatever has arrived so far.",
	"STATUS [INDEXES] [SLOTS <ranges>]",
	"    Return each source's position or catalog of indexes, or nil if no import is under way.",
}

// importing makes the handler of a subcommand that writes. That answers unless it returns an error.
func importing(run func(x *command.Ctx) error) func(*command.Ctx) {
	return func(x *command.Ctx) {
		if x.Mode == command.Replay {
			command.ReplayImport(x)
			return
		}
		if !x.Writes(level.Imports) {
			x.NeedsLevel(level.Imports)
			return
		}
		s := SessionOf(x)
		x.Mode = command.Primary
		err := s.permitImport(x)
		if err == nil {
			err = run(x)
		}
		if err != nil {
			s.fenceImport()
			x.Out.Error(err.Error())
		}
		x.Mode = s.e.mode() // for the rest of the batch
	}
}

// permitImport requires read and write access to all keys: an import blocks or reopens writes to every key.
func (s *Session) permitImport(x *command.Ctx) error {
	u := s.user()
	if u.Unrestricted() {
		return nil
	}
	r := s.e.Users.Request(x.Cmd, x.Args)
	if u.CheckAnyKey(r, command.KeyAccess|command.KeyUpdate) {
		return nil
	}
	s.logDenial(acl.DeniedKey, "*", u.Name(), x.Args)
	return command.Error("NOPERM User " + u.Name() + " needs read and write access to all keys (~*) to run the '" + x.Cmd.FullName() + "' command")
}

// Importing tells whether an import is under way. If so, the reply to the current command waits until the
// start of the import is committed. The lock is held.
func (e *Engine) Importing() bool {
	if e.ks.Import() == nil {
		return false
	}
	if t := e.term; t != nil && e.last.floor > t.Committed() {
		e.wait = max(e.wait, e.last.floor)
	}
	return true
}

// setImport begins or ends an import. That changes the reply to a write of any key, so for held replies it
// counts as a write of every key.
func setImport(x *command.Ctx, im keyspace.Import, effect string) {
	x.KS.SetImport(im)
	x.Effect(wordIMPORT, []byte(effect))
	Of(x).everything = true
}

// fenceImport makes the client no importer.
func (s *Session) fenceImport() {
	if t := s.e.term; t != nil && t.importer == s {
		t.importer = nil
	}
}

// onlyOption tells whether a subcommand has the one option that it may have.
func onlyOption(x *command.Ctx, word string) (given bool, err error) {
	given = len(x.Args) == 3 && command.EqualFold(x.Args[2], word)
	if len(x.Args) > 2 && !given {
		return false, command.ErrSyntax
	}
	return given, nil
}

// dropEverything is what REPLACE runs.
var dropEverything = [][]byte{[]byte("1"), []byte("FLUSHALL"), []byte("2"), []byte("FUNCTION"), []byte("FLUSH")}

func importBegin(x *command.Ctx) error {
	e := Of(x)
	o, err := parseImportOptions(x, "REPLACE", "KEEP")
	if err == nil {
		err = e.checkImportSlots(o)
	}
	replace := o.mode == "REPLACE"
	switch st := x.KS.Ownership(); {
	case err != nil:
		return err
	case st != nil && st.Comparing:
		return errImportUnready
	case st != nil && len(st.Moves()) > 0 && !e.Importing():
		return errImportMoving
	case replace:
		commands, _, err := readImported(x, dropEverything)
		if err == nil {
			err = dropImportedIndexes(x)
		}
		if err == nil {
			err = runImported(x, commands)
		}
		if err != nil {
			return err
		}
	case o.mode == "" && !e.Importing() && x.KS.Len()+x.KS.Libraries().Len() > 0:
		return errNotEmpty
	}
	if replace || !e.Importing() {
		setImport(x, keyspace.Import{}, "BEGIN")
	}
	e.term.importer = SessionOf(x)
	answerImportState(x, false)
	return nil
}

func importResume(x *command.Ctx) error {
	if !Of(x).Importing() {
		return command.ErrNoImport
	}
	return importBegin(x)
}

func importEnd(x *command.Ctx) error {
	e := Of(x)
	switch force, err := onlyOption(x, "FORCE"); {
	case err != nil:
		return err
	case !e.Importing():
		return command.ErrNoImport
	case !force && e.term.importer != SessionOf(x):
		return errFenced
	}
	e.term.importer = nil
	setImport(x, nil, "END")
	x.Out.OK()
	return nil
}

func importStatus(x *command.Ctx) {
	o, err := parseImportOptions(x, "INDEXES")
	if err == nil && o.given {
		err = Of(x).checkImportSlots(o)
	}
	if err != nil {
		x.Out.Error(err.Error())
		return
	}
	if o.mode == "INDEXES" && !x.Writes(level.Indexes) {
		x.NeedsLevel(level.Indexes)
		return
	}
	answerImportState(x, o.mode == "INDEXES")
}

// answerImportState replies with the positions, or with the catalogs.
func answerImportState(x *command.Ctx, catalogs bool) {
	if x.KS.Import() == nil {
		x.Out.Null()
		return
	}
	im, _ := importState(x.KS.Import())
	if catalogs {
		im = importCatalogs(x.KS)
	}
	x.Out.Map(len(im))
	for _, source := range slices.Sorted(maps.Keys(im)) {
		x.Out.BulkString(source)
		x.Out.BulkString(im[source])
	}
}

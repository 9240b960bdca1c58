package bulk

import (
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
)

// An Importer serves IMPORT. During an import the shard is the replica of other servers. Only one client writes, and
// nothing expires or is evicted, because the source may yet extend a key's life.
//
// The import and its positions are data (keyspace.Import). The client's right to write is not. It ends with the term,
// and with the client's first refused request, because the requests pipelined after that one would leave a gap.
type Importer struct {
	env    ImportEnv
	writer Client // nil: no client may write
}

// ImportEnv is what an Importer needs from the engine.
type ImportEnv struct {
	Table *command.Table
	// KeysOf returns the keys of a request, valid until the next call.
	KeysOf func(cmd *command.Command, args [][]byte) []command.KeyPos
	// RequirePrimary returns the error for a node that is not the primary.
	RequirePrimary func() error
	// Importing reports whether an import is under way. If so, the reply waits until its start is committed.
	Importing func() bool
	// TouchAllKeys makes later replies about any key wait for the commit of the unit under way.
	TouchAllKeys func()
	// ReleaseReaders ends the waits for keys, and invalidates the caches of clients.
	ReleaseReaders func()
	// Mode returns the mode in which other commands run now.
	Mode func() command.Mode
}

// NewImporter returns an importer that lets no client write yet.
func NewImporter(env ImportEnv) Importer { return Importer{env: env} }

// Fence ends a client's right to write, if it has it. The engine calls it for each request that it refuses.
func (im *Importer) Fence(c Client) {
	if im.writer == c {
		im.writer = nil
	}
}

// IsWriter reports whether a client has the right to write.
func (im *Importer) IsWriter(c Client) bool { return im.writer == c }

// EndTerm fences the client of a primary that steps down.
func (im *Importer) EndTerm() { im.writer = nil }

// ErrImporting refuses the writes of other clients during an import.
const ErrImporting command.Error = "IMPORTING this cluster is importing from another server and accepts no writes until the switchover (redoubt import --switch)"

const (
	errNotEmpty command.Error = "NOTEMPTY the cluster has data; import into an empty cluster, or let the import replace the data"
	errFenced   command.Error = "FENCED this connection is not the current importer; send IMPORT RESUME and continue from its reply"
)

var wordIMPORT = []byte("IMPORT")

type importHandler func(*Importer, *command.Ctx, Client) error

// ImportRow returns the command IMPORT. bind returns the importer and the client of a running command.
func ImportRow(bind func(*command.Ctx) (*Importer, Client)) *command.Command {
	writing := func(run importHandler) func(*command.Ctx) {
		return func(x *command.Ctx) {
			if x.Mode == command.Replay { // there is no client
				command.ReplayImport(x)
				return
			}
			im, c := bind(x)
			im.write(x, c, unlessExporting(run))
		}
	}
	status := func(x *command.Ctx) {
		im, _ := bind(x)
		im.status(x)
	}
	const admin = command.NoScript | command.NoMulti | command.Admin
	const change = admin | command.Write | command.DuringImport | command.NoImport
	row := &command.Command{Name: "import", Summary: "Commands by which redoubt import fills a cluster from running servers",
		Group: "server", Since: "7.2.0", Arity: -2, Sub: []*command.Command{
			{Name: "begin", Summary: "Begins an import, or takes over the one under way",
				Arity: -2, Flags: change, Keyspace: true,
				Reply: command.ReplyShort, Effects: command.EffectsArguments, Handler: writing((*Importer).begin)},
			{Name: "resume", Summary: "Takes over the import under way",
				Arity: -2, Flags: change, Keyspace: true,
				Reply: command.ReplyShort, Effects: command.EffectsArguments, Handler: writing((*Importer).resume)},
			{Name: "apply", Summary: "Runs commands of a source and notes its position",
				Arity: -4, Flags: change | command.DenyOOM | command.SkipSlowlog | command.Polled, Keyspace: true,
				Reply: command.ReplyShort, Effects: command.EffectsArguments, Handler: writing((*Importer).apply), Secret: importedData},
			{Name: "end", Summary: "Ends the import and opens the cluster for writes",
				Arity: -2, Flags: change, Keyspace: true,
				Reply: command.ReplyShort, Effects: command.EffectsArguments, Handler: writing((*Importer).end)},
			{Name: "read", Summary: "Reads a key during an import, even if it has expired",
				Arity: -5, Flags: change | command.SkipSlowlog | command.Polled, Keyspace: true,
				Reply: command.ReplyShort, Effects: command.EffectsArguments, Handler: writing((*Importer).read), Secret: importedData},
			{Name: "status", Summary: "Tells the position of each source",
				Arity: -2, Flags: admin | command.Polled, Keyspace: true, Handler: status},
			{Name: "help", Summary: "Lists the subcommands",
				Arity: 2, Flags: command.Loading | command.Stale, Handler: func(x *command.Ctx) { x.Help(importHelp...) }},
		}}
	for _, sub := range row.Sub {
		sub.Since = row.Since
	}
	return row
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

// write runs a subcommand that writes, which replies unless it returns an error.
func (im *Importer) write(x *command.Ctx, c Client, run importHandler) {
	x.Mode = command.Primary
	err := permitImport(x, c)
	if err == nil {
		err = run(im, x, c)
	}
	if err != nil {
		im.Fence(c)
		x.Out.Error(err.Error())
	}
	x.Mode = im.env.Mode() // for the rest of the batch
}

// permitImport requires read and write access to all keys: an import blocks or reopens writes to every key.
func permitImport(x *command.Ctx, c Client) error {
	if c.MayUseAllKeys(x, command.KeyAccess|command.KeyUpdate) {
		return nil
	}
	c.LogDeniedKeys("*", x.Args)
	return command.Error("NOPERM User " + c.UserName() + " needs read and write access to all keys (~*) to run the '" + x.Cmd.FullName() + "' command")
}

// setState begins or ends an import. That changes the reply to a write of any key, so for held replies it
// counts as a write of every key.
func (im *Importer) setState(x *command.Ctx, state keyspace.Import, effect string) {
	x.KS.SetImport(state)
	x.Effect(wordIMPORT, []byte(effect))
	im.env.TouchAllKeys()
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

func (im *Importer) begin(x *command.Ctx, c Client) error {
	o, err := parseImportOptions(x, "REPLACE", "KEEP")
	if err == nil {
		err = im.checkSlots(x, o)
	}
	replace := o.mode == "REPLACE"
	switch st := x.KS.Ownership(); {
	case err != nil:
		return err
	case st != nil && st.Comparing:
		return errImportUnready
	case st != nil && len(st.Moves()) > 0 && !im.env.Importing():
		return errImportMoving
	case replace:
		commands, _, err := im.parse(x, c, dropEverything)
		if err == nil {
			err = dropImportedIndexes(x)
		}
		if err == nil {
			err = runImported(x, c, commands)
		}
		if err != nil {
			return err
		}
	case o.mode == "" && !im.env.Importing() && x.KS.Len()+x.KS.Libraries().Len() > 0:
		return errNotEmpty
	}
	if replace || !im.env.Importing() {
		im.setState(x, keyspace.Import{}, "BEGIN")
	}
	im.writer = c
	answerImportState(x, false)
	return nil
}

func (im *Importer) resume(x *command.Ctx, c Client) error {
	if !im.env.Importing() {
		return command.ErrNoImport
	}
	return im.begin(x, c)
}

func (im *Importer) end(x *command.Ctx, c Client) error {
	switch force, err := onlyOption(x, "FORCE"); {
	case err != nil:
		return err
	case !im.env.Importing():
		return command.ErrNoImport
	case !force && im.writer != c:
		return errFenced
	}
	im.writer = nil
	im.setState(x, nil, "END")
	x.Out.OK()
	return nil
}

func (im *Importer) status(x *command.Ctx) {
	o, err := parseImportOptions(x, "INDEXES")
	if err == nil && o.given {
		err = im.checkSlots(x, o)
	}
	if err != nil {
		x.Out.Error(err.Error())
		return
	}
	answerImportState(x, o.mode == "INDEXES")
}

// answerImportState replies with the positions, or with the catalogs.
func answerImportState(x *command.Ctx, catalogs bool) {
	if x.KS.Import() == nil || x.KS.Import().IsExport() {
		x.Out.Null()
		return
	}
	state, _ := importState(x.KS.Import())
	if catalogs {
		state = importCatalogs(x.KS)
	}
	x.Out.Map(len(state))
	for _, source := range slices.Sorted(maps.Keys(state)) {
		x.Out.BulkString(source)
		x.Out.BulkString(state[source])
	}
}

package bulk

import (
	"math"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// EXPORT stops a shard's writes for a switch to another server. The stop is logged as an import that has no importer
// (keyspace.ExportEntry), so it survives failovers and also stops expiry, eviction, slot moves and live restores.
//
// A stop expires unless it is committed first. The log orders the two, so safety depends on no clock.
// A committed stop also refuses reads, unless the client accepts stale data (superseded.go in the engine).

const (
	errExporting command.Error = "EXPORTING writes are stopped for a switch to another server; see redoubt export --status"
	errNoStop    command.Error = "NOEXPORT the switch has timed out, or was canceled or taken over"
	errCommitted command.Error = "PROMOTED another server may have been promoted"
)

// WriteRefusal is the reply to a write while the keyspace has an Import.
func WriteRefusal(ks *keyspace.Keyspace) error {
	if ks.Import().IsExport() {
		return errExporting
	}
	return ErrImporting
}

// ExportRow returns the command EXPORT. bind is as for ImportRow.
func ExportRow(bind func(*command.Ctx) (*Importer, Client)) *command.Command {
	const admin = command.NoScript | command.NoMulti | command.Admin
	writing := func(name, summary string, arity int, run importHandler) *command.Command {
		return &command.Command{Name: name, Summary: summary, Arity: arity, Flags: admin | command.Write | command.DuringImport | command.NoImport, Keyspace: true,
			Reply: command.ReplyShort, Effects: command.EffectsArguments, Handler: func(x *command.Ctx) {
				if x.Mode == command.Replay {
					x.Error("ERR EXPORT is not an effect")
					return
				}
				im, c := bind(x)
				im.write(x, c, run)
			}}
	}
	row := &command.Command{Name: "export", Summary: "Commands by which redoubt export stops writes for a switch",
		Group: "server", Since: "7.2.0", Arity: -2, Sub: []*command.Command{
			writing("stop", "Stops writes for a limited time",
				4, (*Importer).stopWrites),
			writing("commit", "Keeps the stop from expiring",
				5, (*Importer).commitStop),
			writing("resume", "Resumes writes",
				-2, (*Importer).resumeWrites),
			{Name: "status", Summary: "Returns the current stop",
				Arity: 2, Flags: admin | command.Polled, Keyspace: true, Handler: answerStop},
			{Name: "help", Summary: "Lists the subcommands",
				Arity: 2, Flags: command.Loading | command.Stale, Handler: func(x *command.Ctx) { x.Help(exportHelp...) }},
		}}
	for _, sub := range row.Sub {
		sub.Since = row.Since
	}
	return row
}

var exportHelp = []string{
	"STOP <id> <milliseconds>",
	"    Refuse writes for that long, or take over the current stop. Reply like STATUS.",
	"COMMIT <id> <address> <replication-id>",
	"    Keep the stop from expiring, because that server is about to be promoted.",
	"RESUME [ID <id>|FORCE]",
	"    End a stop that is not committed. With ID, end the stop of that switch, unless an",
	"    earlier switch has committed it. With FORCE, end any stop. Return 1 if one was ended.",
	"STATUS",
	"    Return the stop as JSON, or nil.",
}

func validWord(word []byte) bool { return len(word) > 0 && len(word) <= maxImportWord }

func (im *Importer) stopWrites(x *command.Ctx, _ Client) error {
	ms, ok := resp.ParseInt(x.Args[3])
	if !ok || ms <= 0 || ms > math.MaxInt32 || !validWord(x.Args[2]) {
		return command.ErrSyntax
	}
	id, stop := string(x.Args[2]), x.KS.Import().ExportStop()
	if stop == nil {
		switch st, other := x.KS.Ownership(), Unfinished(x.KS); {
		case other != "":
			return command.Error("ERR " + other)
		case st != nil && st.Comparing:
			return errImportUnready
		case st != nil && len(st.Moves()) > 0:
			return errImportMoving
		}
		im.setState(x, keyspace.Import{}, "BEGIN")
		stop = new(keyspace.ExportStop)
	}
	if stop.ID != id {
		stop.ID, stop.Until, stop.Inherited = id, x.Now+ms, stop.Committed()
		im.storeStop(x, stop)
	}
	answerStop(x)
	return nil
}

func (im *Importer) commitStop(x *command.Ctx, _ Client) error {
	switch stop := x.KS.Import().ExportStop(); {
	case !validWord(x.Args[3]) || !validWord(x.Args[4]):
		return command.ErrSyntax
	case stop == nil || stop.ID != string(x.Args[2]):
		return errNoStop
	case stop.Committed() && stop.Target != string(x.Args[3]):
		return errCommitted
	default:
		stop.Target, stop.History = string(x.Args[3]), string(x.Args[4])
		im.storeStop(x, stop)
		im.env.ReleaseReaders()
	}
	x.Out.OK()
	return nil
}

func (im *Importer) resumeWrites(x *command.Ctx, _ Client) error {
	byID := len(x.Args) == 4 && command.EqualFold(x.Args[2], "ID")
	force, err := onlyOption(x, "FORCE")
	switch stop := x.KS.Import().ExportStop(); {
	case err != nil && !byID:
		return err
	case stop == nil:
		x.Out.Int(0)
		return nil
	case byID && stop.ID != string(x.Args[3]):
		return errNoStop
	case byID && stop.Inherited, !byID && !force && stop.Committed():
		return errCommitted
	}
	im.EndStop(x)
	x.Out.Int(1)
	return nil
}

func (im *Importer) storeStop(x *command.Ctx, stop *keyspace.ExportStop) {
	setImportEntry(x, []byte(keyspace.ExportEntry), []byte(stop.String()))
	im.env.TouchAllKeys()
}

// StopExpired reports whether writes are stopped for a switch that has run out of time.
func StopExpired(x *command.Ctx) bool {
	stop := x.KS.Import().ExportStop()
	return stop != nil && !stop.Committed() && x.Now >= stop.Until
}

// EndStop resumes writes, in the unit under way.
func (im *Importer) EndStop(x *command.Ctx) { im.setState(x, nil, "END") }

func answerStop(x *command.Ctx) {
	if stop := x.KS.Import().ExportStop(); stop != nil {
		x.Out.BulkString(stop.String())
	} else {
		x.Out.Null()
	}
}

// unlessExporting keeps a subcommand of IMPORT from ending a stop, or from dropping the data behind it.
func unlessExporting(run importHandler) importHandler {
	return func(im *Importer, x *command.Ctx, c Client) error {
		switch {
		case !x.KS.Import().IsExport():
			return run(im, x, c)
		case x.Cmd.Name == "begin":
			return errExporting
		}
		return command.ErrNoImport // by this code, a control plane finishes the job of an earlier import
	}
}

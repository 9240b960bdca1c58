package bulk

import (
	"bytes"
	"fmt"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
)

const (
	maxImportSources = 1024
	maxImportWord    = 1024 // bytes of a source's name, and of its position
	importedFrom     = 4    // the argument of IMPORT APPLY at which the commands begin
)

// imported is a command of another server that may run here.
type imported struct {
	db   int
	cmd  *command.Command
	args [][]byte
}

// importedData keeps keys and values out of where administrators' commands are shown.
func importedData([][]byte) func(i int) bool {
	return func(i int) bool { return i >= importedFrom }
}

func (im *Importer) apply(x *command.Ctx, c Client) error {
	state, source, position := x.KS.Import(), x.Args[2], x.Args[3]
	if state == nil || im.writer != c {
		return errFenced
	}
	sources := 0 // counted only for a new one
	if _, known := state[string(source)]; !known {
		positions, _ := importState(state)
		sources = len(positions)
	}
	if bytes.HasPrefix(source, []byte(catalogPrefix)) || string(source) == keyspace.ExportEntry {
		return command.ErrSyntax
	}
	if max(len(source), len(position)) > maxImportWord || sources >= maxImportSources {
		return fmt.Errorf("ERR an import has up to %d sources, whose names and positions have up to %d bytes", maxImportSources, maxImportWord)
	}
	commands, catalogs, err := im.parse(x, c, x.Args[importedFrom:])
	if err == nil && catalogs != nil { // no imported command depends on indexes, so only the last counts
		err = im.replaceCatalog(x, c, string(source), catalogs[len(catalogs)-1])
	}
	if err != nil {
		return err
	}
	if err = runImported(x, c, commands); err != nil {
		position = nil // what ran cannot be taken back, and the source was never like this
	} else {
		x.Out.OK()
	}
	setImportEntry(x, source, position)
	return err
}

func setImportEntry(x *command.Ctx, name, value []byte) {
	x.KS.Import()[string(name)] = string(value)
	x.Effect(wordIMPORT, []byte("APPLY"), name, value)
}

// parse validates commands, each of which follows the number of its words, before any of them runs.
func (im *Importer) parse(x *command.Ctx, c Client, words [][]byte) (commands []imported, catalogs [][]byte, err error) {
	db := 0
	for len(words) > 0 {
		n, ok := resp.ParseInt(words[0])
		if !ok || n < 1 || n >= int64(len(words)) {
			return nil, nil, command.ErrSyntax
		}
		args := command.FromServer(words[1 : 1+n : 1+n])
		words = words[1+n:]
		if isCatalog(args) {
			catalogs = append(catalogs, args[1])
			continue
		}
		if why := command.Lacks(args); why != "" {
			return nil, nil, fmt.Errorf("UNSUPPORTED %.100q: %s", args[:min(2, len(args))], why)
		}
		cmd, err := im.env.Table.Lookup(args)
		if err != nil || !importable(cmd) {
			return nil, nil, fmt.Errorf("UNSUPPORTED %.64q with %d arguments is not a write command that this version supports", args[0], len(args)-1)
		}
		if err := c.Permit(cmd, args); err != nil {
			return nil, nil, err
		}
		if err := cmd.CheckLevel(args, x.Level); err != nil {
			return nil, nil, err
		}
		if err := im.checkKeys(x, cmd, args); err != nil {
			return nil, nil, err
		}
		if cmd.Name != "select" {
			commands = append(commands, imported{db, cmd, args})
			continue
		}
		if n, ok = resp.ParseInt(args[1]); !ok || n < 0 || n >= int64(x.KS.NumDBs()) {
			return nil, nil, fmt.Errorf("UNSUPPORTED the source uses database %.20q, this cluster has 0 to %d; give its nodes more with --databases", args[1], x.KS.NumDBs()-1)
		}
		db = int(n)
	}
	return commands, catalogs, nil
}

// importable tells whether servers send a command to their replicas to change data.
func importable(cmd *command.Command) bool {
	return cmd.Flags&(command.Write|command.Propagated) != 0 && cmd.Flags&command.NoImport == 0
}

// run runs the command inside the unit under way.
func (i imported) run(x *command.Ctx, c Client, out *resp.Writer) {
	x.Foreign = true
	defer func() { x.Foreign = false }()
	c.Call(i.db, out, i.cmd, i.args)
}

// runImported runs commands inside the unit under way, up to the first that fails.
func runImported(x *command.Ctx, c Client, commands []imported) error {
	out := resp.Writer{Later: true} // and never filled: nobody reads the replies
	for _, next := range commands {
		next.run(x, c, &out)
		if len(out.B) > 0 && out.B[0] == '-' {
			return fmt.Errorf("DIVERGED %.100q in database %d gets %s", next.args[:min(2, len(next.args))], next.db, bytes.TrimSpace(out.B[1:]))
		}
		out.Truncate(0)
	}
	return nil
}

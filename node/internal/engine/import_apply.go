package engine

import (
	"bytes"
	"fmt"

	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/resp"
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

func importApply(x *command.Ctx) error {
	im, source, position := x.KS.Import(), x.Args[2], x.Args[3]
	if im == nil || Of(x).term.importer != SessionOf(x) {
		return errFenced
	}
	sources := 0 // counted only for a new one
	if _, known := im[string(source)]; !known {
		positions, _ := importState(im)
		sources = len(positions)
	}
	if bytes.HasPrefix(source, []byte(catalogPrefix)) {
		return command.ErrSyntax
	}
	if max(len(source), len(position)) > maxImportWord || sources >= maxImportSources {
		return fmt.Errorf("ERR an import has up to %d sources, whose names and positions have up to %d bytes", maxImportSources, maxImportWord)
	}
	commands, catalogs, err := readImported(x, x.Args[importedFrom:])
	if err == nil && catalogs != nil { // no imported command depends on indexes, so only the last counts
		err = importCatalog(x, string(source), catalogs[len(catalogs)-1])
	}
	if err != nil {
		return err
	}
	if err = runImported(x, commands); err != nil {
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

// readImported judges commands, each of which follows the number of its words, before any of them runs.
func readImported(x *command.Ctx, words [][]byte) (commands []imported, catalogs [][]byte, err error) {
	s, db := SessionOf(x), 0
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
		cmd, err := s.e.table.Lookup(args)
		if err != nil || !importable(cmd) {
			return nil, nil, fmt.Errorf("UNSUPPORTED %.64q with %d arguments is not a write command that this version supports", args[0], len(args)-1)
		}
		if err := s.permit(cmd, args); err != nil {
			return nil, nil, err
		}
		if err := cmd.CheckLevel(args, x.Level); err != nil {
			return nil, nil, err
		}
		if err := s.e.checkImportedKeys(cmd, args); err != nil {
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

// importable tells whether servers send a command to their replicas to change data. PFCOUNT keeps its result in the key.
func importable(cmd *command.Command) bool {
	return cmd.Flags&command.Write != 0 && !isAbout(cmd, "import") && !isAbout(cmd, "liverestore") || cmd.Name == "pfcount" || cmd.Name == "select"
}

// run runs the command inside the unit under way.
func (c imported) run(x *command.Ctx, out *resp.Writer) {
	s := SessionOf(x)
	own := s.db
	s.db, x.Foreign = c.db, true
	defer func() { s.db, x.Foreign = own, false }()
	s.e.Call(s, out, c.cmd, c.args)
}

// runImported runs commands inside the unit under way, up to the first that fails.
func runImported(x *command.Ctx, commands []imported) error {
	out := resp.Writer{Later: true} // and never filled: nobody reads the replies
	for _, c := range commands {
		c.run(x, &out)
		if len(out.B) > 0 && out.B[0] == '-' {
			return fmt.Errorf("DIVERGED %.100q in database %d gets %s", c.args[:min(2, len(c.args))], c.db, bytes.TrimSpace(out.B[1:]))
		}
		out.Truncate(0)
	}
	return nil
}

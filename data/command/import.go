package command

import "github.com/redoubtdb/redoubt/data/keyspace"

// ImportEffects is IMPORT as far as the log has it, for a table without an engine: that has the whole
// command, which applies its effects by ReplayImport.
//
//	IMPORT BEGIN                   an import is under way, and no source has a position
//	IMPORT APPLY source position   with this unit, the data has all of the source up to there
//	IMPORT END
func ImportEffects() []*Command {
	const flags = NoScript | Write
	return []*Command{{Name: "import", Group: "server", Since: "7.2.0", Arity: -2, Sub: []*Command{
		{Name: "begin", Arity: 2, Flags: flags, Handler: ReplayImport},
		{Name: "apply", Arity: 4, Flags: flags, Handler: ReplayImport},
		{Name: "end", Arity: 2, Flags: flags, Handler: ReplayImport},
	}}}
}

// IsImportEffect tells whether an effect is one of ImportEffects, which change no key.
func IsImportEffect(args [][]byte) bool { return EqualFold(args[0], "IMPORT") }

// ErrNoImport answers what needs an import under way.
const ErrNoImport Error = "NOIMPORT no import is under way"

// ReplayImport applies one of ImportEffects.
func ReplayImport(c *Ctx) {
	switch {
	case c.Cmd.Name == "begin":
		c.KS.SetImport(keyspace.Import{})
	case c.KS.Import() == nil:
		c.Error(ErrNoImport)
		return
	case c.Cmd.Name == "apply":
		c.KS.Import()[string(c.Args[2])] = string(c.Args[3])
	case c.Cmd.Name == "end":
		c.KS.SetImport(nil)
	}
	c.Out.OK()
}

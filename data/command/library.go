package command

import (
	"github.com/redoubtdb/redoubt/data/library"
	"github.com/redoubtdb/redoubt/data/rdb"
)

// LibraryEffects is FUNCTION as far as the log has it, for a table without an engine: that has the whole
// command, which applies its effects by ReplayLibraries. An append-only file of Redis has the same.
func LibraryEffects() []*Command {
	const flags = NoScript | Write
	return []*Command{{Name: "function", Group: "scripting", Since: "7.0.0", Arity: -2, Sub: []*Command{
		{Name: "load", Arity: -3, Flags: flags, Handler: ReplayLibraries},
		{Name: "delete", Arity: 3, Flags: flags, Handler: ReplayLibraries},
		{Name: "flush", Arity: -2, Flags: flags, Handler: ReplayLibraries},
		{Name: "restore", Arity: -3, Flags: flags, Handler: ReplayLibraries},
	}}}
}

// ReplayLibraries applies a change of the function libraries that was good where it was made: nothing of
// it is run, and what is there is replaced.
func ReplayLibraries(c *Ctx) {
	all := c.KS.Libraries()
	var err error
	switch c.Cmd.Name {
	case "load":
		var h library.Header
		code := string(c.Args[len(c.Args)-1])
		if h, err = library.Parse(code); err == nil {
			all.Put(h.Name, code)
		}
	case "delete":
		all.Delete(string(c.Args[2]))
	case "flush":
		all.Clear()
	case "restore":
		if len(c.Args) > 3 && EqualFold(c.Args[3], "FLUSH") {
			all.Clear()
		}
		err = rdb.RestoreLibraries(c.Args[2], func(name, code string) error { all.Put(name, code); return nil })
	}
	if err != nil {
		c.Out.Error("ERR " + err.Error())
		return
	}
	c.Out.OK()
}

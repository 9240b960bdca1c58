//go:build nextlevel

package command

import "github.com/redoubtdb/redoubt/wal/level"

// nextLevelRows are two commands that set a string, each in one of the ways in which a
// command deals with nodes that do not know its effect. They stand for the commands of a
// version to come in tests of an upgrade.
func nextLevelRows() []*Command {
	row := func(name, summary string, handler func(*Ctx)) *Command {
		return &Command{Name: name, Summary: summary, Group: "string", Since: "7.2.0", Arity: 3, Flags: Write | DenyOOM | Fast,
			Categories: CatString, KeySpecs: one(KeyOW | KeyUpdate), Reply: ReplyShort, Effects: EffectsArguments, Handler: handler}
	}
	set := row("nextlevel.set", "Sets a string; below the next level it is logged as SET.", func(c *Ctx) {
		c.setNextLevel()
		if c.Writes(level.Newest) {
			c.EffectSelf()
		} else {
			c.Effect([]byte("SET"), c.Args[1], c.Args[2])
		}
	})
	only := row("nextlevel.only", "Sets a string; below the next level it is refused.", func(c *Ctx) {
		if !c.Writes(level.Newest) {
			c.NeedsLevel(level.Newest)
			return
		}
		c.setNextLevel()
		c.EffectSelf()
	})
	only.Level = func([][]byte) int { return level.Newest }
	return []*Command{set, only}
}

func (c *Ctx) setNextLevel() {
	c.db().SetString(c.Args[1], c.Args[2])
	c.Changed(EventString, "set", c.Args[1])
	c.Out.OK()
}

package command

import "github.com/redoubtdb/redoubt/data/keyspace"

func streamRows() []*Command {
	const (
		access = KeyRO | KeyAccess
		update = KeyRW | KeyUpdate
	)
	volatile := []string{TipNondeterministic}
	rows := []*Command{
		{Name: "xadd", Summary: "Appends an entry to a stream",
			Since: "5.0.0", Arity: -5, Flags: Write | DenyOOM | Fast, Tips: volatile,
			Reply: ReplyShort, Effects: EffectsArguments, Handler: cmdXAdd, Prepare: prepareXAdd,
			KeySpecs: []KeySpec{{Notes: "UPDATE instead of INSERT because of the optional trimming feature", Flags: update, Index: 1, Step: 1}}},
		{Name: "xtrim", Summary: "Removes entries from the beginning of a stream",
			Since: "5.0.0", Arity: -4, Flags: Write, KeySpecs: one(KeyRW | KeyDelete), Tips: volatile,
			Reply: ReplyShort, Effects: EffectsArguments, Handler: cmdXTrim},
		{Name: "xdel", Summary: "Deletes entries of a stream",
			Since: "5.0.0", Arity: -3, Flags: Write | Fast, KeySpecs: one(KeyRW | KeyDelete),
			Reply: ReplyShort, Effects: EffectsArguments, Handler: cmdXDel},
		{Name: "xdelex", Summary: "Deletes entries of a stream, minding the groups that refer to them",
			Since: "8.2.0", Arity: -5, Flags: Write | Fast, KeySpecs: one(KeyRW | KeyDelete),
			Reply: ReplyShort, Effects: EffectsArguments, Handler: cmdXDelEx},
		{Name: "xackdel", Summary: "Acknowledges entries for a group and deletes them",
			Since: "8.2.0", Arity: -6, Flags: Write | Fast, KeySpecs: one(update | KeyDelete),
			Reply: ReplyShort, Effects: EffectsArguments, Handler: cmdXAckDel},
		{Name: "xsetid", Summary: "Sets the last ID of a stream",
			Since: "5.0.0", Arity: -3, Flags: Write | DenyOOM | Fast, KeySpecs: one(update),
			Reply: ReplyShort, Effects: EffectsArguments, Handler: cmdXSetID},
		{Name: "xcfgset", Summary: "Sets how long a stream remembers idempotent IDs, and how many",
			Since: "8.6.0", Arity: -2, Flags: Write | Fast, KeySpecs: one(update),
			Reply: ReplyShort, Effects: EffectsArguments, Handler: cmdXCfgSet},
		{Name: "xidmprecord", Summary: "Records the idempotent ID of an existing entry",
			Since: "8.6.2", Arity: 5, Flags: Write | DenyOOM | Fast, KeySpecs: one(update),
			Reply: ReplyShort, Effects: EffectsArguments, Handler: cmdXIdmpRecord},
		{Name: "xlen", Summary: "Counts the entries of a stream",
			Since: "5.0.0", Arity: 2, Flags: ReadOnly | Fast, KeySpecs: one(KeyRO), Reply: ReplyShort, Handler: cmdXLen},
		{Name: "xrange", Summary: "Returns the entries between two IDs",
			Since: "5.0.0", Arity: -4, Flags: ReadOnly, KeySpecs: one(access), Reply: ReplyValues, Handler: cmdXRange},
		{Name: "xrevrange", Summary: "Returns the entries between two IDs, the last one first",
			Since: "5.0.0", Arity: -4, Flags: ReadOnly, KeySpecs: one(access), Reply: ReplyValues, Handler: cmdXRevRange},
		{Name: "xread", Summary: "Returns what is behind given IDs in several streams",
			Since: "5.0.0", Arity: -4, Flags: ReadOnly | Blocking | BlockOption, KeySpecs: streamKeys(1, KeyRO|KeyAccess), Unrepeatable: readsNewEntries, Handler: cmdXRead},
		{Name: "xreadgroup", Summary: "Delivers new or pending entries of several streams to a consumer",
			Since: "5.0.0", Arity: -7, Flags: Write | Blocking | BlockOption, KeySpecs: streamKeys(4, groupReadFlags), GetKeys: groupReadKeys,
			Reply: ReplyValues, Effects: EffectsValues, Handler: cmdXReadGroup},
		{Name: "xack", Summary: "Acknowledges entries that were delivered to a group",
			Since: "5.0.0", Arity: -4, Flags: Write | Fast, KeySpecs: one(update),
			Reply: ReplyShort, Effects: EffectsArguments, Handler: cmdXAck},
		{Name: "xnack", Summary: "Releases pending entries so that any consumer can claim them",
			Since: "8.8.0", Arity: -7, Flags: Write | Fast, KeySpecs: one(update),
			Reply: ReplyShort, Effects: EffectsArguments, Handler: cmdXNack},
		{Name: "xpending", Summary: "Tells what is pending in a group",
			Since: "5.0.0", Arity: -3, Flags: ReadOnly, KeySpecs: one(access), Tips: volatile, Handler: cmdXPending},
		{Name: "xclaim", Summary: "Makes pending entries another consumer's",
			Since: "5.0.0", Arity: -6, Flags: Write | Fast | NoCount, KeySpecs: one(update), Tips: volatile,
			Reply: ReplyRepeated, Effects: EffectsArguments, Handler: cmdXClaim},
		{Name: "xautoclaim", Summary: "Makes entries another consumer's that have been pending for long",
			Since: "6.2.0", Arity: -6, Flags: Write | Fast | FewByDefault, KeySpecs: one(KeyRW | KeyDelete), Tips: volatile,
			Reply: ReplyValues, Effects: EffectsValues, Handler: cmdXAutoClaim},
		xgroupRow(), xinfoRow(),
	}
	for _, r := range rows {
		r.Group = "stream"
		if len(r.Sub) == 0 {
			r.Categories = CatStream
		}
	}
	return rows
}

// streamKeys is the key specs of XREAD and XREADGROUP: the first half of what follows
// STREAMS, which is looked for from argument from on.
func streamKeys(from int, f KeyFlags) []KeySpec {
	return []KeySpec{{Flags: f, Begin: BeginKeyword, Keyword: "STREAMS", From: from, Last: -1, Step: 1, Limit: 2}}
}

// groupReadFlags are what XREADGROUP does with a stream. Redis declares only a read, which lets
// a user without write access take entries from a group's consumers.
const groupReadFlags = KeyRW | KeyAccess | KeyUpdate

// groupReadKeys is the GetKeys of XREADGROUP, whose group or consumer may be named STREAMS.
// The handler refuses any other option's value that is no number, so XREAD needs only its spec.
func groupReadKeys(dst []KeyPos, args [][]byte) ([]KeyPos, error) {
	for o := optionsOf(args, 1); o.Next(); {
		switch {
		case o.Is("GROUP"):
			o.Values(2)
		case o.Is("STREAMS"):
			keys, ok := streamKeys(o.Pos, groupReadFlags)[0].appendKeys(dst, args)
			if !ok {
				return dst, ErrInvalidKeys
			}
			return keys, nil
		}
	}
	return dst, ErrInvalidKeys
}

// readStream is LookupRead of a stream, nil when the key is absent; see readString.
func (c *Ctx) readStream(key []byte) (s *keyspace.Stream, ok bool) {
	return readObject[*keyspace.Stream](c, key)
}

// writeStream is LookupWrite of a stream, nil when the key is absent; see readString.
func (c *Ctx) writeStream(key []byte) (s *keyspace.Stream, ok bool) {
	return writeObject[*keyspace.Stream](c, key)
}

// readGroup is readStream with one of its groups, nil when that or the key is
// absent.
func (c *Ctx) readGroup(key, name []byte) (s *keyspace.Stream, g *keyspace.StreamGroup, ok bool) {
	if s, ok = c.readStream(key); ok && s != nil {
		g = s.Group(name)
	}
	return s, g, ok
}

// noGroup answers that a group or its key is absent.
func (c *Ctx) noGroup(key, group []byte) {
	c.Error(errorf("NOGROUP No such key '%s' or consumer group '%s'", text(key), text(group)))
}

// subcommandSyntax answers that a subcommand has no such arguments.
func (c *Ctx) subcommandSyntax(container string) {
	c.Error(errorf("ERR unknown subcommand or wrong number of arguments for '%s'. Try %s HELP.", clip(c.Args[1], 128), container))
}

// text is an argument as C's printf shows it.
func text(arg []byte) []byte { return clip(arg, len(arg)) }

func cmdXLen(c *Ctx) {
	s, ok := c.readStream(c.Args[1])
	switch {
	case !ok:
	case s == nil:
		c.Out.Int(0)
	default:
		c.Out.Int(int64(s.Len()))
	}
}

// streamID answers an ID.
func (c *Ctx) streamID(id keyspace.StreamID) {
	var buf [48]byte
	c.Out.Bulk(id.Append(buf[:0]))
}

// streamEntry answers an entry: its ID and its fields.
func (c *Ctx) streamEntry(e *keyspace.StreamEntry) {
	c.Out.Array(2)
	c.streamIDAndFields(e)
}

func (c *Ctx) streamIDAndFields(e *keyspace.StreamEntry) {
	c.streamID(e.ID)
	c.Out.Array(2 * e.Len())
	e.Each(func(field, value []byte) {
		c.Out.Element(field)
		c.Out.Element(value)
	})
}

// streamEntryAt answers the entry of that ID and reports whether there is one.
func (c *Ctx) streamEntryAt(s *keyspace.Stream, id keyspace.StreamID) (found bool) {
	s.Range(id, id, func(e *keyspace.StreamEntry) bool {
		c.streamEntry(e)
		found = true
		return false
	})
	return found
}

package command

import (
	"strconv"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

var (
	wordHPEXPIREAT = []byte("HPEXPIREAT")
	wordHPERSIST   = []byte("HPERSIST")
	wordHSETEX     = []byte("HSETEX")
	wordFIELDS     = []byte("FIELDS")
)

// What is answered for each field.
const (
	fieldAbsent    = -2
	fieldNoExpiry  = -1
	fieldUnchanged = 0
	fieldChanged   = 1
	fieldDeleted   = 2
)

func hashExpireRows() []*Command {
	set := func(name, how string, form expireForm) *Command {
		return &Command{Name: name, Summary: "Sets the expiry of fields of a hash " + how, Since: "7.4.0", Arity: -6,
			Flags: Write | Fast, KeySpecs: one(KeyRW | KeyUpdate),
			Reply: ReplyShort, Effects: EffectsArguments, Handler: func(c *Ctx) { expireFields(c, form) }}
	}
	get := func(name, how string, form expireForm, reply ReplyKind, tips ...string) *Command {
		return &Command{Name: name, Summary: "Returns the expiry of fields of a hash " + how, Since: "7.4.0", Arity: -5,
			Flags: ReadOnly | Fast, KeySpecs: one(KeyRO | KeyAccess), Tips: tips, Reply: reply, Handler: func(c *Ctx) { fieldExpiries(c, form) }}
	}
	getEx := one(KeyRW | KeyAccess | KeyUpdate)
	getEx[0].Notes = "RW and UPDATE because it changes the TTL"
	return []*Command{
		set("hexpire", "in seconds from now", expireEX),
		set("hpexpire", "in milliseconds from now", expirePX),
		set("hexpireat", "to a Unix time in seconds", expireEXAT),
		set("hpexpireat", "to a Unix time in milliseconds", expirePXAT),
		get("httl", "in seconds from now", expireEX, ReplyShort, TipNondeterministic),
		get("hpttl", "in milliseconds from now", expirePX, ReplyShort, TipNondeterministic),
		get("hexpiretime", "as Unix time in seconds", expireEXAT, ReplyUnbounded),
		get("hpexpiretime", "as Unix time in milliseconds", expirePXAT, ReplyUnbounded),
		{Name: "hpersist", Summary: "Removes the expiry of fields of a hash",
			Since: "7.4.0", Arity: -5, Flags: Write | Fast, KeySpecs: one(KeyRW | KeyUpdate),
			Reply: ReplyShort, Effects: EffectsArguments, Handler: cmdHPersist},
		{Name: "hgetex", Summary: "Returns fields of a hash and changes their expiry",
			Since: "8.0.0", Arity: -5, Flags: Write | Fast, KeySpecs: getEx,
			Reply: ReplyRepeated, Effects: EffectsArguments, Handler: cmdHGetEx},
		{Name: "hsetex", Summary: "Sets fields of a hash with an expiry",
			Since: "8.0.0", Arity: -6, Flags: Write | DenyOOM | Fast, KeySpecs: one(KeyRW | KeyUpdate),
			Reply: ReplyShort, Effects: EffectsArguments, Handler: cmdHSetEx},
		{Name: "hgetdel", Summary: "Returns fields of a hash and deletes them",
			Since: "8.0.0", Arity: -5, Flags: Write | Fast, KeySpecs: one(KeyRW | KeyAccess | KeyDelete),
			Reply: ReplyValues, Effects: EffectsArguments, Handler: cmdHGetDel},
	}
}

// fieldEdit gives fields of the hash at the first argument one expiry, or none, or deletes them.
type fieldEdit struct {
	at      int64
	deletes bool
	changed [][]byte
}

// editFields begins an edit, which deletes if its time has come already.
func (c *Ctx) editFields(at int64) fieldEdit {
	return fieldEdit{at: at, deletes: at != keyspace.NoExpire && at <= c.Now && !c.timeless()}
}

// apply edits a field that is there, and returns what became of it.
func (e *fieldEdit) apply(h *keyspace.Hash, name []byte) int64 {
	if !e.deletes && e.at == keyspace.NoExpire && h.ExpireAt(name) == keyspace.NoExpire {
		return fieldNoExpiry
	}
	e.changed = append(e.changed, name)
	if e.deletes {
		h.Del(name)
		return fieldDeleted
	}
	h.SetExpire(name, e.at)
	return fieldChanged
}

// end records what has changed.
func (e *fieldEdit) end(c *Ctx) {
	switch key := c.Args[1]; {
	case len(e.changed) == 0:
	case e.deletes:
		c.endEffect(append(c.beginEffect(wordHDEL, key), e.changed...), true)
		c.Changed(EventHash, "hdel", key)
		c.dropIfEmpty(key)
	case e.at == keyspace.NoExpire:
		c.fieldsEffect(e.changed, 1, wordHPERSIST, key)
		c.Changed(EventHash, "hpersist", key)
	default:
		c.fieldsEffect(e.changed, 1, wordHPEXPIREAT, key, c.digits(e.at))
		c.Changed(EventHash, "hexpire", key)
	}
}

// fieldsEffect records an effect that ends with a list of fields, each of width arguments.
func (c *Ctx) fieldsEffect(fields [][]byte, width int, head ...[]byte) {
	effect := append(c.beginEffect(head...), wordFIELDS, strconv.AppendInt(nil, int64(len(fields)/width), 10))
	c.endEffect(append(effect, fields...), true)
}

// answerOutcomes edits the fields that meet a condition, and answers what became of each.
func (e *fieldEdit) answerOutcomes(c *Ctx, h *keyspace.Hash, names [][]byte, cond expireCondition) {
	c.meet(h, names, 1)
	c.Out.Array(len(names))
	for _, name := range names {
		switch _, found := c.live(h).Get(name); {
		case !found:
			c.Out.Int(fieldAbsent)
		case !cond.met(h.ExpireAt(name), e.at):
			c.Out.Int(fieldUnchanged)
		default:
			c.Out.Int(e.apply(h, name))
		}
	}
	e.end(c)
}

// answerValues answers the values of fields, and edits them.
func (e *fieldEdit) answerValues(c *Ctx, h *keyspace.Hash, names [][]byte) {
	c.meet(h, names, 1)
	c.Out.Array(len(names))
	for _, name := range names {
		if c.fieldValue(h, name) {
			e.apply(h, name)
		}
	}
	e.end(c)
}

func expireFields(c *Ctx, form expireForm) {
	var r fieldRequest
	h, ok := c.writeHash(c.Args[1])
	if !ok || !r.parseExpire(c, form) {
		return
	}
	e := c.editFields(r.at)
	e.answerOutcomes(c, h, r.fields, r.cond)
}

func cmdHPersist(c *Ctx) {
	h, ok := c.writeHash(c.Args[1])
	if !ok {
		return
	}
	if names, ok := c.onlyFields(); ok {
		e := fieldEdit{at: keyspace.NoExpire}
		e.answerOutcomes(c, h, names, expireCondition{})
	}
}

func fieldExpiries(c *Ctx, form expireForm) {
	h, ok := c.readHash(c.Args[1])
	if !ok {
		return
	}
	names, ok := c.onlyFields()
	if !ok {
		return
	}
	c.meet(h, names, 1)
	c.Out.Array(len(names))
	for _, name := range names {
		c.Out.Int(c.fieldExpiry(h, name, form))
	}
}

func (c *Ctx) fieldExpiry(h *keyspace.Hash, name []byte, form expireForm) int64 {
	if _, found := c.live(h).Get(name); !found {
		return fieldAbsent
	}
	at := h.ExpireAt(name)
	if at == keyspace.NoExpire {
		return fieldNoExpiry
	}
	if form.relative() {
		at = max(at-c.Now, 0) // a fresh read sees a field for longer
	}
	if form.seconds() {
		return (at + 999) / 1000 // up, unlike TTL
	}
	return at
}

func cmdHGetDel(c *Ctx) {
	h, ok := c.writeHash(c.Args[1])
	if !ok {
		return
	}
	if names, ok := c.onlyFields(); ok {
		e := fieldEdit{deletes: true}
		e.answerValues(c, h, names)
	}
}

func cmdHGetEx(c *Ctx) {
	var r fieldRequest
	h, ok := c.writeHash(c.Args[1])
	if !ok || !r.parseEx(c, false) {
		return
	}
	if r.form == expireNone && !r.untimed {
		c.fieldValues(h, r.fields)
		return
	}
	e := c.editFields(r.at)
	e.answerValues(c, h, r.fields)
}

func cmdHSetEx(c *Ctx) {
	var r fieldRequest
	if !r.parseEx(c, true) {
		return
	}
	key := c.Args[1]
	h, ok := c.writeHash(key)
	if !ok {
		return
	}
	e := c.editFields(r.at)
	if c.meet(h, r.fields, 2); !r.maySet(c, h) {
		c.Out.Int(0)
		return
	}
	h, _ = c.db().HashForWrite(key) // its type is known
	switch {
	case e.deletes:
		for i := 0; i < len(r.fields); i += 2 {
			e.apply(h, r.fields[i])
		}
	case r.untimed:
		c.setKeepingExpiry(key, h, r.fields...)
	default:
		c.setWithExpiry(key, h, r.at, r.fields)
	}
	c.Changed(EventHash, "hset", key)
	if e.end(c); r.form != expireNone && !e.deletes {
		c.event(EventHash, "hexpire", key)
	}
	c.Out.Int(1)
}

// maySet judges the conditions of HSETEX.
func (r *fieldRequest) maySet(c *Ctx, h *keyspace.Hash) bool {
	for i := 0; i < len(r.fields) && (r.fnx || r.fxx); i += 2 {
		if _, found := c.live(h).Get(r.fields[i]); found != r.fxx {
			return false
		}
	}
	return (!r.cond.nx || h == nil) && (!r.cond.xx || h != nil)
}

// setWithExpiry sets fields to values and records it.
func (c *Ctx) setWithExpiry(key []byte, h *keyspace.Hash, at int64, pairs [][]byte) {
	for i := 0; i < len(pairs); i += 2 {
		h.SetWithExpiry(pairs[i], pairs[i+1], at)
	}
	if at == keyspace.NoExpire {
		c.endEffect(append(c.beginEffect(wordHSET, key), pairs...), true)
	} else {
		c.fieldsEffect(pairs, 2, wordHSETEX, key, wordPXAT, c.digits(at))
	}
}

// setKeepingExpiry sets fields that were met to values and records it: as HSET, which all levels read,
// unless one has an expiry.
func (c *Ctx) setKeepingExpiry(key []byte, h *keyspace.Hash, pairs ...[]byte) {
	kept := false
	for i := 0; i < len(pairs); i += 2 {
		at := h.ExpireAt(pairs[i])
		h.SetWithExpiry(pairs[i], pairs[i+1], at)
		kept = kept || at != keyspace.NoExpire
	}
	if kept {
		c.fieldsEffect(pairs, 2, wordHSETEX, key, wordKEEPTTL)
	} else {
		c.endEffect(append(c.beginEffect(wordHSET, key), pairs...), true)
	}
}

package command

import (
	"errors"
	"slices"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
)

func cmdDump(c *Ctx) {
	ref, found := c.LookupRead(c.Args[1])
	if !found {
		c.Out.Null()
		return
	}
	dump, err := rdb.BeginDump(ref, c.Out.Limit)
	if err != nil {
		// Every type can be written, so it is larger than any reply may be.
		c.Out.Over = true
		return
	}
	if !dump.Short() {
		c.Out.Defer(dump)
		return
	}
	defer dump.Release()
	parts, _ := dump.Parts(0)
	c.Out.Bulk(slices.Concat(parts...))
}

// restored is the value of a dump, read aside so that a bad one changes nothing.
type restored struct {
	*keyspace.DB
	cfg keyspace.Config // which has decided its form
	err error
	// portable is the dump for the log.
	portable []byte
}

func restore(ks *keyspace.Keyspace, args [][]byte) restored {
	r := restored{DB: ks.NewDB(), cfg: *ks.Config()}
	r.err = rdb.Restore(args[3], ks, r.DB, args[1], keyspace.NoExpire)
	if ref, ok := r.Lookup(args[1]); ok {
		r.portable, r.err = rdb.PortableDump(args[3], ref)
	}
	return r
}

func prepareRestore(args [][]byte, cfg keyspace.Config) Prepared {
	ks := keyspace.New(keyspace.Config{Databases: 1})
	*ks.Config() = cfg // New would create all of its databases
	return restore(ks, args)
}

// restoreOptions are the options of RESTORE.
type restoreOptions struct {
	replace, absolute bool
	idle, freq        int64 // -1: not given
}

func (ro *restoreOptions) parse(c *Ctx) (ok bool) {
	ro.idle, ro.freq = -1, -1
	for o := c.Options(4); o.Next(); {
		switch {
		case o.Is("REPLACE"):
			ro.replace = true
		case o.Is("ABSTTL"):
			ro.absolute = true
		case o.Is("IDLETIME") && ro.freq < 0 && o.Value():
			n, ok := c.Int(o.Pos)
			if !ok {
				return false
			}
			if n < 0 {
				c.Error("ERR Invalid IDLETIME value, must be >= 0")
				return false
			}
			ro.idle = n
		case o.Is("FREQ") && ro.idle < 0 && o.Value():
			n, ok := c.IntRange(o.Pos, 0, 255, "ERR Invalid FREQ value, must be >= 0 and <= 255")
			if !ok {
				return false
			}
			ro.freq = n
		default:
			c.SyntaxError()
			return false
		}
	}
	return true
}

// setUsage gives a key the use that was asked for. Replicas are not told: they do not know what is
// read on the primary, either.
func (ro *restoreOptions) setUsage(c *Ctx, key []byte) {
	ref, _ := c.db().Lookup(key)
	if ro.idle >= 0 {
		c.KS.SetIdleSeconds(ref, ro.idle)
	}
	if ro.freq >= 0 {
		c.KS.SetFrequency(ref, uint8(ro.freq))
	}
}

func cmdRestore(c *Ctx) {
	key := c.Args[1]
	var ro restoreOptions
	if !ro.parse(c) {
		return
	}
	if !ro.replace {
		if _, found := c.LookupWrite(key); found {
			c.Error("BUSYKEY Target key name already exists.")
			return
		}
	}
	ttl, ok := c.Int(2)
	if !ok {
		return
	}
	if ttl < 0 {
		c.Error("ERR Invalid TTL value, must be >= 0")
		return
	}
	at := keyspace.NoExpire
	if ttl > 0 {
		at = ttl
		if !ro.absolute {
			at += c.Now // wraps into the past when out of range, as in Redis
		}
	}
	aside, ok := c.prepared().(restored)
	if !ok || aside.cfg != *c.KS.Config() {
		aside = restore(c.KS, c.Args)
	}
	switch err := aside.err; {
	case errors.Is(err, rdb.ErrBadDump):
		c.Error("ERR DUMP payload version or checksum are wrong")
		return
	case err != nil:
		c.Error("ERR Bad data format")
		return
	}
	replaced := c.db().Delete(key)
	if ttl > 0 && at <= c.Now && !c.timeless() {
		if replaced {
			c.Effect(wordDEL, key)
			c.Changed(EventGeneric, "del", key)
		}
		c.Out.OK()
		return
	}
	c.db().Adopt(aside.DB, key, at)
	ro.setUsage(c, key)
	c.Effect(wordRESTORE, key, c.digits(max(at, 0)), aside.portable, wordABSTTL, wordREPLACE)
	c.Changed(EventGeneric, "restore", key)
	c.Out.OK()
}

package command

import (
	"math"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// increment is what INCREX is asked for.
type increment struct {
	float    bool
	byInt    int64
	byFloat  resp.LongDouble
	low      int // the argument with the lower bound, 0: none
	high     int
	saturate bool // a result beyond a bound becomes the bound, and is not refused

	expiry     storeOptions
	onlyIfNone bool  // ENX: a key that has an expiry keeps it
	at         int64 // the expiry, or keyspace.NoExpire
}

const errBounds Error = "ERR LBOUND can't be greater than UBOUND"

func cmdIncrEx(c *Ctx) {
	q := increment{byInt: 1}
	switch {
	case !q.parse(c):
	case q.float:
		q.addFloat(c)
	default:
		q.addInt(c)
	}
}

// parse reads the options, each of which may come once; when ok is false an error has been answered.
func (q *increment) parse(c *Ctx) (ok bool) {
	hasBy, e := false, &q.expiry
	for o := c.Options(2); o.Next(); {
		open := e.form == expireNone && !e.persist
		switch {
		case o.Is("BYINT") && !hasBy && o.Value():
			if q.byInt, hasBy = c.integer(o.Pos, "ERR Increment is not an integer or out of range"); !hasBy {
				return false
			}
		case o.Is("BYFLOAT") && !hasBy && o.Value():
			if q.byFloat, hasBy = c.namedFloat(o.Pos, "Increment"); !hasBy {
				return false
			}
			if q.float = true; q.byFloat.IsInf() {
				c.Error("ERR BYFLOAT increment cannot be Infinity")
				return false
			}
		case o.Is("LBOUND") && q.low == 0 && o.Value():
			q.low = o.Pos
		case o.Is("UBOUND") && q.high == 0 && o.Value():
			q.high = o.Pos
		case o.Is("SATURATE") && !q.saturate:
			q.saturate = true
		case o.Is("ENX") && !q.onlyIfNone && !e.persist:
			q.onlyIfNone = true
		case o.Is("PERSIST") && open && !q.onlyIfNone:
			e.persist = true
		case open && e.parseExpiry(c, &o):
		default:
			c.SyntaxError()
			return false
		}
	}
	return true
}

func (c *Ctx) namedFloat(i int, name string) (resp.LongDouble, bool) {
	x, ok := resp.ParseLongDouble(c.Args[i])
	if !ok {
		c.Error(errorf("ERR %s is not a valid float", name))
	}
	return x, ok
}

// current judges the expiry, which Redis does after the bounds, and looks the number up. An
// absent key counts as zero.
func (q *increment) current(c *Ctx) (text []byte, ok bool) {
	if q.onlyIfNone && q.expiry.form == expireNone {
		c.Error("ERR ENX flag requires an expiration")
		return nil, false
	}
	if q.at, ok = q.expiry.at(c); !ok {
		return nil, false
	}
	text, found, ok := c.writeString(c.Args[1])
	if !found {
		text = wordZero
	}
	return text, ok
}

func (q *increment) intBounds(c *Ctx) (low, high int64, ok bool) {
	low, high, ok = math.MinInt64, math.MaxInt64, true
	if q.low != 0 {
		low, ok = c.integer(q.low, "ERR LBOUND is not an integer or out of range")
	}
	if ok && q.high != 0 {
		high, ok = c.integer(q.high, "ERR UBOUND is not an integer or out of range")
	}
	if ok && low > high {
		c.Error(errBounds)
		ok = false
	}
	return low, high, ok
}

func (q *increment) addInt(c *Ctx) {
	low, high, ok := q.intBounds(c)
	if !ok {
		return
	}
	text, ok := q.current(c)
	if !ok {
		return
	}
	old, ok := resp.ParseInt(text)
	if !ok {
		c.Error(ErrNotInteger)
		return
	}
	sum, within := old+q.byInt, false
	switch wrapped := (sum < old) != (q.byInt < 0); {
	case wrapped && q.byInt > 0, !wrapped && sum > high:
		sum = high
	case wrapped, sum < low:
		sum = low
	default:
		within = true
	}
	switch {
	case !within && !q.saturate:
		sum = old
	case (sum-old < 0) != (sum < old):
		c.Error("ERR applied increment would overflow")
		return
	default:
		q.store(c, c.digits(sum), keyspace.FormAuto, "incrby")
	}
	c.Out.Array(2)
	c.Out.Int(sum)
	c.Out.Int(sum - old)
}

func (q *increment) floatBounds(c *Ctx) (low, high resp.LongDouble, ok bool) {
	high, ok = resp.MaxLongDouble(), true
	low = high.Neg()
	if q.low != 0 {
		low, ok = c.namedFloat(q.low, "LBOUND")
	}
	if ok && q.high != 0 {
		high, ok = c.namedFloat(q.high, "UBOUND")
	}
	if ok && high.Less(low) {
		c.Error(errBounds)
		ok = false
	}
	return low, high, ok
}

func (q *increment) addFloat(c *Ctx) {
	low, high, ok := q.floatBounds(c)
	if !ok {
		return
	}
	text, ok := q.current(c)
	if !ok {
		return
	}
	old, ok := resp.ParseLongDouble(text)
	switch {
	case !ok:
		c.Error(ErrNotFloat)
		return
	case old.IsInf():
		c.Error("ERR value cannot be Infinity")
		return
	}
	var zero resp.LongDouble
	sum, finite := old.Add(q.byFloat)
	within := false
	switch {
	case !finite && zero.Less(q.byFloat), finite && high.Less(sum):
		sum = high
	case !finite, sum.Less(low):
		sum = low
	default:
		within = true
	}
	applied, finite := sum.Add(old.Neg())
	switch {
	case !within && !q.saturate:
		sum, applied = old, zero
	case !finite:
		c.Error("ERR applied increment would be Infinity")
		return
	default:
		q.store(c, sum.Append(nil), keyspace.FormText, "incrbyfloat")
	}
	c.Out.Array(2)
	c.Out.LongDouble(sum)
	c.Out.LongDouble(applied)
}

// store sets the key to the result, and its expiry as asked for.
func (q *increment) store(c *Ctx, text []byte, form keyspace.StringForm, event string) {
	key := c.Args[1]
	ref, found := c.db().Lookup(key)
	expires := q.at != keyspace.NoExpire && !(q.onlyIfNone && found && ref.ExpireAt() != keyspace.NoExpire)
	if expires && q.at <= c.Now && !c.timeless() {
		if found {
			c.deleteKey(key)
		}
		return
	}
	c.db().SetStringKeepExpire(key, text, form)
	c.Effect(wordSET, key, text, wordKEEPTTL)
	c.Changed(EventString, event, key)
	switch {
	case expires:
		c.expireKey(key, q.at)
	case q.expiry.persist:
		c.persistKey(key)
	}
}

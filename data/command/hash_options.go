package command

import (
	"math"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// The requests that list FIELDS. Errors are those of Redis 8, which takes options on both sides of the
// list. Beyond it, what Valkey 9 takes is taken: an option that is repeated, XX with GT or LT, and NX or XX
// of HSETEX.

// latestFieldExpiry is the latest that a client may ask for, as in Redis: in the year 4199.
const latestFieldExpiry = 1<<46 - 1

const (
	errFieldsTwice   Error = "ERR FIELDS keyword specified multiple times"
	errFieldsMissing Error = "ERR missing FIELDS argument"
)

// fieldRequest is a request of the HEXPIRE family, HGETEX or HSETEX.
type fieldRequest struct {
	fields   [][]byte        // of HSETEX each with its value
	at       int64           // or keyspace.NoExpire
	cond     expireCondition // of HSETEX: on the key
	form     expireForm
	untimed  bool // PERSIST of HGETEX, KEEPTTL of HSETEX
	fnx, fxx bool
}

// onlyFields reads the fields of a command without options. When ok is false an error has been answered,
// here and below.
func (c *Ctx) onlyFields() (names [][]byte, ok bool) {
	if !EqualFold(c.Args[2], "FIELDS") && !c.timeless() { // Valkey propagates any word in its place
		c.Error("ERR Mandatory argument FIELDS is missing or not at the right position")
		return nil, false
	}
	n, ok := c.IntWithin(3, 1, math.MaxInt64, "ERR Number of fields must be a positive integer")
	if ok && n != int64(len(c.Args)-4) {
		c.Error("ERR The `numfields` parameter must match the number of arguments")
		return nil, false
	}
	return c.Args[4:], ok
}

// refuseFields answers an error and is false.
func refuseFields(c *Ctx, e Error) bool {
	c.Error(e)
	return false
}

func unknownFieldOption(c *Ctx, i int) bool {
	return refuseFields(c, errorf("ERR unknown argument: %s", clip(c.Args[i], math.MaxInt)))
}

// parseTime reads argument i as the expiry.
func (r *fieldRequest) parseTime(c *Ctx, i int, form expireForm) (ok bool) {
	at, ok := c.IntRange(i, 0, math.MaxInt64, "ERR invalid expire time, must be >= 0")
	if !ok {
		return false
	}
	if at = min(at, keyspace.MaxFieldExpire); form.seconds() {
		at *= 1000
	}
	if form.relative() {
		at += c.Now
	}
	if at > latestFieldExpiry && !c.timeless() { // Valkey propagates any
		c.invalidExpire()
		return false
	}
	r.at, r.form = min(at, keyspace.MaxFieldExpire), form
	return true
}

// parseList reads what follows FIELDS, with width arguments a field.
func (r *fieldRequest) parseList(c *Ctx, o *Options, width int, badCount Error) (ok bool) {
	if r.fields != nil {
		return refuseFields(c, errFieldsTwice)
	}
	if !o.Value() {
		return refuseFields(c, wrongArity(c.Cmd))
	}
	n, ok := c.IntWithin(o.Pos, 1, math.MaxInt32, badCount)
	if !ok {
		return false
	}
	first := o.Pos + 1
	if !o.Values(int(n) * width) {
		return refuseFields(c, "ERR wrong number of arguments")
	}
	r.fields = c.Args[first : o.Pos+1]
	return true
}

// parseExpire reads a request of the HEXPIRE family.
func (r *fieldRequest) parseExpire(c *Ctx, form expireForm) (ok bool) {
	if !r.parseTime(c, 2, form) {
		return false
	}
	e := &r.cond
	for o := c.Options(3); o.Next(); {
		switch {
		case o.Is("FIELDS") && r.fields == nil && o.Pos+2 >= len(c.Args):
			return refuseFields(c, "ERR FIELDS requires at least numfields and one field argument")
		case o.Is("FIELDS"):
			if !r.parseList(c, &o, 1, "ERR Parameter `numFields` should be greater than 0") {
				return false
			}
		case o.Is("NX"), o.Is("XX"), o.Is("GT"), o.Is("LT"):
			*e = expireCondition{nx: e.nx || o.Is("NX"), xx: e.xx || o.Is("XX"), gt: e.gt || o.Is("GT"), lt: e.lt || o.Is("LT")}
		default:
			return unknownFieldOption(c, o.Pos)
		}
	}
	switch {
	case r.fields == nil:
		return refuseFields(c, errFieldsMissing)
	case e.nx && (e.xx || e.gt || e.lt), e.gt && e.lt:
		return refuseFields(c, "ERR Multiple condition flags specified")
	}
	return true
}

// parseEx reads a request of HSETEX, or of HGETEX.
func (r *fieldRequest) parseEx(c *Ctx, set bool) (ok bool) {
	r.at = keyspace.NoExpire
	width, untimed := 1, "PERSIST"
	if set {
		width, untimed = 2, "KEEPTTL"
	}
	for o := c.Options(2); o.Next(); {
		ok = true
		switch form := fieldExpireForm(&o); {
		case o.Is("FIELDS"):
			ok = r.parseList(c, &o, width, "ERR invalid number of fields")
		case form != expireNone, o.Is(untimed):
			ok = r.parseExpiry(c, &o, form, untimed)
		case set && (o.Is("FNX") || o.Is("FXX")):
			if r.fnx, r.fxx = r.fnx || o.Is("FNX"), r.fxx || o.Is("FXX"); r.fnx && r.fxx {
				return refuseFields(c, "ERR Only one of FXX or FNX arguments can be specified")
			}
		case set && r.fields == nil && (o.Is("NX") || o.Is("XX")):
			if r.cond.nx, r.cond.xx = r.cond.nx || o.Is("NX"), r.cond.xx || o.Is("XX"); r.cond.nx && r.cond.xx {
				return refuseFields(c, ErrSyntax)
			}
		default:
			return unknownFieldOption(c, o.Pos)
		}
		if !ok {
			return false
		}
	}
	return r.fields != nil || refuseFields(c, errFieldsMissing)
}

// parseExpiry reads an option of a form, or with expireNone the one that is called untimed.
func (r *fieldRequest) parseExpiry(c *Ctx, o *Options, form expireForm, untimed string) (ok bool) {
	// Of an option that was repeated Valkey makes only the last one absolute: it propagates EX 1 PXAT t.
	rewritten := c.timeless() && form == expirePXAT && !r.untimed
	switch {
	case (r.untimed || r.form != expireNone) && form != r.form && !rewritten:
		return refuseFields(c, errorf("ERR Only one of EX, PX, EXAT, PXAT or %s arguments can be specified", untimed))
	case form == expireNone:
		r.untimed = true
		return true
	case !o.Value():
		return refuseFields(c, "ERR missing expire time")
	}
	return r.parseTime(c, o.Pos, form)
}

func fieldExpireForm(o *Options) expireForm {
	for form := expireEX; form <= expirePXAT; form++ {
		if o.Is(expireForms[form]) {
			return form
		}
	}
	return expireNone
}

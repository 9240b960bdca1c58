package command

import (
	"math"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// expireForm is the way an expiry is given.
type expireForm uint8

const (
	expireNone expireForm = iota
	expireEX              // seconds from now
	expirePX              // milliseconds from now
	expireEXAT            // Unix seconds
	expirePXAT            // Unix milliseconds
)

var expireForms = [...]string{expireEX: "EX", expirePX: "PX", expireEXAT: "EXAT", expirePXAT: "PXAT"}

func (f expireForm) relative() bool { return f == expireEX || f == expirePX }
func (f expireForm) seconds() bool  { return f == expireEX || f == expireEXAT }

// storeOptions are the options of SET, MSETEX and GETEX.
type storeOptions struct {
	nx, xx  bool
	get     bool
	keepTTL bool
	persist bool
	form    expireForm
	expire  []byte // its value
	how     comparison
	operand []byte // what it compares with
}

// storeCommand is whose options storeOptions are.
type storeCommand uint8

const (
	ofSet storeCommand = iota
	ofMSetEX
	ofGetEX
)

// parse reads the options from argument from on; a syntax error has been answered when
// ok is false.
func (so *storeOptions) parse(c *Ctx, from int, of storeCommand) (ok bool) {
	stores := of != ofGetEX
	for o := c.Options(from); o.Next(); {
		switch {
		case stores && o.Is("NX") && !so.xx:
			so.nx = true
		case stores && o.Is("XX") && !so.nx:
			so.xx = true
		case of == ofSet && o.Is("GET"):
			so.get = true
		case stores && o.Is("KEEPTTL") && so.form == expireNone:
			so.keepTTL = true
		case !stores && o.Is("PERSIST") && so.form == expireNone:
			so.persist = true
		case so.parseExpiry(c, &o):
		case of == ofSet && so.parseComparison(c, &o):
		default:
			c.SyntaxError()
			return false
		}
	}
	return true
}

// parseExpiry takes the option if it is an expiry that goes with those before.
func (so *storeOptions) parseExpiry(c *Ctx, o *Options) bool {
	form := expireForm(len(expireForms) - 1)
	for form > expireNone && !o.Is(expireForms[form]) {
		form--
	}
	taken := so.keepTTL || so.persist || so.form != expireNone && so.form != form
	if form == expireNone || taken || !o.Value() {
		return false
	}
	so.form, so.expire = form, c.Args[o.Pos]
	return true
}

// parseComparison is the same for IFEQ and its kin. Redis takes NX and XX behind them, and
// not before.
func (so *storeOptions) parseComparison(c *Ctx, o *Options) bool {
	how := comparisonOf(o.word)
	if how == ifAny || so.nx || so.xx || so.how != ifAny && so.how != how || !o.Value() {
		return false
	}
	so.how, so.operand = how, c.Args[o.Pos]
	return true
}

// at is the expiry that was given, or keyspace.NoExpire; see expireAt.
func (so *storeOptions) at(c *Ctx) (int64, bool) {
	if so.form == expireNone {
		return keyspace.NoExpire, true
	}
	return c.expireAt(so.expire, so.form)
}

// allow reports whether a key meets the conditions; when ok is false an error has been answered.
func (so *storeOptions) allow(c *Ctx, key []byte) (met, ok bool) {
	ref, found := c.LookupWrite(key)
	switch {
	case so.nx && found, so.xx && !found:
		return false, true
	case so.how == ifAny:
		return true, true
	case !found:
		return so.how.negated(), true
	}
	s, _, ok := c.stringOf(ref, found)
	if !ok {
		return false, false
	}
	return so.how.holds(c, s, so.operand)
}

// expireAt is the absolute expiry in Unix milliseconds that text gives, which is
// positive; otherwise the error has been answered.
func (c *Ctx) expireAt(text []byte, form expireForm) (at int64, ok bool) {
	at, ok = resp.ParseInt(text)
	if !ok {
		c.Error(ErrNotInteger)
		return 0, false
	}
	if at <= 0 || form.seconds() && at > math.MaxInt64/1000 {
		c.invalidExpire()
		return 0, false
	}
	if form.seconds() {
		at *= 1000
	}
	if form.relative() {
		at += c.Now // wraps to a negative number when out of range
	}
	if at <= 0 {
		c.invalidExpire()
		return 0, false
	}
	return at, true
}

func (c *Ctx) invalidExpire() {
	c.Error(errorf("ERR invalid expire time in '%s' command", c.Cmd.full))
}

func cmdSet(c *Ctx) {
	key, val := c.Args[1], c.Args[2]
	if len(c.Args) == 3 {
		c.overwrites(key)
		c.db().SetString(key, val)
		c.EffectSelf()
		c.Changed(EventString, "set", key)
		c.Out.OK()
		return
	}
	var so storeOptions
	if !so.parse(c, 3, ofSet) {
		return
	}
	at, ok := so.at(c)
	if !ok {
		return
	}
	var old []byte
	var found bool
	if so.get {
		if old, found, ok = c.readString(key); !ok {
			return
		}
	}
	met, ok := so.allow(c, key)
	switch {
	case !ok:
	case so.get || !met:
		c.stringOrNull(key, old, found)
	default:
		c.Out.OK()
	}
	switch {
	case !met:
	case so.keepTTL:
		c.storeKeepingExpiry(key, val)
	default:
		c.store(key, val, at)
	}
}

func (c *Ctx) storeKeepingExpiry(key, val []byte) {
	c.db().SetStringKeepExpire(key, val, keyspace.FormAuto)
	c.Effect(wordSET, key, val, wordKEEPTTL)
	c.Changed(EventString, "set", key)
}

// store sets a string with a new expiry, or none.
func (c *Ctx) store(key, val []byte, at int64) {
	c.storeString(key, val, at)
	if at != keyspace.NoExpire {
		c.event(EventGeneric, "expire", key)
	}
}

// storeString is store without the notification of the expiry.
func (c *Ctx) storeString(key, val []byte, at int64) {
	c.db().SetStringExpireAt(key, val, at, keyspace.FormAuto)
	if at == keyspace.NoExpire {
		c.Effect(wordSET, key, val)
	} else {
		word, when := c.expiry(at, wordPXAT, wordPX)
		c.Effect(wordSET, key, val, word, when)
	}
	c.Changed(EventString, "set", key)
}

// setKeys tells SET with GET or a comparison, which read the key, from SET without.
func setKeys(dst []KeyPos, args [][]byte) ([]KeyPos, error) {
	flags := KeyOW | KeyUpdate
	for _, a := range args[3:] {
		if EqualFold(a, "GET") {
			flags = KeyRW | KeyAccess | KeyUpdate
		} else if comparisonOf(a) != ifAny {
			flags = flags&^KeyOW | KeyRW
		}
	}
	return append(dst, KeyPos{1, flags}), nil
}

func cmdSetNX(c *Ctx) {
	key := c.Args[1]
	if _, found := c.LookupWrite(key); found {
		c.Out.Int(0)
		return
	}
	c.store(key, c.Args[2], keyspace.NoExpire)
	c.Out.Int(1)
}

func cmdSetEX(c *Ctx)  { setWithExpire(c, expireEX) }
func cmdPSetEX(c *Ctx) { setWithExpire(c, expirePX) }

func setWithExpire(c *Ctx, form expireForm) {
	at, ok := c.expireAt(c.Args[2], form)
	if !ok {
		return
	}
	c.overwrites(c.Args[1])
	c.store(c.Args[1], c.Args[3], at)
	c.Out.OK()
}

func cmdGetSet(c *Ctx) {
	key := c.Args[1]
	old, found, ok := c.readString(key)
	if !ok {
		return
	}
	c.stringOrNull(key, old, found)
	c.overwrites(key)
	c.store(key, c.Args[2], keyspace.NoExpire)
}

func cmdGetDel(c *Ctx) {
	key := c.Args[1]
	old, found, ok := c.readString(key)
	if !ok {
		return
	}
	c.stringOrNull(key, old, found)
	if found {
		c.deleteKey(key)
	}
}

// deleteKey deletes a key that is there.
func (c *Ctx) deleteKey(key []byte) {
	c.db().Delete(key)
	c.Effect(wordDEL, key)
	c.Changed(EventGeneric, "del", key)
}

func cmdGetEX(c *Ctx) {
	key := c.Args[1]
	var so storeOptions
	if !so.parse(c, 2, ofGetEX) {
		return
	}
	s, found, ok := c.readString(key)
	if !ok {
		return
	}
	if !found {
		c.Out.Null()
		return
	}
	at, ok := so.at(c)
	if !ok {
		return
	}
	c.stringOrNull(key, s, true)
	switch {
	case so.form != expireNone:
		c.expireKey(key, at)
	case so.persist:
		c.persistKey(key)
	}
}

func cmdMSet(c *Ctx) {
	if !c.pairs() {
		return
	}
	c.EffectSelf()
	c.storePairs()
	c.Out.OK()
}

func cmdMSetNX(c *Ctx) {
	if !c.pairs() {
		return
	}
	for i := 1; i < len(c.Args); i += 2 {
		if _, found := c.LookupWrite(c.Args[i]); found {
			c.Out.Int(0)
			return
		}
	}
	c.argv = append(append(c.argv[:0], wordMSET), c.Args[1:]...)
	c.Effect(c.argv...)
	c.storePairs()
	c.Out.Int(1)
}

func cmdMSetEX(c *Ctx) {
	n, ok := c.IntWithin(1, 1, math.MaxInt32, "ERR invalid numkeys value")
	if !ok {
		return
	}
	if 2+2*n > int64(len(c.Args)) {
		c.Error("ERR wrong number of key-value pairs")
		return
	}
	var so storeOptions
	end := 2 + 2*int(n)
	if !so.parse(c, end, ofMSetEX) {
		return
	}
	at, ok := so.at(c)
	if !ok {
		return
	}
	// Also without a condition: KEEPTTL must not keep an expiry that has passed.
	for i := 2; i < end; i += 2 {
		if met, _ := so.allow(c, c.Args[i]); !met {
			c.Out.Int(0)
			return
		}
	}
	for i := 2; i < end; i += 2 {
		key, val := c.Args[i], c.Args[i+1]
		if at != keyspace.NoExpire {
			c.event(EventGeneric, "expire", key) // Redis says it first here
		}
		if so.keepTTL {
			c.storeKeepingExpiry(key, val)
		} else {
			c.storeString(key, val, at)
		}
	}
	c.Out.Int(1)
}

// pairs reports whether the arguments are keys with values; otherwise it
// answers that their number is wrong.
func (c *Ctx) pairs() bool {
	if len(c.Args)%2 == 0 {
		c.Error(wrongArity(c.Cmd))
		return false
	}
	return true
}

func (c *Ctx) storePairs() {
	db := c.db()
	for i := 1; i < len(c.Args); i += 2 {
		c.overwrites(c.Args[i])
		db.SetString(c.Args[i], c.Args[i+1])
		c.Changed(EventString, "set", c.Args[i])
	}
}

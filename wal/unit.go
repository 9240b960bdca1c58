package wal

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// Effect is what a command changed, as a deterministic command.
type Effect struct {
	DB   int      // database it applies to
	Args [][]byte // Args[0] is the command's name
	// Expired marks the deletion of a key whose time had come, whoever's command has met it.
	Expired bool
}

const (
	maxDatabase = 1 << 20
	expiredBit  = 1 << 21 // beside the number of the database
)

// Unit collects the effects of one command, transaction or script. The zero
// value is empty and ready; Reset keeps its memory for the next one.
type Unit struct {
	// Origin is logged with the unit unless it is zero, which it has to be in entries before format 3.
	Origin Origin
	// Deadline, unless it is zero, is when discarding the unit becomes better than committing it. It is not logged,
	// and only Unfinished.Overdue looks at it.
	Deadline time.Time

	n     int
	parts [][]byte // what comes before buf, in pieces: large arguments are shared, not copied
	size  int      // bytes of parts
	buf   []byte
}

// Add puts one effect into the unit. Arguments are copied, but for large ones that are
// shared (package large).
func (u *Unit) Add(db int, args ...[]byte) {
	u.n++
	u.buf = binary.AppendUvarint(u.buf, uint64(db))
	u.buf = binary.AppendUvarint(u.buf, uint64(len(args)))
	for _, a := range args {
		u.buf = binary.AppendUvarint(u.buf, uint64(len(a)))
		if len(a) >= large.From {
			a = large.Keep(a, 0)
			large.Share(a)
			u.cut()
			u.add(a)
			continue
		}
		if u.buf = append(u.buf, a...); len(u.buf) >= large.From {
			u.cut()
		}
	}
}

// AddExpired is Add of an Effect that is Expired, for entries from format 3 on.
func (u *Unit) AddExpired(db int, args ...[]byte) { u.Add(db|expiredBit, args...) }

// cut makes what is in buf a part, so that a large unit is never moved to grow.
func (u *Unit) cut() {
	if len(u.buf) > 0 {
		u.add(u.buf)
		u.buf = nil
	}
}

func (u *Unit) add(part []byte) {
	u.parts = append(u.parts, part)
	u.size += len(part)
}

// Empty reports whether the unit has no effects.
func (u *Unit) Empty() bool { return u.n == 0 }

// Len is the number of effects.
func (u *Unit) Len() int { return u.n }

// Size is the number of bytes the unit takes in a payload, at most.
func (u *Unit) Size() int { return u.size + len(u.buf) + binary.MaxVarintLen32 + u.Origin.size() }

// unitKeep is the largest buffer in bytes that Reset keeps: one huge command
// must not hold its memory for as long as the unit lives.
const unitKeep = 1 << 20

// Reset empties the unit.
func (u *Unit) Reset() {
	unshare(u.parts)
	if u.Origin.Cause != ByUnknown {
		u.Origin = Origin{}
	}
	u.Deadline = time.Time{}
	u.n, u.parts, u.size, u.buf = 0, nil, 0, u.buf[:0]
	if cap(u.buf) > unitKeep {
		u.buf = nil
	}
}

// Effects decodes the unit without copying its arguments, which are valid until the unit changes.
func (u *Unit) Effects() []Effect {
	var d decoder
	parts := u.parts
	next := func() *decoder { // no number or argument spans two parts
		if len(d.rest) == 0 {
			if d.rest = u.buf; len(parts) > 0 {
				d.rest, parts = parts[0], parts[1:]
			}
		}
		return &d
	}
	effects := make([]Effect, u.n)
	for i := range effects {
		db := next().uvarint()
		args := make([][]byte, next().uvarint())
		for j := range args {
			n := next().uvarint()
			rest := next().rest
			args[j], d.rest = rest[:n:n], rest[n:]
		}
		effects[i] = Effect{DB: int(db &^ expiredBit), Args: args, Expired: db&expiredBit != 0}
	}
	return effects
}

// AppendTo appends the unit to an entry's payload.
func (u *Unit) AppendTo(payload []byte) []byte { return u.appendAfter(payload, &Origin{}) }

// appendHead appends what comes before the effects. The origin is left out where it is that of the unit before.
func (u *Unit) appendHead(payload []byte, before *Origin) []byte {
	if u.Origin != *before {
		payload, *before = u.Origin.appendTo(payload), u.Origin
	}
	return binary.AppendUvarint(payload, uint64(u.n))
}

func (u *Unit) appendAfter(payload []byte, before *Origin) []byte {
	payload = u.appendHead(payload, before)
	for _, p := range u.parts {
		payload = large.Append(payload, p)
	}
	return append(payload, u.buf...)
}

// take is AppendTo to an empty payload, in parts that are not the unit's any more, which is empty then.
func (u *Unit) take() [][]byte {
	u.cut()
	parts := append([][]byte{u.appendHead(nil, &Origin{})}, u.parts...)
	u.n, u.parts, u.size = 0, nil, 0
	return parts
}

// unshare lets go of a unit's parts.
func unshare(parts [][]byte) {
	for _, p := range parts {
		large.Unshare(p)
	}
}

// EachUnit calls fn for every unit of an effects entry's payload, in order.
// The effects and their arguments alias payload and are valid during the call.
// Errors: ErrCorrupt, ErrEncrypted, or what fn returned.
func EachUnit(payload []byte, fn func([]Effect) error) error { return eachUnit(payload, nil, fn) }

const (
	// expectedEffects limits what is allocated for a unit's count before its effects have been read.
	expectedEffects = 4096
	// expectedArgs is the number of arguments of a RESTORE effect. Most others have fewer.
	expectedArgs = 6
)

// eachUnit keeps by up to date, unless it is nil.
func eachUnit(payload []byte, by *Origin, fn func([]Effect) error) error {
	d := decoder{rest: payload}
	var effects []Effect
	var args [][]byte
	for len(d.rest) > 0 {
		effects, args = effects[:0], args[:0]
		// The smallest effect has two bytes, the smallest argument one: counts
		// are judged against what is there before anything is allocated.
		n := d.count(2)
		if n == 0 {
			switch d.uvarint() {
			case markOrigin:
				d.origin(by)
				n = d.count(2)
			case markEncrypted:
				return ErrEncrypted
			}
		}
		// A unit of an import has thousands of effects, for which append would grow the slices some twenty times.
		expected := min(n, expectedEffects)
		effects = slices.Grow(effects, expected)
		args = slices.Grow(args, expected*expectedArgs)
		for range n {
			db, argc := d.uvarint(), d.count(1)
			from := len(args)
			for range argc {
				args = append(args, d.bytes())
			}
			if argc == 0 || db&^expiredBit > maxDatabase {
				d.bad = true
			}
			effects = append(effects, Effect{DB: int(db &^ expiredBit), Args: args[from:len(args):len(args)], Expired: db&expiredBit != 0})
		}
		if d.bad || n == 0 {
			return fmt.Errorf("%w: malformed unit %d bytes before the payload's end", ErrCorrupt, len(d.rest))
		}
		if err := fn(effects); err != nil {
			return err
		}
	}
	return nil
}

type decoder struct {
	rest []byte
	bad  bool
}

func (d *decoder) uvarint() uint64 {
	v, n := binary.Uvarint(d.rest)
	if n <= 0 {
		d.bad, d.rest = true, nil
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

// count reads a number of items of at least size bytes each.
func (d *decoder) count(size int) int {
	v := d.uvarint()
	if v > uint64(len(d.rest)/size) {
		d.bad, d.rest = true, nil
		return 0
	}
	return int(v)
}

func (d *decoder) bytes() []byte {
	n := d.count(1)
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

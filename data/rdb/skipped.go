package rdb

import (
	"errors"
	"fmt"
)

// Skipped is something in a file that Redoubt has no equivalent for.
type Skipped struct {
	// What names its kind, as in "values of the module RedisJSON (ReJSON-RL)".
	What string
	// DB and Key say where it is. Key is nil for what belongs to no key.
	DB  int
	Key []byte
	// ExpireAt is when the key expires, in Unix milliseconds; 0: never.
	ExpireAt int64
	// Kept: the key is read, and only this part of it is not.
	Kept bool
}

// UnsupportedError is the ErrUnsupported of something that can be left out: see LoadOptions.Skip.
type UnsupportedError struct{ Skipped }

func (e *UnsupportedError) Error() string {
	where := ""
	if e.Key != nil {
		where = fmt.Sprintf(" (key %s in database %d)", quote(e.Key), e.DB)
	}
	return fmt.Sprintf("redoubt has no equivalent for %s%s", e.What, where)
}

// Unwrap is ErrUnsupported.
func (e *UnsupportedError) Unwrap() error { return ErrUnsupported }

// errLeftOut: the value was read over.
var errLeftOut = errors.New("rdb: value skipped")

// leave refuses something, or tells that it is left out.
func (d *decoder) leave(s Skipped) error {
	if d.skip == nil {
		return &UnsupportedError{s}
	}
	d.interrupt()
	return d.skip(s)
}

// leaveOfKey is leave for d.key, or with kept for a part of it.
func (d *decoder) leaveOfKey(what string, kept bool) error {
	return d.leave(Skipped{What: what, DB: d.number, Key: append([]byte{}, d.key...), ExpireAt: max(d.expire, 0), Kept: kept})
}

// leaveValue ends the reading of a value that p has passed.
func (d *decoder) leaveValue(p *passer, what string) error {
	if p.err != nil {
		return p.err
	}
	if err := d.leaveOfKey(what, false); err != nil {
		return err
	}
	return errLeftOut
}

// maxInterruptions is how often runs end for a record that no run takes before they are given
// up. Each costs the copy of a buffer, which is more than decoding a few keys does.
const maxInterruptions = 1 << 10

func (d *decoder) interrupt() {
	d.interruptions++
	d.alone = d.alone || d.interruptions > maxInterruptions
}

// passer reads over what is not kept, and holds none of it. After an error it reads no more.
type passer struct {
	in  *input
	err error
}

func (p *passer) length() (n uint64) {
	if p.err == nil {
		n, p.err = p.in.length()
	}
	return n
}

func (p *passer) lengths(n int) {
	for range n {
		p.length()
	}
}

func (p *passer) bytes(n uint64) {
	if p.err == nil {
		p.err = p.in.need(n)
	}
	for n > 0 && p.err == nil {
		part := min(n, ioBuffer)
		_, p.err = p.in.next(part)
		n -= part
	}
}

func (p *passer) str() {
	if p.err != nil {
		return
	}
	n, encoding, err := p.in.lengthOrEncoding()
	switch p.err = err; {
	case err != nil:
	case !encoding:
		p.bytes(n)
	case n == encLZF:
		packed := p.length()
		p.length()
		p.bytes(packed)
	default:
		_, p.err = p.in.intString(n)
	}
}

// times passes n items.
func (p *passer) times(n uint64, item func()) {
	for ; n > 0 && p.err == nil; n-- {
		item()
	}
}

// unknown fails for a number that has no meaning where it stands.
func (p *passer) unknown(what string, n uint64) {
	if p.err == nil {
		p.err = fmt.Errorf("%w: unknown %s %d before offset %d", ErrCorrupt, what, n, p.in.offset())
	}
}

// Kinds of Skipped that requests make, too.
const (
	Arrays       = "arrays of Redis 8.8"
	MemberExpiry = "expiry times of members (KeyDB, Dragonfly)"
)

// Kinds of Skipped that earlier versions reported.
//
// Deprecated: both are supported, and never skipped.
const (
	StreamProducers = "streams' records of idempotent producers (XADD IDMP)"
	StreamReleased  = "the released state of pending entries (XNACK)"
)

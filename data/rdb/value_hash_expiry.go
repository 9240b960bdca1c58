package rdb

import (
	"encoding/binary"
	"fmt"
	"strconv"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// Hashes with fields that expire. Times are Unix milliseconds; those of 8 bytes are little endian.
const (
	// typeHashExpiring is the earliest expiry in 8 bytes, a count, and for each field a length, its name and
	// its value. The length is 0 for no expiry, else 1 more than the time since the earliest.
	typeHashExpiring = 24
	// typeHashExpiringListpack is the earliest expiry in 8 bytes and a listpack of name, value and expiry or 0.
	typeHashExpiringListpack = 25
	// The candidates for Redis 7.4 wrote both without the earliest expiry, and with absolute times.
	typeHashExpiringRC         = 22
	typeHashExpiringListpackRC = 23
	// typeHashExpiringValkey is a count, and for each field name, value and in 8 bytes its expiry or -1.
	typeHashExpiringValkey = 22
)

// The version that brought them, and its Redis.
const (
	fieldsVersion      = 12
	fieldsRedisVersion = "7.4.0"
)

// VersionFor is the version of the file that Save writes: Version, unless a field of a hash has an expiry.
func VersionFor(expiringFields bool) int {
	if expiringFields {
		return fieldsVersion
	}
	return Version
}

func (d *decoder) fieldMillis() (uint64, error) {
	b, err := d.in.next(8)
	if err != nil {
		return 0, err
	}
	return binary.LittleEndian.Uint64(b), nil
}

// expiringHash reads the forms that go field by field. Fields that are past their expiry are kept.
func (d *decoder) expiringHash(typ byte) (err error) {
	earliest := uint64(1)
	if typ == typeHashExpiring {
		if earliest, err = d.fieldMillis(); err != nil {
			return err
		}
	}
	n, err := d.in.count(3)
	if err != nil {
		return err
	}
	h := d.out.NewHash()
	var value []byte
	for range n {
		var at int64
		if d.valkey && typ == typeHashExpiringValkey {
			value, at, err = d.valkeyField(value[:0])
		} else {
			value, at, err = d.redisField(earliest)
		}
		if err != nil {
			return err
		}
		if !h.SetWithExpiry(d.field, value, at) {
			return fieldTwice(d.field)
		}
	}
	return d.put(h)
}

// redisField is pair with an expiry before it.
func (d *decoder) redisField(earliest uint64) (value []byte, at int64, err error) {
	since, err := d.in.length()
	if err != nil {
		return nil, 0, err
	}
	if value, err = d.pair(); err != nil || since == 0 {
		return value, keyspace.NoExpire, err
	}
	const latest = uint64(keyspace.MaxFieldExpire)
	if earliest > latest || since-1 > latest-earliest {
		return nil, 0, badFieldExpiry(d.field)
	}
	return value, int64(earliest + since - 1), nil
}

// valkeyField is pair with an expiry behind it. The value is appended to dst, as reading on overwrites it.
func (d *decoder) valkeyField(dst []byte) (value []byte, at int64, err error) {
	if value, err = d.pair(); err != nil {
		return nil, 0, err
	}
	value = large.Append(dst, value)
	ms, err := d.fieldMillis()
	if at = int64(ms); at < keyspace.NoExpire {
		err = badFieldExpiry(d.field)
	}
	return value, at, err
}

func (d *decoder) expiringPackedHash(typ byte) error {
	if typ == typeHashExpiringListpack {
		if _, err := d.fieldMillis(); err != nil {
			return err
		}
	}
	b, err := d.in.str(d.maxString)
	if err != nil {
		return err
	}
	list, err := d.openPacked(typ, b)
	if err != nil {
		return err
	}
	h, digits := d.out.NewHash(), make([]byte, len(d.digits[0]))
	for list.more() {
		field, value, err := d.packedPair(list)
		if err != nil {
			return err
		}
		at, err := packedExpiry(list, field, digits)
		if err != nil {
			return err
		}
		if !h.SetWithExpiry(field, value, at) {
			return fieldTwice(field)
		}
	}
	if err := list.finish(); err != nil {
		return err
	}
	return d.put(h)
}

func packedExpiry(list elements, field, digits []byte) (int64, error) {
	if !list.more() {
		return 0, badFieldExpiry(field)
	}
	text, err := list.next(digits)
	if err != nil {
		return 0, err
	}
	switch at, err := strconv.ParseInt(string(text), 10, 64); {
	case err != nil || at < 0 || at > keyspace.MaxFieldExpire:
		return 0, badFieldExpiry(field)
	case at == 0:
		return keyspace.NoExpire, nil
	default:
		return at, nil
	}
}

func badFieldExpiry(field []byte) error {
	return fmt.Errorf("%w: the expiry of field %s is missing or out of range", ErrCorrupt, quote(field))
}

// expiringHash passes a value of any of these types.
func (s *skim) expiringHash(typ byte) {
	if typ == typeHashExpiring || typ == typeHashExpiringListpack {
		s.skip(8)
	}
	switch {
	case s.valkey && typ == typeHashExpiringValkey:
		s.each(func() { s.str(); s.str(); s.skip(8) })
	case typ == typeHashExpiring, typ == typeHashExpiringRC:
		s.each(func() { s.length(); s.str(); s.str() })
	default:
		s.str()
	}
}

// expiringHash writes field by field whatever the size: Redis's listpack would have to be in the order of
// the expiries, and Redis makes one of this when it loads it.
func (e *encoder) expiringHash(key []byte, h *keyspace.Hash) {
	if e.native == Valkey9 {
		e.valkeyHash(key, h)
		return
	}
	earliest := h.FirstExpiry()
	e.key(typeHashExpiring, key)
	e.out.uint64(uint64(earliest))
	e.out.length(uint64(h.Len()))
	e.expiringFields(h, earliest)
}

func (e *encoder) expiringFields(h *keyspace.Hash, earliest int64) {
	h.EachWithExpiry(func(field, value []byte, at int64) bool {
		if at == keyspace.NoExpire {
			e.out.length(0)
		} else {
			e.out.length(uint64(at - earliest + 1))
		}
		e.out.stored(field)
		e.out.stored(value)
		return e.out.err == nil
	})
}

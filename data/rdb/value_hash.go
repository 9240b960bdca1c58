package rdb

import (
	"fmt"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// hash reads the plain form field by field, so that a hash of any size costs no
// memory beside its own.
func (d *decoder) hash(byte) error {
	n, err := d.in.count(2)
	if err != nil {
		return err
	}
	if f := d.out.FillHash(d.room(n)); f != nil {
		return d.fill(f, n, "field", func(e *keyspace.Elements) error {
			value, err := d.pair()
			if err == nil {
				e.AddField(d.field, value)
			}
			return err
		})
	}
	h := d.out.NewHash()
	for range n {
		value, err := d.pair()
		if err != nil {
			return err
		}
		if !d.out.SetField(h, d.field, value) {
			return fieldTwice(d.field)
		}
	}
	return d.put(h)
}

// pair reads a field into d.field, and its value.
func (d *decoder) pair() (value []byte, err error) {
	field, err := d.in.str(d.maxString)
	if err != nil {
		return nil, err
	}
	d.field = large.Append(d.field[:0], field)
	return d.in.str(d.maxString)
}

// packedHash reads the forms where fields and values take turns in one string.
func (d *decoder) packedHash(typ byte) error {
	b, err := d.in.str(d.maxString)
	if err != nil {
		return err
	}
	list, err := d.openPacked(typ, b)
	if err != nil {
		return err
	}
	h := d.out.NewHash()
	for {
		var field, value []byte
		short := false
		if typ == typeHashListpack {
			field, value, short = d.pairs.shortPair()
		}
		if !short {
			if !list.more() {
				break
			}
			if field, value, err = d.packedPair(list); err != nil {
				return err
			}
		}
		if !d.out.SetField(h, field, value) {
			return fieldTwice(field)
		}
	}
	if err := list.finish(); err != nil {
		return err
	}
	return d.put(h)
}

func (d *decoder) openPacked(typ byte, b []byte) (elements, error) {
	switch typ {
	case typeHashZipmap:
		return openZipmap(b)
	case typeHashZiplist:
		return openZiplist(b)
	}
	return d.pairs.open(b)
}

// packedPair reads a field and its value.
func (d *decoder) packedPair(list elements) (field, value []byte, err error) {
	if field, err = list.next(d.digits[0][:]); err != nil {
		return nil, nil, err
	}
	if !list.more() {
		return nil, nil, fmt.Errorf("%w: the last field has no value", ErrCorrupt)
	}
	value, err = list.next(d.digits[1][:])
	return field, value, err
}

func fieldTwice(field []byte) error {
	return fmt.Errorf("%w: field %s appears twice", ErrCorrupt, quote(field))
}

// A compact hash is written as the listpack that Redis keeps it in, which is
// smaller and compresses as a whole; a large one streams field by field.
func (e *encoder) hash(key []byte, ref keyspace.Ref) {
	h := ref.Hash()
	if h.Expiring() > 0 {
		e.expiringHash(key, h)
		return
	}
	if h.Encoding() == "listpack" {
		e.list.reset()
		h.Each(func(field, value []byte) bool {
			e.list.add(field)
			e.list.add(value)
			return true
		})
		e.key(typeHashListpack, key)
		e.out.str(e.list.bytes())
		return
	}
	e.key(typeHash, key)
	e.out.length(uint64(h.Len()))
	e.fields(h)
}

func (e *encoder) fields(h *keyspace.Hash) {
	h.Each(func(field, value []byte) bool {
		e.out.stored(field)
		e.out.stored(value)
		return e.out.err == nil
	})
}

package rdb

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/library"
)

// Native is a version of the format as another server writes it, without Redoubt's aux fields.
type Native int

// The versions, named after the first server that reads each.
const (
	Redis70 Native = Version
	Redis72 Native = activeVersion
	Redis74 Native = fieldsVersion
	Redis88 Native = releasedVersion
	Valkey9 Native = valkeyVersion
)

// Lacks describes what the version cannot store of a value, or returns "".
func (n Native) Lacks(ref keyspace.Ref) string {
	switch {
	case n < Redis74 && ref.Type() == keyspace.TypeHash && ref.Hash().Expiring() > 0:
		return "hash fields with an expiry"
	case n != Redis88 && ref.Type() == keyspace.TypeStream && ref.Stream().HasDeliveryState():
		return "a stream with idempotent producers or released entries"
	}
	return ""
}

// Write writes a file with the libraries, and with the keys that walk passes to its argument.
//
// Errors: ErrUnsupported for a value that the version Lacks; those of w and walk.
func (n Native) Write(w io.Writer, libraries *library.Set, walk func(func(db int, ref keyspace.Ref) error) error) (size int64, _ error) {
	e := &encoder{out: newOutput(w), native: n}
	if n == Valkey9 {
		e.out.bytes(fmt.Appendf(nil, "%s%03d", valkeyMagic, n))
	} else {
		e.out.bytes(fmt.Appendf(nil, "%s%04d", magic, n))
	}
	e.libraries(libraries)
	selected := -1
	err := walk(func(db int, ref keyspace.Ref) error {
		if db != selected {
			selected = db
			e.out.byte(opSelectDB)
			e.out.length(uint64(db))
		}
		return e.nativeValue(ref)
	})
	if err != nil {
		return 0, err
	}
	return e.end()
}

// Dump encodes a value for that server's RESTORE. Error: ErrUnsupported.
func (n Native) Dump(ref keyspace.Ref) ([]byte, error) {
	var b bytes.Buffer
	e := &encoder{out: &output{w: &b, buf: make([]byte, 0, 4<<10)}, native: n, bare: true}
	if err := e.nativeValue(ref); err != nil {
		return nil, err
	}
	e.out.bytes(binary.LittleEndian.AppendUint16(nil, uint16(n)))
	_ = e.out.flush() // into memory
	return binary.LittleEndian.AppendUint64(b.Bytes(), e.out.crc), nil
}

func (e *encoder) nativeValue(ref keyspace.Ref) error {
	if what := e.native.Lacks(ref); what != "" {
		return fmt.Errorf("%w: version %d cannot store %s", ErrUnsupported, e.native, what)
	}
	if err := e.value(ref.Key(), ref); err != nil {
		return err
	}
	return e.out.err
}

func (n Native) streamType(s *keyspace.Stream) byte {
	switch {
	case s.HasDeliveryState():
		return typeStreamListpacks5
	case n >= Redis72:
		return typeStreamListpacks3
	}
	return typeStreamListpacks2
}

func (e *encoder) valkeyHash(key []byte, h *keyspace.Hash) {
	e.key(typeHashExpiringValkey, key)
	e.out.length(uint64(h.Len()))
	h.EachWithExpiry(func(field, value []byte, at int64) bool {
		e.out.stored(field)
		e.out.stored(value)
		e.out.uint64(uint64(at))
		return e.out.err == nil
	})
}

package rdb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// dumpFooter is the size in bytes of the version and the checksum behind a dump.
const (
	dumpFooter   = 2 + dumpChecksum
	dumpChecksum = 8
)

// dumpers are encoders for dumps: their buffers are larger than most dumps.
var dumpers = sync.Pool{New: func() any { return &encoder{out: newOutput(nil), bare: true} }}

// AppendDump appends the value of ref, without key and expiry, to dst in the form
// of redis-server's DUMP. It gives up once there are more than limit bytes of it; 0 is
// no limit.
//
// Errors: ErrUnsupported for a type that has no writer, ErrTooLarge for the limit.
func AppendDump(dst []byte, ref keyspace.Ref, limit int) ([]byte, error) {
	d, err := BeginDump(ref, limit)
	if err != nil {
		return dst, err
	}
	defer d.Release()
	parts, ok := d.Parts(limit)
	if !ok {
		return dst, errDumpTooLarge
	}
	for _, p := range parts {
		dst = large.Append(dst, p)
	}
	return dst, nil
}

// Restore reads a dump and stores the value under key in db, a database of ks, in the
// place of any, with an expiry in Unix milliseconds or keyspace.NoExpire. After an
// error db is as it was. The dump may be hostile; it takes memory in proportion to what it unpacks to.
//
// Errors: ErrBadDump when version or checksum are not right, otherwise as Load, with
// ErrCorrupt also for a value without elements, which no dump has.
func Restore(dump []byte, ks *keyspace.Keyspace, db *keyspace.DB, key []byte, expire int64) error {
	return restore(dump, ks, db, key, expire, nil)
}

// Supported returns a dump without what Redoubt has no equivalent for, of which skip is told
// with the given database and key: dump itself if there is no such thing, and nil if that is the
// whole value. Dumps of types that cannot have any are not checked.
//
// Errors: those of Restore and of skip.
func Supported(dump []byte, db int, key []byte, skip func(Skipped) error) ([]byte, error) {
	if len(dump) == 0 || dump[0] < typeStreamListpacks4 && dump[0] != typeModule {
		return dump, nil
	}
	ks := keyspace.New(keyspace.Config{Databases: 1})
	aside, whole := ks.NewDB(), true
	err := restore(dump, ks, aside, key, keyspace.NoExpire, func(s Skipped) error {
		s.DB, whole = db, false
		return skip(s)
	})
	if err != nil || whole {
		return dump, err
	}
	ref, ok := aside.Lookup(key)
	if !ok {
		return nil, nil
	}
	return AppendDump(nil, ref, 0)
}

// dumpReader is the state for reading one dump. It is reused, because it is larger than most values.
type dumpReader struct {
	decoder decoder
	input   input
	end     bytes.Reader // empty: nothing follows the input's buffer
}

var dumpReaders = sync.Pool{New: func() any { return new(dumpReader) }}

func (r *dumpReader) release() {
	r.decoder.out.Release()
	*r = dumpReader{}
	dumpReaders.Put(r)
}

func restore(dump []byte, ks *keyspace.Keyspace, db *keyspace.DB, key []byte, expire int64, skip func(Skipped) error) error {
	body, err := dumpBody(dump)
	if err == nil && len(body) == 0 {
		err = fmt.Errorf("%w: it has no value", ErrBadDump)
	}
	if err != nil {
		return err
	}
	r := dumpReaders.Get().(*dumpReader)
	defer r.release()
	r.input = input{r: &r.end, buf: body, end: len(body), size: int64(len(body))}
	d := &r.decoder
	*d = decoder{
		in:        &r.input,
		ks:        ks,
		db:        db,
		out:       db.NewBatch(),
		key:       key,
		expire:    expire,
		maxString: DefaultMaxString,
		skip:      skip,
		number:    max(db.Index(), 0),
	}
	d.info.Version = int(binary.LittleEndian.Uint16(dump[len(body):]))
	d.valkey = isValkeyVersion(d.info.Version)
	typ, err := d.in.byte()
	if err == nil && d.isKeyMetadata(typ) {
		if err = d.keyMetadata(); err == nil {
			typ, err = d.in.byte()
		}
	}
	if err != nil {
		return err
	}
	switch err := d.value(typ); {
	case errors.Is(err, errEmpty):
		return fmt.Errorf("%w: it has no elements", ErrCorrupt)
	case err != nil && !errors.Is(err, errLeftOut):
		return err
	}
	if d.in.offset() != d.in.size {
		return fmt.Errorf("%w: %d bytes after the value", ErrCorrupt, d.in.size-d.in.offset())
	}
	db.Take(d.out, true)
	return nil
}

// PortableDump is a dump that Restore has read as ref, in a version that earlier releases read.
func PortableDump(dump []byte, ref keyspace.Ref) ([]byte, error) {
	switch version := binary.LittleEndian.Uint16(dump[len(dump)-dumpFooter:]); {
	case version > valkeyVersion:
		return withVersion(dump, valkeyVersion), nil
	case version != templateVersion:
		return dump, nil
	case ref.Type() == keyspace.TypeHash:
		return AppendDump(nil, ref, 0)
	}
	return withVersion(dump, releasedVersion), nil
}

// withVersion is a copy of a dump with another footer.
func withVersion(dump []byte, version uint16) []byte {
	b := binary.LittleEndian.AppendUint16(large.Clone(dump[:len(dump)-dumpFooter], len(dump)), version)
	return binary.LittleEndian.AppendUint64(b, updateCRC(0, b))
}

// bufferInput reads b, which nothing follows, without copying it.
func bufferInput(b []byte) *input {
	return &input{r: bytes.NewReader(nil), buf: b, end: len(b), size: int64(len(b))}
}

// dumpBody is a dump without its footer, which has been checked.
func dumpBody(dump []byte) ([]byte, error) {
	n := len(dump) - dumpFooter
	if n < 0 {
		return nil, fmt.Errorf("%w: it has %d bytes", ErrBadDump, len(dump))
	}
	v := binary.LittleEndian.Uint16(dump[n:])
	if v > MaxVersion && !isValkeyVersion(int(v)) {
		return nil, fmt.Errorf("%w: it has version %d, this redoubt reads up to %d", ErrBadDump, v, MaxVersion)
	}
	want := updateCRC(0, dump[:n+2])
	// Redis 8.10 replicates HIMPORT as RESTORE without a checksum.
	if got := binary.LittleEndian.Uint64(dump[n+2:]); got != want && (got != 0 || v != templateVersion) {
		return nil, fmt.Errorf("%w: checksum mismatch: computed CRC %016x, stored %016x", ErrBadDump, want, got)
	}
	return dump[:n:n], nil
}

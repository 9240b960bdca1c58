package rdb

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// Reader reads a file that Save wrote, or a Section, one key at a time and on the caller's goroutine. Libraries and
// shard state go to its keyspace. One call of Select, Walk or Split reads everything, with the errors of Load.
type Reader struct {
	d       *decoder
	section bool // there is neither a header nor a checksum
	piece   int  // Limits.Piece; 0: values are not divided
}

// NewReader reads a file. Its size is negative if unknown.
func NewReader(file io.Reader, size int64, ks *keyspace.Keyspace) *Reader {
	d := newDecoder(file, ks, LoadOptions{Size: size})
	d.partial = true
	return &Reader{d: d}
}

// Info describes the file, once it has been read.
func (r *Reader) Info() *Info { return &r.d.info }

// Select loads the keys that want accepts, and calls loaded after each. The values of other keys are
// skipped without being held in memory, except for the consumer groups of one stream at a time.
func (r *Reader) Select(want func(db int, key []byte) bool, loaded func() error) error {
	r.piece = 0
	return r.LoadPieces(want, nil, loaded)
}

// Walk decodes each key for fn, which must not keep it. It does not notice a key that is there twice.
func (r *Reader) Walk(fn func(db int, ref keyspace.Ref) error) error {
	r.piece = 0
	return r.WalkPieces(func(db int, p keyspace.Piece) error { return fn(db, p.Ref) })
}

// Record is what is known of a key without decoding its value.
type Record struct {
	DB             int
	Key            []byte
	Expires        bool
	ExpiringFields bool
	JSON           bool
	// Delivery is set for a stream that may have delivery state (keyspace.Stream.HasDeliveryState).
	Delivery bool
}

// Split copies each key's record, byte for byte, to the writer that route chooses. It neither holds nor checks values.
func (r *Reader) Split(route func(Record) io.Writer) error {
	d, in := r.d, r.d.in
	var start, end int    // of a record that is all in the buffer; otherwise end is 0
	var head bytes.Buffer // of any other record, up to its value
	begin := func() {
		if s := (skim{b: in.buf[in.pos:in.end]}); s.key() {
			start, end, in.tap = in.pos, in.pos+s.pos, nil
			return
		}
		end = 0
		_ = in.tapTo(&head) // a Buffer does not fail
		head.Reset()
	}
	return r.read(begin, func(typ byte) error {
		to := route(Record{
			DB: d.number, Key: d.key, Expires: d.expire != keyspace.NoExpire,
			ExpiringFields: typ == typeHashExpiring, JSON: typ == typeModule, Delivery: d.delivery != nil,
		})
		if end > 0 {
			in.pos, d.active, d.delivery = end, nil, nil
			_, err := to.Write(in.buf[start:end])
			return err
		}
		_ = in.tapTo(to)
		if _, err := head.WriteTo(to); err != nil {
			return err
		}
		if err := d.skipValue(typ); err != nil {
			return err
		}
		return in.tapTo(nil)
	})
}

// read calls begin wherever a key's record may start, and value when only the value of d.key is left of it.
func (r *Reader) read(begin func(), value func(typ byte) error) (err error) {
	d := r.d
	if r.section {
		err = d.useDB(uint64(d.number))
	} else {
		err = d.header()
	}
	for err == nil {
		if r.section && d.in.offset() == d.in.size {
			return nil
		}
		if !d.withinKey() {
			begin()
		}
		var op byte
		switch op, err = d.in.byte(); {
		case err != nil:
		case op == opEOF:
			if err := d.end(); err != nil {
				return err
			}
			return d.nothingFollows()
		case op >= opSlotImport:
			err = d.record(op)
		default:
			err = r.key(op, value)
		}
	}
	return err
}

func (r *Reader) key(typ byte, value func(typ byte) error) error {
	d := r.d
	key, err := d.in.str(d.maxString)
	if err != nil {
		return fmt.Errorf("read a key: %w", err)
	}
	d.key = large.Append(d.key[:0], key)
	if err := value(typ); err != nil {
		if errors.Is(err, errEmpty) { // Save writes none
			err = fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
		return fmt.Errorf("%w (key %s in database %d)", err, quote(d.key), d.number)
	}
	d.out.Clear()
	d.expire, d.used = keyspace.NoExpire, 0
	return nil
}

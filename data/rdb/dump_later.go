package rdb

import (
	"encoding/binary"
	"fmt"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// Dump is the dump of a value as it was at BeginDump. What takes long is left to Parts, while which the
// keyspace may change: large strings and elements are not looked at before, and there is no checksum yet.
type Dump struct {
	pieces []dumpPiece
	least  int
	limit  int
}

// dumpPiece is bytes of a dump, or a shared string that is yet to be encoded.
type dumpPiece struct {
	b      []byte
	shared bool
}

// BeginDump is the first half of AppendDump, with its errors. The caller releases the Dump.
func BeginDump(ref keyspace.Ref, limit int) (*Dump, error) {
	d := &Dump{limit: limit, least: dumpChecksum}
	e := dumpers.Get().(*encoder)
	out := e.out
	out.dump, out.err = d, nil
	defer func() {
		out.dump, out.buf, e.ref = nil, out.buf[:0], keyspace.Ref{}
		dumpers.Put(e)
	}()
	err := e.value(ref.Key(), ref)
	if err == nil {
		h := ref.Hash()
		version := uint16(VersionFor(h != nil && h.Expiring() > 0))
		switch stream := ref.Type() == keyspace.TypeStream; {
		case stream && e.streamType == typeStreamListpacks3:
			version = activeVersion
		case stream && e.streamType == typeStreamListpacks5:
			version = releasedVersion
		}
		out.bytes(binary.LittleEndian.AppendUint16(nil, version))
		err = out.flush()
	}
	if err != nil {
		d.Release()
		return nil, err
	}
	return d, nil
}

var errDumpTooLarge = fmt.Errorf("%w: the dump of a value", ErrTooLarge)

// write adds a copy of bytes that are encoded.
func (d *Dump) write(p []byte) error {
	if d.least += len(p); d.limit > 0 && d.least > d.limit {
		return errDumpTooLarge
	}
	d.pieces = append(d.pieces, dumpPiece{b: large.Clone(p, 0)})
	return nil
}

// stored is str of a string or an element as it lies in the keyspace.
func (o *output) stored(s []byte) {
	if o.dump == nil || len(s) < large.From {
		o.str(s)
		return
	}
	_ = o.flush() // the error stays in o.err
	large.Share(s)
	o.dump.pieces = append(o.dump.pieces, dumpPiece{s, true})
	if len(s) > maxCompress {
		o.dump.least += len(s)
	}
}

// Least is how many bytes the dump has at least.
func (d *Dump) Least() int { return d.least }

// Most is how many bytes the dump has at most.
func (d *Dump) Most() int {
	n := dumpChecksum
	for _, p := range d.pieces {
		n += stringHeader + len(p.b)
	}
	return n
}

// stringHeader is enough for what precedes a string.
const stringHeader = 32

// Short tells whether Parts takes no time to speak of.
func (d *Dump) Short() bool { return len(d.pieces) == 1 }

// Parts returns the dump in pieces, which are valid until Release; false if they have more than limit
// bytes. 0 is no limit.
func (d *Dump) Parts(limit int) (parts [][]byte, ok bool) {
	size, crc := dumpChecksum, uint64(0)
	add := func(p []byte) {
		parts, size, crc = append(parts, p), size+len(p), updateCRC(crc, p)
	}
	for _, p := range d.pieces {
		if p.shared {
			o := &output{buf: make([]byte, 0, stringHeader)}
			p.b = o.beginStr(p.b)
			add(o.buf)
		}
		if add(p.b); limit > 0 && size > limit {
			return nil, false
		}
	}
	return append(parts, binary.LittleEndian.AppendUint64(nil, crc)), true
}

// Release lets go of what the dump shares with the keyspace.
func (d *Dump) Release() {
	for _, p := range d.pieces {
		if p.shared {
			large.Unshare(p.b)
		}
	}
	d.pieces = nil
}

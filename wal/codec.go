package wal

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"sync"

	"github.com/golang/snappy"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/internal/mem/bufpool"
	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/wal/level"
)

const (
	formatVersion = level.Newest // up to which entries are read
	headerSize    = 56
	identitySize  = 48 // the header up to and including the running checksum
	trailerSize   = 4
	refHeaderSize = 12

	flagSnappy    = 1 << 0
	flagRef       = 1 << 1
	flagEncrypted = 1 << 2
	flagPieces    = 1 << 3

	// compressFrom is the payload size in bytes from which snappy is tried:
	// below it the saving does not pay for the work.
	compressFrom = 256

	// MaxPayload bounds an entry's uncompressed payload in bytes.
	MaxPayload = 1 << 30

	// MostCompressed is by how much a payload becomes shorter at most when it is encoded: snappy's
	// densest element is a copy of 64 bytes in 3.
	MostCompressed = 22

	// Overhead is how many bytes an encoded entry may have beyond its payload.
	Overhead = headerSize + trailerSize
)

var (
	magic      = []byte("RDE")
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// Encode appends e to dst in the layout of the package comment, compressed
// with snappy where that saves at least an eighth. A payload of many megabytes is judged by its
// beginning.
func Encode(dst []byte, e *Entry) []byte {
	if body, encrypted := e.stored(); encrypted {
		return encode(dst, e, uint32(len(body)), body, flagEncrypted)
	}
	z := compressors.Get().(*compressor)
	defer compressors.Put(z)
	body, flags := z.compress(e.Payload)
	return encode(dst, e, uint32(len(e.Payload)), body, flags)
}

// Identity is the prefix of an encoded entry that tells it from every other: its position, time, predecessor and form.
func Identity(encoded []byte) string { return string(encoded[:identitySize]) }

// compressor compresses payloads, all but large ones in the same memory.
type compressor struct{ room []byte }

var compressors = sync.Pool{New: func() any { return new(compressor) }}

// compress returns what is stored for payload, which is valid until the next call.
func (z *compressor) compress(payload []byte) (body []byte, flags byte) {
	most := len(payload) - len(payload)/8
	switch {
	case len(payload) >= large.From:
		if c, ok := large.Compress(payload, most); ok {
			return c, flagSnappy
		}
	case len(payload) >= compressFrom:
		z.room = bufpool.Grow(z.room[:0], snappy.MaxEncodedLen(len(payload)))
		if z.room = snappy.Encode(z.room[:cap(z.room)], payload); len(z.room) <= most {
			return z.room, flagSnappy
		}
	}
	return payload, 0
}

// EncodeRef appends e to dst with its payload stored by reference: r names
// the object that holds Encode(e).
func EncodeRef(dst []byte, e *Entry, r Ref) []byte {
	body := make([]byte, refHeaderSize, refHeaderSize+len(r.Key))
	binary.LittleEndian.PutUint64(body, uint64(r.Size))
	binary.LittleEndian.PutUint32(body[8:], r.CRC)
	return encode(dst, e, uint32(len(e.Payload)), append(body, r.Key...), flagRef)
}

func encode(dst []byte, e *Entry, payloadLen uint32, body []byte, flags byte) []byte {
	start := len(dst)
	var h [headerSize]byte
	copy(h[:], magic)
	h[3] = byte(level.Said(e.Level))
	h[4] = byte(e.Kind)
	h[5] = flags
	le := binary.LittleEndian
	le.PutUint64(h[8:], uint64(e.Epoch))
	le.PutUint64(h[16:], e.Seq)
	le.PutUint64(h[24:], uint64(e.Time))
	le.PutUint64(h[32:], e.Prev)
	le.PutUint64(h[40:], e.Chain)
	le.PutUint32(h[48:], payloadLen)
	le.PutUint32(h[52:], uint32(len(body)))
	dst = large.Grow(dst, headerSize+len(body)+trailerSize)
	dst = large.Append(append(dst, h[:]...), body)
	return le.AppendUint32(dst, large.Checksum(dst[start:], castagnoli))
}

// Decode reads one encoded entry, which must fill b. The result's Payload may
// alias b. Errors: ErrNewerFormat, ErrCorrupt. The running checksum is not
// judged here: Position.Check does, against the entry before.
func Decode(b []byte) (*Entry, error) { return decode(b, large.Decompress) }

// Decoder decodes entries one after the other, in reused memory. The zero value is ready.
type Decoder struct{ payload []byte }

// Decode is the function Decode, except that the payload is valid only until the next call or Release.
func (d *Decoder) Decode(b []byte) (*Entry, error) { return decode(b, d.decompress) }

// Release gives up the Decoder's memory.
func (d *Decoder) Release() {
	bufpool.Put(d.payload)
	d.payload = nil
}

func (d *Decoder) decompress(body []byte, n int) ([]byte, error) {
	if n >= large.From {
		return large.Decompress(body, n)
	}
	d.payload = bufpool.Grow(d.payload, n)
	return snappy.Decode(d.payload[:n], body)
}

// decompressor returns the n bytes of a snappy block.
type decompressor func(body []byte, n int) ([]byte, error)

func decode(b []byte, decompress decompressor) (*Entry, error) {
	if len(b) < 4 || !bytes.Equal(b[:3], magic) {
		return nil, fmt.Errorf("%w: no entry starts here", ErrCorrupt)
	}
	if b[3] > formatVersion {
		if broken.Is(broken.NewerFormat) && len(b) >= headerSize {
			return asEmpty(b), nil
		}
		return nil, fmt.Errorf("%w: entry format %d, this version reads up to %d", ErrNewerFormat, b[3], formatVersion)
	}
	if b[3] == 0 || len(b) < headerSize+trailerSize {
		return nil, fmt.Errorf("%w: %d bytes, format %d", ErrCorrupt, len(b), b[3])
	}
	le := binary.LittleEndian
	if got, want := large.Checksum(b[:len(b)-trailerSize], castagnoli), le.Uint32(b[len(b)-trailerSize:]); got != want {
		return nil, fmt.Errorf("%w: CRC-32C is %08x, expected %08x", ErrCorrupt, got, want)
	}
	if n := uint64(le.Uint32(b[52:])); n != uint64(len(b)-headerSize-trailerSize) {
		return nil, fmt.Errorf("%w: body length %d in %d bytes", ErrCorrupt, n, len(b))
	}
	e := &Entry{
		Level: int(b[3]),
		Kind:  Kind(b[4]),
		Epoch: int64(le.Uint64(b[8:])),
		Seq:   le.Uint64(b[16:]),
		Time:  int64(le.Uint64(b[24:])),
		Prev:  le.Uint64(b[32:]),
		Chain: le.Uint64(b[40:]),
	}
	if e.Kind != KindEffects && !e.Kind.Marker() {
		return nil, fmt.Errorf("%w: entry %d has unknown %v", ErrNewerFormat, e.Seq, e.Kind)
	}
	return e, e.decodeBody(b[5], le.Uint32(b[48:]), b[headerSize:len(b)-trailerSize], decompress)
}

func (e *Entry) decodeBody(flags byte, payloadLen uint32, body []byte, decompress decompressor) error {
	if payloadLen > maxEncrypted || payloadLen > MaxPayload && flags&(flagEncrypted|flagRef|flagPieces) == 0 {
		return fmt.Errorf("%w: entry %d claims a payload of %d bytes", ErrCorrupt, e.Seq, payloadLen)
	}
	if flags == flagPieces && e.Level >= level.Pieces {
		return e.decodePieces(body)
	}
	switch flags {
	case 0:
		e.Payload = body
	case flagEncrypted:
		e.Payload, e.Encrypted = body, true
		if _, err := e.KeyID(); err != nil {
			return err
		}
	case flagSnappy:
		// Checked before allocation: snappy trusts the length in its header.
		if uint64(payloadLen) > MostCompressed*uint64(len(body)+1) {
			return fmt.Errorf("%w: entry %d claims %d bytes from %d of snappy", ErrCorrupt, e.Seq, payloadLen, len(body))
		}
		if n, err := snappy.DecodedLen(body); err != nil || n != int(payloadLen) {
			return fmt.Errorf("%w: entry %d has snappy length %d for a payload of %d: %v", ErrCorrupt, e.Seq, n, payloadLen, err)
		}
		p, err := decompress(body, int(payloadLen))
		if err != nil {
			return fmt.Errorf("%w: entry %d: %v", ErrCorrupt, e.Seq, err)
		}
		e.Payload = p
	case flagRef:
		if len(body) <= refHeaderSize {
			return fmt.Errorf("%w: entry %d has a reference of %d bytes", ErrCorrupt, e.Seq, len(body))
		}
		e.Spill = &Ref{
			Size: int64(binary.LittleEndian.Uint64(body)),
			CRC:  binary.LittleEndian.Uint32(body[8:]),
			Key:  string(body[refHeaderSize:]),
		}
		return nil
	default:
		return fmt.Errorf("%w: entry %d has flags %#x", ErrNewerFormat, e.Seq, flags)
	}
	if len(e.Payload) != int(payloadLen) {
		return fmt.Errorf("%w: entry %d has %d payload bytes, expected %d", ErrCorrupt, e.Seq, len(e.Payload), payloadLen)
	}
	return nil
}

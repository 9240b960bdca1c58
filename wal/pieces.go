package wal

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/internal/mem/large"
)

const (
	piecesBodySize = 16
	// maxEncoded bounds the result of Encode.
	maxEncoded = maxEncrypted + Overhead
)

// Pieces describes an encoded entry that is stored as several values.
type Pieces struct {
	Count int
	Size  int64  // bytes of all pieces
	CRC   uint32 // CRC-32C of their concatenation
}

// Split encodes e and cuts it into pieces of at most size bytes. ref is the encoded
// entry that takes e's place in the log. e.Level must be level.Pieces or higher.
func Split(e *Entry, size int) (ref []byte, pieces [][]byte) {
	whole := Encode(nil, e)
	pieces = slices.Collect(slices.Chunk(whole, size))
	le := binary.LittleEndian
	body := le.AppendUint64(make([]byte, 0, piecesBodySize), uint64(len(whole)))
	body = le.AppendUint32(body, large.Checksum(whole, castagnoli))
	body = le.AppendUint32(body, uint32(len(pieces)))
	return encode(nil, e, uint32(len(e.Payload)), body, flagPieces), pieces
}

// PiecesOf returns the pieces that an encoded entry refers to, or nil if it is not a valid
// reference to pieces. Unlike Decode, it does not read the body of other entries.
func PiecesOf(encoded []byte) *Pieces {
	if len(encoded) < headerSize || encoded[5] != flagPieces {
		return nil
	}
	e, err := Decode(encoded)
	if err != nil {
		return nil
	}
	return e.Pieces
}

func (e *Entry) decodePieces(body []byte) error {
	if len(body) != piecesBodySize {
		return fmt.Errorf("%w: entry %d describes its pieces in %d bytes", ErrCorrupt, e.Seq, len(body))
	}
	le := binary.LittleEndian
	size, count := le.Uint64(body), le.Uint32(body[12:])
	// Readers allocate the size before they have seen a piece.
	if size > maxEncoded || count == 0 || uint64(count) > size {
		return fmt.Errorf("%w: entry %d claims %d bytes in %d pieces", ErrCorrupt, e.Seq, size, count)
	}
	e.Pieces = &Pieces{Count: int(count), Size: int64(size), CRC: le.Uint32(body[8:])}
	return nil
}

// Join returns the entry that e, whose Pieces is set, refers to. whole is the
// concatenation of the pieces; the result may alias it. Errors: ErrCorrupt, ErrNewerFormat.
func Join(e *Entry, whole []byte) (*Entry, error) {
	if crc := large.Checksum(whole, castagnoli); int64(len(whole)) != e.Pieces.Size || crc != e.Pieces.CRC {
		return nil, fmt.Errorf("%w: the pieces of entry %d have %d bytes and CRC-32C %08x, expected %d and %08x",
			ErrCorrupt, e.Seq, len(whole), crc, e.Pieces.Size, e.Pieces.CRC)
	}
	full, err := Decode(whole)
	if err != nil {
		return nil, fmt.Errorf("pieces of entry %d: %w", e.Seq, err)
	}
	if !e.standsFor(full) {
		return nil, fmt.Errorf("%w: the pieces of entry %v hold %v", ErrCorrupt, e.Position(), full.Position())
	}
	return full, nil
}

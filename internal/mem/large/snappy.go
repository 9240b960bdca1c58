package large

import (
	"encoding/binary"
	"errors"

	"github.com/golang/snappy"
)

const (
	// compressPiece is how much is compressed at a time; snappy's blocks of 64 KiB are
	// independent of each other, so the result is the same.
	compressPiece = 1 << 20
	// tryPieces is after how many of them it is judged whether compressing pays.
	tryPieces = 8
)

// Compress returns b in snappy's block format if that takes at most `most` bytes. A large b whose
// first megabytes become hardly shorter is not tried to its end.
func Compress(b []byte, most int) (packed []byte, ok bool) {
	if len(b) < From {
		packed = snappy.Encode(nil, b)
		return packed, len(packed) <= most
	}
	packed = binary.AppendUvarint(Make(0, most), uint64(len(b)))
	var room []byte
	for at := 0; at < len(b); at += compressPiece {
		if at == tryPieces*compressPiece && len(packed) > at-at/16 {
			return nil, false
		}
		part := b[at:min(at+compressPiece, len(b))]
		room = snappy.Encode(room[:cap(room)], part)
		_, head := binary.Uvarint(room)
		if len(packed)+len(room)-head > most {
			return nil, false
		}
		packed = append(packed, room[head:]...)
	}
	return packed, true
}

var errSnappy = errors.New("corrupt snappy block")

// Decompress is snappy.Decode of a block that says that it holds n bytes.
func Decompress(b []byte, n int) ([]byte, error) {
	if n < From {
		return snappy.Decode(nil, b)
	}
	said, head := binary.Uvarint(b)
	if head <= 0 || said != uint64(n) {
		return nil, errSnappy
	}
	out := Make(n, n)
	at := 0
	for b = b[head:]; len(b) > 0; {
		size, offset, next := element(b)
		if next == 0 || size > n-at || offset > at {
			return nil, errSnappy
		}
		if b = b[next:]; offset == 0 {
			if size > len(b) {
				return nil, errSnappy
			}
			Copy(out[at:at+size], b)
			b = b[size:]
			at += size
			continue
		}
		// What is copied may reach into what the copy makes: then it repeats.
		for end := at + size; at < end; {
			at += copy(out[at:end], out[at-offset:at])
		}
	}
	if at != n {
		return nil, errSnappy
	}
	return out, nil
}

// element reads the head of a block's next element: size bytes that follow it, or with an
// offset, that were there before. next is where the head ends; 0: it is none.
func element(b []byte) (size, offset, next int) {
	tag := b[0]
	size = int(tag >> 2)
	if tag&3 == 0 {
		more := max(0, size-59) // bytes of the length
		if len(b) < 1+more {
			return 0, 0, 0
		}
		if more > 0 {
			size = 0
			for i := more; i > 0; i-- {
				size = size<<8 | int(b[i])
			}
		}
		return size + 1, 0, 1 + more
	}
	width := [...]int{1: 2, 2: 3, 3: 5}[tag&3]
	if len(b) < width {
		return 0, 0, 0
	}
	switch tag & 3 {
	case 1:
		size, offset = 4+size&7, int(tag&0xe0)<<3|int(b[1])
	case 2:
		size, offset = 1+size, int(binary.LittleEndian.Uint16(b[1:]))
	case 3:
		size, offset = 1+size, int(binary.LittleEndian.Uint32(b[1:]))
	}
	if offset == 0 {
		return 0, 0, 0
	}
	return size, offset, width
}

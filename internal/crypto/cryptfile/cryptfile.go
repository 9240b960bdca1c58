// Package cryptfile encrypts files of any size so that they can be written and read in passing, and read at any place.
//
// A file is a run of pieces, each 64 KiB of plain text under AES-GCM with its tag behind it; the last one is shorter, and
// may be empty. The nonce is the piece's number in 8 bytes, little-endian, and 4 bytes of zero. So a key is for one
// file, and a file that is cut off ends without a short piece, or with one that does not open.
package cryptfile

import (
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
)

// ErrDamaged: the bytes are not those that were written under this key.
var ErrDamaged = errors.New("decryption failed")

const (
	plainSize  = 64 << 10
	storedSize = plainSize + 16
)

func nonce(piece int64) []byte {
	n := make([]byte, 12)
	binary.LittleEndian.PutUint64(n, uint64(piece))
	return n
}

// open decrypts a piece in place.
func open(key cipher.AEAD, piece int64, stored []byte) ([]byte, error) {
	plain, err := key.Open(stored[:0], nonce(piece), stored, nil)
	if err != nil {
		return nil, fmt.Errorf("%w at byte %d", ErrDamaged, piece*plainSize)
	}
	return plain, nil
}

// Writer encrypts. The file is whole after Close.
type Writer struct {
	to    io.Writer
	key   cipher.AEAD
	piece int64
	buf   []byte
}

// NewWriter begins a file under a key that is used for nothing else.
func NewWriter(to io.Writer, key cipher.AEAD) *Writer {
	return &Writer{to: to, key: key, buf: make([]byte, 0, storedSize)}
}

func (w *Writer) Write(b []byte) (done int, err error) {
	for done < len(b) && err == nil {
		n := min(len(b)-done, plainSize-len(w.buf))
		w.buf = append(w.buf, b[done:done+n]...)
		if done += n; len(w.buf) == plainSize {
			err = w.flush()
		}
	}
	return done, err
}

func (w *Writer) flush() error {
	_, err := w.to.Write(w.key.Seal(w.buf[:0], nonce(w.piece), w.buf, nil))
	w.buf = w.buf[:0]
	w.piece++
	return err
}

// Close writes the last piece. What is written to stays open.
func (w *Writer) Close() error { return w.flush() }

// Size is how many bytes of plain text were written, before Close.
func (w *Writer) Size() int64 { return w.piece*plainSize + int64(len(w.buf)) }

type reader struct {
	from      io.Reader
	key       cipher.AEAD
	piece     int64
	buf, rest []byte
	err       error // behind rest
}

// NewReader decrypts a file from its beginning. It hands out nothing that is not authenticated. Error: ErrDamaged.
func NewReader(from io.Reader, key cipher.AEAD) io.Reader {
	return &reader{from: from, key: key, buf: make([]byte, storedSize)}
}

func (r *reader) Read(b []byte) (int, error) {
	if len(r.rest) == 0 && r.err == nil {
		r.rest, r.err = r.next()
	}
	if len(r.rest) == 0 {
		return 0, r.err
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// next returns a piece, the last one with io.EOF.
func (r *reader) next() ([]byte, error) {
	n, err := io.ReadFull(r.from, r.buf)
	if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
		return nil, err
	}
	plain, err := open(r.key, r.piece, r.buf[:n])
	if r.piece++; err == nil && n < storedSize {
		err = io.EOF
	}
	return plain, err
}

type readerAt struct {
	from io.ReaderAt
	key  cipher.AEAD
	// recent has pieces that were read last: several who read in small steps each find theirs again.
	recent sync.Pool
}

type opened struct {
	piece int64
	plain []byte
}

// NewReaderAt decrypts a file at any place, for any number of goroutines. Error: ErrDamaged.
func NewReaderAt(from io.ReaderAt, key cipher.AEAD) io.ReaderAt {
	return &readerAt{from: from, key: key, recent: sync.Pool{New: func() any { return &opened{-1, make([]byte, storedSize)} }}}
}

func (r *readerAt) ReadAt(b []byte, at int64) (done int, err error) {
	o := r.recent.Get().(*opened)
	for done < len(b) {
		if piece := at / plainSize; piece != o.piece {
			n, err := r.from.ReadAt(o.plain[:storedSize], piece*storedSize)
			if err != nil && err != io.EOF {
				return done, err
			}
			if o.plain, err = open(r.key, piece, o.plain[:n]); err != nil {
				return done, err
			}
			o.piece = piece
		}
		if int(at%plainSize) >= len(o.plain) {
			return done, io.EOF
		}
		n := copy(b[done:], o.plain[at%plainSize:])
		done, at = done+n, at+int64(n)
	}
	r.recent.Put(o)
	return done, nil
}

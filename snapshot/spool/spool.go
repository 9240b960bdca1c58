// Package spool keeps byte sequences that are too large for memory in temporary files.
//
// The files are encrypted and authenticated under keys that exist only in this process. So a killed process leaves
// nothing readable, and a faulty disk cannot change the content unnoticed.
package spool

import (
	"context"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/golang/snappy"

	"github.com/redoubtdb/redoubt/internal/sys/diskspace"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

const (
	// DefaultBlock is a block size at which system calls cost little, and hundreds of spools fit in memory.
	DefaultBlock = 64 << 10
	// fileBlocks is the number of blocks in a file, which is the unit in which disk space is released.
	fileBlocks = 256
)

// Dir makes spools in a directory. It and its spools share buffers, and are for one goroutine.
type Dir struct {
	ctx   context.Context
	path  string
	block int
	space diskspace.Meter

	sealed []byte // a block as it is stored
	plain  []byte // the block that was read last
	cached blockID
}

type blockID struct {
	spool *Spool
	n     int
}

// NewDir uses an existing directory, with blocks of a size in bytes. All I/O fails once ctx has ended.
func NewDir(ctx context.Context, path string, block int) *Dir {
	return &Dir{ctx: ctx, path: path, block: block, space: diskspace.Meter{Dir: path}}
}

// Fork returns a Dir for the same directory, with buffers of its own.
func (d *Dir) Fork() *Dir { return NewDir(d.ctx, d.path, d.block) }

// Spool is a sequence of bytes that grows at its end. It holds less than one block in memory, and no open file.
type Spool struct {
	dir        *Dir
	compressed bool
	key        cipher.AEAD
	files      []file
	blocks     int    // in files
	tail       []byte // after those
}

type file struct {
	path     string
	offsets  []int32 // of its blocks, and of its end
	consumed int     // bytes of content
	dirty    diskspace.Dirty
}

// New returns an empty spool, which the caller closes.
func (d *Dir) New() *Spool { return &Spool{dir: d} }

// NewCompressed is New for content that is worth compressing.
func (d *Dir) NewCompressed() *Spool { return &Spool{dir: d, compressed: true} }

// Size is the number of bytes written.
func (s *Spool) Size() int64 { return int64(s.blocks)*int64(s.dir.block) + int64(len(s.tail)) }

func (s *Spool) Write(p []byte) (done int, err error) {
	for done < len(p) && err == nil {
		n := min(len(p)-done, s.dir.block-len(s.tail))
		s.tail = append(s.tail, p[done:done+n]...)
		if done += n; len(s.tail) == s.dir.block {
			err = s.storeTail()
		}
	}
	return done, err
}

func nonce(block int) []byte {
	return binary.LittleEndian.AppendUint64(make([]byte, 4, 12), uint64(block))
}

func (s *Spool) storeTail() error {
	d := s.dir
	if d.ctx.Err() != nil {
		return context.Cause(d.ctx)
	}
	if s.key == nil {
		s.key = keyring.Ephemeral()
	}
	content := s.tail
	if s.compressed {
		d.sealed = snappy.Encode(d.sealed[:cap(d.sealed)], content)
		content = d.sealed
	}
	d.sealed = s.key.Seal(d.sealed[:0], nonce(s.blocks), content, nil)
	out, err := s.openLast()
	if err != nil {
		return err
	}
	f := &s.files[len(s.files)-1]
	f.offsets = append(f.offsets, f.offsets[len(f.offsets)-1]+int32(len(d.sealed)))
	s.blocks, s.tail = s.blocks+1, s.tail[:0]
	_, err = d.space.Write(out, &f.dirty, d.sealed)
	return errors.Join(err, out.Close())
}

// openLast opens the file to which the next block belongs.
func (s *Spool) openLast() (*os.File, error) {
	if s.blocks%fileBlocks != 0 {
		return os.OpenFile(s.files[len(s.files)-1].path, os.O_WRONLY|os.O_APPEND, 0)
	}
	out, err := os.CreateTemp(s.dir.path, "spool-")
	if err == nil {
		s.files = append(s.files, file{path: out.Name(), offsets: []int32{0}})
	}
	return out, err
}

// ReadAt implements io.ReaderAt, for one goroutine.
func (s *Spool) ReadAt(p []byte, at int64) (int, error) { return s.read(p, at, false) }

// Consuming returns a reader for the last use of the spool. It may read each byte once, in any order, and
// deletes each file that it has read completely.
func (s *Spool) Consuming() io.ReaderAt { return consuming{s} }

type consuming struct{ *Spool }

func (c consuming) ReadAt(p []byte, at int64) (int, error) { return c.read(p, at, true) }

func (s *Spool) read(p []byte, at int64, consume bool) (done int, _ error) {
	for size := int64(s.dir.block); done < len(p); {
		if at >= s.Size() {
			return done, io.EOF
		}
		i := int(at / size)
		block, err := s.load(i)
		if err != nil {
			return done, err
		}
		n := copy(p[done:], block[at%size:])
		done, at = done+n, at+int64(n)
		if consume && i < s.blocks {
			f := &s.files[i/fileBlocks]
			if f.consumed += n; f.consumed == fileBlocks*s.dir.block {
				s.dir.remove(f)
			}
		}
	}
	return done, nil
}

// load returns a block, which is valid until the next load in the Dir.
func (s *Spool) load(n int) ([]byte, error) {
	d := s.dir
	switch {
	case d.ctx.Err() != nil:
		return nil, context.Cause(d.ctx)
	case n == s.blocks:
		return s.tail, nil
	case d.cached == blockID{s, n}:
		return d.plain, nil
	}
	f := &s.files[n/fileBlocks]
	in, err := os.Open(f.path)
	if err != nil {
		return nil, err
	}
	defer in.Close() // only read from
	from, to := f.offsets[n%fileBlocks], f.offsets[n%fileBlocks+1]
	stored := d.sealed[:to-from] // it was written from there
	d.cached = blockID{}
	if _, err = in.ReadAt(stored, int64(from)); err == nil {
		d.plain, err = s.decode(d.plain, stored, n)
	}
	if err != nil {
		return nil, fmt.Errorf("temporary file %s is damaged: %v", f.path, err) // an io.EOF must not pass for the end
	}
	d.cached = blockID{s, n}
	return d.plain, nil
}

func (s *Spool) decode(buf, stored []byte, n int) ([]byte, error) {
	if !s.compressed {
		return s.key.Open(buf[:0], nonce(n), stored, nil)
	}
	packed, err := s.key.Open(stored[:0], nonce(n), stored, nil)
	if err != nil {
		return nil, err
	}
	return snappy.Decode(buf, packed)
}

// Close deletes the content. It is idempotent.
func (s *Spool) Close() {
	for i := range s.files {
		s.dir.remove(&s.files[i])
	}
	s.files, s.blocks, s.tail = nil, 0, nil
}

func (d *Dir) remove(f *file) {
	if f.path != "" {
		_ = os.Remove(f.path) // the directory's owner removes the rest, and reports errors
		f.path = ""
		d.space.Forget(&f.dirty)
	}
}

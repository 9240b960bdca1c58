// Package spool is a pipe whose writer never waits for its reader: what is not read yet lies in
// temporary files. They have no names, so nothing is left of them however the process ends, and
// each is given back once it is read. They are encrypted under a key that exists only in this process.
package spool

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/redoubtdb/redoubt/internal/sys/diskspace"
)

// ErrDisk says that the temporary files cannot be made, written or read.
var ErrDisk = errors.New("temporary file")

// Spool is for one writer and one reader at a time.
type Spool struct {
	dir      string
	fileSize int64

	mu      sync.Mutex
	changed sync.Cond
	files   []*file
	space   diskspace.Meter
	unread  int64
	end     error // what the reader gets after the last byte

	// Each byte is written once and read once, in order, so one key stream covers all files.
	encrypt, decrypt cipher.Stream
	sealed           []byte
}

type file struct {
	*os.File
	read, written int64
	size          int64 // on disk
	dirty         diskspace.Dirty
}

// New returns a Spool with files in dir; "" is the system's temporary directory.
func New(dir string) *Spool {
	s := &Spool{dir: dir, fileSize: 128 << 20, space: diskspace.Meter{Dir: dir}}
	s.changed.L = &s.mu
	key, iv := make([]byte, 32), make([]byte, aes.BlockSize)
	rand.Read(key)
	block, _ := aes.NewCipher(key) // the key's size is valid
	s.encrypt, s.decrypt = cipher.NewCTR(block, iv), cipher.NewCTR(block, iv)
	return s
}

// Write implements io.Writer.
func (s *Spool) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.end != nil {
		return 0, io.ErrClosedPipe
	}
	if len(s.files) == 0 || s.files[len(s.files)-1].written >= s.fileSize {
		f, err := os.CreateTemp(s.dir, "redoubt-import-")
		if err == nil {
			s.files = append(s.files, &file{File: f})
			err = os.Remove(f.Name())
		}
		if err != nil {
			return 0, fmt.Errorf("%w: %w", ErrDisk, err)
		}
	}
	f := s.files[len(s.files)-1]
	s.sealed = append(s.sealed[:0], p...)
	s.encrypt.XORKeyStream(s.sealed, s.sealed)
	if err := s.store(f, s.sealed); err != nil {
		s.end = fmt.Errorf("%w: %w", ErrDisk, err) // the key stream has advanced, so nothing can follow
		s.changed.Signal()
		return 0, s.end
	}
	f.written += int64(len(p))
	f.size = max(f.size, f.written)
	s.unread += int64(len(p))
	s.changed.Signal()
	return len(p), nil
}

// store writes p after what f holds, of which the part that fits into the file's earlier size needs no more space.
func (s *Spool) store(f *file, p []byte) error {
	if f.written == 0 {
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return err
		}
	}
	reused := min(int64(len(p)), f.size-f.written)
	if _, err := s.space.Overwrite(f.File, &f.dirty, p[:reused]); err != nil {
		return err
	}
	_, err := s.space.Write(f.File, &f.dirty, p[reused:])
	return err
}

// Read implements io.Reader. It waits for the writer.
func (s *Spool) Read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.unread == 0 {
		if s.end != nil {
			return 0, s.end
		}
		s.changed.Wait()
	}
	f := s.files[0]
	n, err := f.ReadAt(p[:min(int64(len(p)), f.written-f.read)], f.read)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrDisk, err)
	}
	s.decrypt.XORKeyStream(p[:n], p[:n])
	f.read += int64(n)
	s.unread -= int64(n)
	switch {
	case f.read < f.written:
	case len(s.files) > 1:
		s.space.Forget(&f.dirty)
		f.Close()
		s.files = s.files[1:]
	default: // a reader that keeps up stays within the same few pages
		s.space.Forget(&f.dirty)
		f.read, f.written = 0, 0
	}
	return n, nil
}

// Empty tells whether all that was written is read.
func (s *Spool) Empty() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unread == 0
}

// Finish says that nothing more is written: the reader gets io.EOF after the rest.
func (s *Spool) Finish() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.end == nil {
		s.end = io.EOF
	}
	s.changed.Signal()
}

// Close drops what is unread; reader and writer get io.ErrClosedPipe.
func (s *Spool) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.files {
		f.Close()
	}
	s.files, s.unread, s.end = nil, 0, io.ErrClosedPipe
	s.changed.Signal()
}

package snapshot

import (
	"context"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"

	"github.com/redoubtdb/redoubt/internal/crypto/cryptfile"
	"github.com/redoubtdb/redoubt/internal/sys/diskspace"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

// scratch is a shard's RDB file on the local disk, until it is uploaded. It is always encrypted there: as it will be in
// object storage, or else under a key that ends with the process, so that a killed one leaves nothing to read.
type scratch struct {
	path   string
	key    cipher.AEAD
	header []byte // of a file that is stored as it is; nil: its content is stored
	whole  File   // of such a file, once it is written
}

// newScratch names a shard's file in a directory. Errors: keyring.ErrNotYet and those of keyring.Ring.Refresh.
func (r *Repo) newScratch(ctx context.Context, dir string, shard int) (f *scratch, err error) {
	f = &scratch{path: filepath.Join(dir, fmt.Sprintf("%04d.rdb", shard)), key: keyring.Ephemeral()}
	if !r.o.Encrypt {
		return f, nil
	}
	ring := r.o.Keys.Shard(shard)
	if err := ring.Refresh(ctx); err != nil {
		return nil, err
	}
	f.header, f.key, err = ring.NewFile()
	return f, err
}

// write makes the file of what fill writes, and describes that content.
func (f *scratch) write(fill func(io.Writer) error) (content File, err error) {
	file, err := os.OpenFile(f.path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return content, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	to, wholeSum, contentSum := diskspace.Writer(file), sha256.New(), sha256.New()
	if f.header != nil {
		to = io.MultiWriter(to, wholeSum)
	}
	if _, err := to.Write(f.header); err != nil {
		return content, err
	}
	w := cryptfile.NewWriter(to, f.key)
	if err := fill(io.MultiWriter(w, contentSum)); err != nil {
		return content, err
	}
	content = File{Size: w.Size(), SHA256: hex.EncodeToString(contentSum.Sum(nil))}
	if err := w.Close(); err != nil {
		return content, err
	}
	f.whole.SHA256 = hex.EncodeToString(wholeSum.Sum(nil))
	f.whole.Size, err = file.Seek(0, io.SeekCurrent)
	return content, err
}

// content reads the RDB file in the opened file.
func (f *scratch) content(file *os.File) io.Reader {
	return cryptfile.NewReader(io.NewSectionReader(file, int64(len(f.header)), math.MaxInt64), f.key)
}

// object reads what goes to object storage of the opened file.
func (f *scratch) object(file *os.File) io.ReaderAt {
	if f.header != nil {
		return file
	}
	return cryptfile.NewReaderAt(file, f.key)
}

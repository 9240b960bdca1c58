package stores

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// SaveData copies the data of all members, which must have been killed or stand still,
// as a backup of their disks would. The result is for PutBack and SwapData.
func (e *Etcd) SaveData() string {
	e.t.Helper()
	to := e.t.TempDir()
	for i := range e.members {
		if err := copyDir(filepath.Join(to, filepath.Base(e.members[i].dir)), e.members[i].dir); err != nil {
			e.t.Fatalf("save the data of etcd: %v", err)
		}
	}
	return to
}

// PutBack gives all members, which must have been killed, the data that SaveData has
// copied.
func (e *Etcd) PutBack(saved string) {
	e.t.Helper()
	for i := range e.members {
		dir := e.members[i].dir
		err := os.RemoveAll(dir)
		if err == nil {
			err = copyDir(dir, filepath.Join(saved, filepath.Base(dir)))
		}
		if err != nil {
			e.t.Fatalf("put etcd back: %v", err)
		}
	}
}

// SwapData exchanges the data of all members, which must have been killed, with what
// SaveData has copied: to do it again brings back what they had.
func (e *Etcd) SwapData(saved string) {
	e.t.Helper()
	for i := range e.members {
		dir := e.members[i].dir
		other := filepath.Join(saved, filepath.Base(dir))
		aside := other + ".aside"
		for _, move := range [][2]string{{dir, aside}, {other, dir}, {aside, other}} {
			if err := os.Rename(move[0], move[1]); err != nil {
				e.t.Fatalf("swap the data of etcd: %v", err)
			}
		}
	}
}

// copyDir copies a directory to where there is none. etcd reserves much more room in its
// files than it has written: that stays a hole.
func copyDir(to, from string) error {
	return filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		if d.IsDir() {
			return os.Mkdir(filepath.Join(to, rel), 0o700) // etcd wants it for itself
		}
		return copyFile(filepath.Join(to, rel), path)
	})
}

func copyFile(to, from string) (err error) {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	const block = 64 << 10
	buf, zeros := make([]byte, block), make([]byte, block)
	for at := int64(0); ; {
		n, err := io.ReadFull(in, buf)
		if n > 0 && !bytes.Equal(buf[:n], zeros[:n]) {
			if _, err := out.WriteAt(buf[:n], at); err != nil {
				return err
			}
		}
		at += int64(n)
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return out.Truncate(at)
		case err != nil:
			return err
		}
	}
}

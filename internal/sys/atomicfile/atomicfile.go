// Package atomicfile replaces files so that a reader, also after a crash or a
// power loss, finds either the old content or the new one, never a part.
package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// Write replaces the file at path. The new content is durable when Write returns.
// Of several concurrent writers, one wins.
func Write(path string, data []byte, perm fs.FileMode) error {
	dir := filepath.Dir(path)
	f, err := os.CreateTemp(dir, "."+filepath.Base(path)+"-*")
	if err != nil {
		return err
	}
	if err := commit(f, path, data, perm); err != nil {
		return err
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// Checkpoint is a cheaper Write for a file that one writer replaces often. It does not
// sync the directory, so a power loss may bring back earlier content. Its temporary
// file has a fixed name, so crashes leave at most one behind.
func Checkpoint(path string, data []byte, perm fs.FileMode) error {
	f, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	return commit(f, path, data, perm)
}

// commit fills the temporary file f and renames it to path, or removes it on failure.
func commit(f *os.File, path string, data []byte, perm fs.FileMode) error {
	_, err := f.Write(data)
	if err == nil && perm != 0o600 { // some file systems refuse any chmod
		err = f.Chmod(perm)
	}
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}

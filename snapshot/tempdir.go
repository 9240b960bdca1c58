package snapshot

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/redoubtdb/redoubt/internal/sys/flock"
)

const (
	tempPrefix = "redoubt-snapshot-"
	tempLock   = "lock" // held by the process whose files are in the directory
)

// tempDir makes a directory for files of one run, which done removes. It first removes
// those that killed processes have left behind in the same place.
func tempDir(parent string) (dir string, done func() error, err error) {
	if parent == "" {
		parent = os.TempDir()
	}
	removeLeft(parent)
	return lockedDir(parent, flock.Try)
}

// lockedDir makes a directory and locks it. It starts over if another run's removeLeft gets to the lock first.
func lockedDir(parent string, tryLock func(path string) (*os.File, error)) (dir string, done func() error, err error) {
	for {
		if dir, err = os.MkdirTemp(parent, tempPrefix); err != nil {
			return "", nil, fmt.Errorf("create a temporary directory for the snapshot: %w", err)
		}
		lock, err := tryLock(filepath.Join(dir, tempLock))
		if err == nil {
			if _, err := os.Lstat(lock.Name()); errors.Is(err, os.ErrNotExist) {
				// Another run's removeLeft deleted the directory between the creation of the file and its lock.
				_ = lock.Close()
				continue
			}
			return dir, func() error { return errors.Join(os.RemoveAll(dir), lock.Close()) }, nil
		}
		err = errors.Join(err, os.RemoveAll(dir))
		if !errors.Is(err, flock.ErrHeld) {
			return "", nil, err
		}
	}
}

// removeLeft removes directories whose process is dead. What cannot be removed is another
// user's, or another run is removing it.
func removeLeft(parent string) {
	entries, _ := os.ReadDir(parent)
	for _, e := range entries {
		dir := filepath.Join(parent, e.Name())
		if !e.IsDir() || !strings.HasPrefix(e.Name(), tempPrefix) {
			continue
		}
		// Without a lock file, it belongs to a version that takes no locks, or its owner is removing it.
		if lock, err := flock.TryExisting(filepath.Join(dir, tempLock)); err == nil {
			_ = os.RemoveAll(dir)
			_ = lock.Close()
		}
	}
}

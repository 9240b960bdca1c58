package snapshot

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/redoubtdb/redoubt/internal/sys/flock"
)

// Between the creation of a directory's lock file and its lock, another run may take it for that of a dead process.
func TestTempDirRetriesAfterAConcurrentCleanUp(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(t *testing.T, path string) (*os.File, error){
		"the other run has removed it": func(t *testing.T, path string) (*os.File, error) {
			opened, err := os.Create(path)
			removeLeft(filepath.Dir(filepath.Dir(path)))
			return opened, err
		},
		"the other run holds the lock": func(t *testing.T, path string) (*os.File, error) {
			other, err := flock.Try(path)
			if err != nil {
				t.Fatal(err)
			}
			defer other.Close()
			return flock.Try(path)
		},
	} {
		t.Run(name, func(t *testing.T) {
			parent, tries := t.TempDir(), 0
			dir, done, err := lockedDir(parent, func(path string) (*os.File, error) {
				if tries++; tries == 1 {
					return lose(t, path)
				}
				return flock.Try(path)
			})
			if err != nil || tries != 2 {
				t.Fatalf("after %d tries: %v", tries, err)
			}
			removeLeft(parent)
			if left, _ := filepath.Glob(filepath.Join(parent, "*")); len(left) != 1 || left[0] != dir {
				t.Errorf("%v exist, want %s alone", left, dir)
			}
			if err := done(); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestTempDirReportsOtherLockErrors(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	_, _, err := lockedDir(parent, func(string) (*os.File, error) { return nil, os.ErrPermission })
	if left, _ := os.ReadDir(parent); !errors.Is(err, os.ErrPermission) || len(left) > 0 {
		t.Errorf("%v, and %v are left", err, left)
	}
}

func TestTempDirIsRemovedDuringOtherCleanUps(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	var runs sync.WaitGroup
	for range 4 {
		runs.Go(func() {
			for range 500 {
				_, done, err := tempDir(parent)
				if err == nil {
					err = done()
				}
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	runs.Wait()
}

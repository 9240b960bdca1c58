package atomicfile

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

var writers = map[string]func(string, []byte, fs.FileMode) error{"Write": Write, "Checkpoint": Checkpoint}

func TestReadersNeverSeeAPart(t *testing.T) {
	for name, write := range writers {
		t.Run(name, func(t *testing.T) {
			const size = 1 << 18
			path := filepath.Join(t.TempDir(), "file")
			if err := write(path, make([]byte, size), 0o644); err != nil {
				t.Fatal(err)
			}
			done := make(chan error, 1)
			go func() {
				var err error
				for i := 0; i < 20 && err == nil; i++ {
					err = write(path, bytes.Repeat([]byte{byte(i)}, size), 0o644)
				}
				done <- err
			}()
			for len(done) == 0 {
				if b, err := os.ReadFile(path); err != nil || len(b) != size || bytes.Count(b, b[:1]) != size {
					t.Errorf("read %d bytes, %v", len(b), err)
					break
				}
			}
			if err := <-done; err != nil {
				t.Fatal(err)
			}
			if info, err := os.Stat(path); err != nil || info.Mode() != 0o644 {
				t.Errorf("%v, %v", info, err)
			}
		})
	}
}

func TestFailureLeavesNoTemporaryFile(t *testing.T) {
	for name, write := range writers {
		dir := t.TempDir()
		path := filepath.Join(dir, "directory")
		if err := os.Mkdir(path, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := write(path, []byte("x"), 0o600); err == nil {
			t.Errorf("%s replaced a directory", name)
		}
		if left, _ := os.ReadDir(dir); len(left) != 1 {
			t.Errorf("%s left %v", name, left)
		}
	}
}

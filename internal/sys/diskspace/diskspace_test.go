package diskspace

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestReserve(t *testing.T) {
	t.Setenv(Env, "")
	dir := t.TempDir()
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil {
		t.Fatal(err)
	}
	size := int64(fs.Blocks) * int64(fs.Bsize)
	for name, c := range map[string]struct {
		reserves map[string]int64
		want     int64
	}{
		"none":                {},
		"another file system": {map[string]int64{"/dev": 5}, 0},
		"the largest":         {map[string]int64{dir: 5, filepath.Join(dir, "not", "yet"): 7}, 7},
		"a small disk":        {map[string]int64{dir: size}, size / 4},
	} {
		Reserve(c.reserves)
		if _, got := measure(dir); got != c.want {
			t.Errorf("%s: the reserve is %d, want %d", name, got, c.want)
		}
		m, limited := Meter{Dir: dir}, c.want > 0
		if err := m.grow(1); err != nil {
			t.Errorf("%s: one byte: %v", name, err)
		}
		if err := m.grow(int(size - c.want)); errors.Is(err, syscall.ENOSPC) != limited || (Spare(dir) < math.MaxInt64) != limited {
			t.Errorf("%s: growing into the reserve: %v, with %d bytes to spare", name, err, Spare(dir))
		}
	}
}

func TestOnlyAUsableDirectoryHasFreeSpace(t *testing.T) {
	t.Setenv(Env, "")
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "file"), nil, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]error{"": nil, "file": syscall.ENOTDIR, "missing": syscall.ENOENT} {
		path := filepath.Join(dir, name)
		if err, free := Writable(path), Free(path); !errors.Is(err, want) || (free > 0) != (want == nil) {
			t.Errorf("%q: %v, with %d bytes free", name, err, free)
		}
	}
}

package diskspace

import (
	"errors"
	"math"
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
		if err := m.Grow(1); err != nil {
			t.Errorf("%s: one byte: %v", name, err)
		}
		if err := m.Grow(int(size - c.want)); errors.Is(err, syscall.ENOSPC) != limited || (Spare(dir) < math.MaxInt64) != limited {
			t.Errorf("%s: growing into the reserve: %v, with %d bytes to spare", name, err, Spare(dir))
		}
	}
}

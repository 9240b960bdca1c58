package dev

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/keytest"
)

// writtenIn is how large everything in a directory is, and when it was last written.
func writtenIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	found := map[string]string{}
	if err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil {
			found[path] = fmt.Sprint(info.Size(), info.ModTime())
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return found
}

func TestFromDir(t *testing.T) {
	t.Parallel()
	dir, keys := t.TempDir(), []string{keytest.File(t)}
	old := start(t, Config{Dir: dir, EncryptionKeys: keys, SegmentAge: time.Hour})
	set := func(value string) {
		t.Helper()
		if err := client(t, old, 0).Set(t.Context(), "k", value, 0).Err(); err != nil {
			t.Fatal(err)
		}
	}
	set("right")
	at := time.Now().Truncate(time.Millisecond).Add(time.Millisecond)
	time.Sleep(time.Until(at)) // stamps are whole milliseconds
	set("mistake")

	cfg := Config{Dir: t.TempDir(), From: From{Dir: dir, At: at}}
	if _, err := Start(t.Context(), cfg); !errors.Is(err, masterkey.ErrMissing) {
		t.Fatalf("without the key: %v", err)
	}
	cfg.EncryptionKeys, cfg.From.At = keys, at.Add(-time.Hour)
	if _, err := Start(t.Context(), cfg); !errors.Is(err, snapshot.ErrOutOfReach) {
		t.Fatalf("too early: %v", err)
	}
	cfg.From.At = at // in the directory that the refusals have left
	eventuallyValue(t, client(t, start(t, cfg), 0), false, "k", "right")
	eventuallyValue(t, client(t, old, 0), false, "k", "mistake")

	if err := old.Close(); err != nil {
		t.Fatal(err)
	}
	before := writtenIn(t, dir)
	cfg.Dir = t.TempDir()
	eventuallyValue(t, client(t, start(t, cfg), 0), false, "k", "right")
	if after := writtenIn(t, dir); !maps.Equal(before, after) {
		t.Errorf("the source had %v, and has %v", before, after)
	}
	if _, err := os.Stat(filepath.Join(cfg.Dir, runDir, "source")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the copy is left: %v", err)
	}

	held, err := lock(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	if err := copyStopped(t.Context(), dir, t.TempDir()); !errors.Is(err, ErrLocked) {
		t.Errorf("a dev that is starting is copied: %v", err)
	}
	for want, c := range map[string]Config{
		"stays as it is":             {Dir: dir, From: From{Dir: dir + "/."}},
		"outside of it":              {Dir: dir + "/new", From: From{Dir: dir}},
		"directory of a redoubt dev": {Dir: cfg.Dir, From: From{Dir: t.TempDir()}},
		"need --from-dir":            {Dir: cfg.Dir, From: From{UpTo: 1}},
		"one of them":                {Dir: cfg.Dir, From: From{Dir: dir}, Recover: true},
	} {
		if err := c.check(); !errors.Is(err, ErrConfig) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

package snapshot

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
)

// What was never published goes at once, if its name says that a node was making it.
func TestRemoveUnfinished(t *testing.T) {
	t.Parallel()
	w := gcWorld(t)
	now := time.Now()
	good, left, other := AutomaticName(0, now), AutomaticName(0, now.Add(time.Second)), AutomaticName(1, now)
	w.create(good)
	for _, name := range []string{left, other, "by-hand"} {
		if err := w.store.Put(w.ctx, rdbKey(name, 0), []byte("half"), s3segments.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if n, err := w.repo.RemoveUnfinished(w.ctx, 0); n != 1 || err != nil {
		t.Errorf("%d, %v", n, err)
	}
	keys := w.keys("snapshots/")
	for name, want := range map[string]bool{good: true, left: false, other: true, "by-hand": true} {
		if slices.Contains(keys, rdbKey(name, 0)) != want {
			t.Errorf("%s is there: %v, want %v", name, !want, want)
		}
	}
	if _, err := w.repo.Verify(w.ctx, good, VerifyOptions{}); err != nil {
		t.Error(err)
	}
}

func TestDistance(t *testing.T) {
	t.Parallel()
	w := gcWorld(t)
	d, err := w.repo.Distance(w.ctx, 0)
	if err != nil || d.Newest == nil || d.Newest.Name != "two" || d.Data == 0 || d.Log != 0 || d.Segments != 0 {
		t.Errorf("%+v, %v", d, err)
	}
	if err := w.repo.Remove(w.ctx, "two"); err != nil {
		t.Fatal(err)
	}
	if d, err = w.repo.Distance(w.ctx, 0); err != nil || d.Newest.Name != "one" || d.Log == 0 || d.Segments == 0 {
		t.Errorf("%+v, %v", d, err)
	}
	if d, err = w.repo.Distance(w.ctx, 7); err != nil || d.Newest != nil || d.Log != 0 {
		t.Errorf("no such shard: %+v, %v", d, err)
	}
}

// Files of processes that were killed go with the next run; those of one that works stay.
func TestTempDirsOfTheDead(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	alive, done, err := tempDir(parent)
	if err != nil {
		t.Fatal(err)
	}
	dead, old := filepath.Join(parent, tempPrefix+"dead"), filepath.Join(parent, tempPrefix+"old")
	if err := errors.Join(os.Mkdir(dead, 0o700), os.WriteFile(filepath.Join(dead, tempLock), nil, 0o600), os.WriteFile(filepath.Join(dead, "0000.rdb"), []byte("much"), 0o600), os.Mkdir(old, 0o700)); err != nil {
		t.Fatal(err)
	}
	_, again, err := tempDir(parent)
	if err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]bool{alive: true, dead: false, old: true} {
		if _, err := os.Stat(dir); (err == nil) != want {
			t.Errorf("%s: %v, want it there: %v", dir, err, want)
		}
	}
	if err := errors.Join(done(), again()); err != nil {
		t.Error(err)
	}
	if left, err := os.ReadDir(parent); err != nil || len(left) != 1 {
		t.Errorf("%v, %v", left, err)
	}
}

// A replica whose machine has no memory for the data once more hands its own to another process, which
// checks what it has written piece by piece, and no less.
func TestHandedOnAndCheckedInPieces(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.writeRandom(testRand(5), 300)
	w.seal(300)
	o := w.memory("own")
	read := o.Read
	var spoil func(*Shard)
	o.Read = func(ctx context.Context, out io.Writer) (Shard, error) {
		r, in := io.Pipe()
		go func() {
			in.CloseWithError(SendMemory(in, func(to io.Writer) (Shard, error) {
				s, err := read(ctx, to)
				if spoil != nil {
					spoil(&s)
				}
				return s, err
			}))
		}()
		return ReceiveMemory(r)(ctx, out)
	}
	if _, err := w.repo.CreateFromNode(w.ctx, o); err != nil {
		t.Fatal(err)
	}
	if _, err := w.repo.Verify(w.ctx, "own", VerifyOptions{}); err != nil {
		t.Error(err)
	}
	o.Name, spoil = "spoiled", func(s *Shard) { s.Digest = w.digest[0] }
	if _, err := w.repo.CreateFromNode(w.ctx, o); !errors.Is(err, ErrNotRestorable) {
		t.Errorf("another digest: %v", err)
	}
}

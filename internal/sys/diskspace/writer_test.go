package diskspace

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"syscall"
	"testing"
)

func tempFile(t *testing.T, dir string) *os.File {
	f, err := os.CreateTemp(dir, "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

// disk follows a Pacer by the sizes of its files, and records the peaks.
type disk struct {
	started            map[*os.File]int64
	total              int64 // of started
	queued, mostQueued int64
	calls              int
}

func (d *disk) writeBack(f *os.File, wait bool) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	added := info.Size() - d.started[f]
	d.started[f] = info.Size()
	d.total += added
	d.queued += added
	d.mostQueued = max(d.mostQueued, d.queued)
	d.calls++
	if wait {
		d.queued = 0
	}
	return nil
}

func TestPacerBoundsDirtyAndQueuedBytes(t *testing.T) {
	for name, c := range map[string]struct {
		files, writes, size int
		mostDirty           int64
	}{
		"small writes":     {1, 200, 30 << 10, piece},
		"one large write":  {1, 1, 3 * window, piece},
		"many small files": {100, 400, 60 << 10, maxDirty},
	} {
		t.Run(name, func(t *testing.T) {
			dir, d := t.TempDir(), &disk{started: map[*os.File]int64{}}
			pacer := Pacer{writeBack: d.writeBack}
			files, dirty := make([]*os.File, c.files), make([]Dirty, c.files)
			for i := range files {
				files[i] = tempFile(t, dir)
			}
			p := make([]byte, c.size)
			for i := range c.writes {
				if _, err := pacer.Write(files[i%c.files], &dirty[i%c.files], p); err != nil {
					t.Fatal(err)
				}
				if left := int64((i+1)*c.size) - d.total; left > c.mostDirty {
					t.Fatalf("%d bytes are dirty after write %d", left, i)
				}
			}
			if d.mostQueued > window+2*piece {
				t.Errorf("%d bytes were queued at the disk", d.mostQueued)
			}
		})
	}
}

func TestShortLivedFilesStayOffTheDisk(t *testing.T) {
	d := &disk{started: map[*os.File]int64{}}
	pacer, f, p := Pacer{writeBack: d.writeBack}, tempFile(t, t.TempDir()), make([]byte, piece/2)
	for range 2 * maxDirty / len(p) {
		var dirty Dirty
		_, err := pacer.Write(f, &dirty, p)
		if _, seekErr := f.Seek(0, 0); err != nil || seekErr != nil {
			t.Fatal(err, seekErr)
		}
		pacer.Forget(&dirty)
	}
	if d.calls > 0 {
		t.Errorf("%d writebacks", d.calls)
	}
}

func TestAFailedWritebackFailsTheWrite(t *testing.T) {
	pacer := Pacer{writeBack: func(*os.File, bool) error { return syscall.EIO }}
	if _, err := pacer.Write(tempFile(t, t.TempDir()), new(Dirty), make([]byte, piece)); !errors.Is(err, syscall.EIO) {
		t.Errorf("the write returns %v", err)
	}
}

func TestWriterKeepsTheContent(t *testing.T) {
	t.Setenv(Env, "")
	want := make([]byte, window+piece+1)
	rand.NewChaCha8([32]byte{}).Read(want)
	f := tempFile(t, t.TempDir())
	if n, err := Writer(f).Write(want); n != len(want) || err != nil {
		t.Fatalf("wrote %d bytes: %v", n, err)
	}
	if got, err := os.ReadFile(f.Name()); err != nil || !bytes.Equal(got, want) {
		t.Errorf("read %d other bytes: %v", len(got), err)
	}
}

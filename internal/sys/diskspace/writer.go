package diskspace

import (
	"io"
	"os"
	"path/filepath"
)

const (
	// piece is how much of a file is written back at once. A cloud volume counts that as one operation.
	piece = 256 << 10
	// window is how much is written back between two waits for the disk. Another process's sync can queue behind it,
	// which takes 17 ms at 125 MB/s.
	window = 2 << 20
	// maxDirty is how much may wait for a full piece, in all files of a Pacer. Above it, shorter pieces are written back.
	maxDirty = 16 << 20
)

// Pacer writes files back while they grow, and holds their writer to the disk's speed. It is for one goroutine.
// The zero value is ready for use.
//
// Left alone, the kernel collects up to a tenth of the memory in dirty pages and then submits them all at once. A sync
// of another file on that disk, such as etcd's log, waits behind them.
type Pacer struct {
	dirty     int64 // in all files
	unawaited int64 // written back since the last wait

	writeBack func(f *os.File, wait bool) error // nil: the system's
}

// Dirty counts the bytes of one file whose writeback has not started. The file's owner keeps it, because the file may
// be closed between writes.
type Dirty struct{ bytes int64 }

// Write writes p at the file's offset. It does not make p durable.
func (c *Pacer) Write(f *os.File, d *Dirty, p []byte) (done int, err error) {
	for done < len(p) {
		n, err := f.Write(p[done:min(done+piece, len(p))])
		done += n
		if err != nil {
			return done, err
		}
		if err := c.wrote(f, d, n); err != nil {
			return done, err
		}
	}
	return done, nil
}

func (c *Pacer) wrote(f *os.File, d *Dirty, n int) error {
	d.bytes += int64(n)
	c.dirty += int64(n)
	if d.bytes < piece && c.dirty <= maxDirty {
		return nil
	}

	// A disk serves its queue roughly in order, so waiting for this file also waits for the others.
	c.unawaited += d.bytes
	wait := c.unawaited >= window
	if wait {
		c.unawaited = 0
	}
	c.Forget(d)
	if c.writeBack != nil {
		return c.writeBack(f, wait)
	}
	return writeBack(f, wait)
}

// Forget stops counting the dirty bytes of a file that was deleted, or that is about to be overwritten.
func (c *Pacer) Forget(d *Dirty) {
	c.dirty -= d.bytes
	d.bytes = 0
}

// Meter writes temporary files in a directory, within the budget and through a Pacer. It is for one goroutine.
type Meter struct {
	Dir       string
	pacer     Pacer
	unchecked int64
}

// Write is Pacer.Write for bytes that count against the budget. Error: syscall.ENOSPC, before anything is written.
func (m *Meter) Write(f *os.File, d *Dirty, p []byte) (int, error) {
	if err := m.grow(len(p)); err != nil {
		return 0, err
	}
	return m.pacer.Write(f, d, p)
}

// Overwrite is Write for bytes that replace others, and so take no space.
func (m *Meter) Overwrite(f *os.File, d *Dirty, p []byte) (int, error) { return m.pacer.Write(f, d, p) }

// Forget is Pacer.Forget.
func (m *Meter) Forget(d *Dirty) { m.pacer.Forget(d) }

func (m *Meter) grow(size int) error {
	m.unchecked += int64(size)
	if m.unchecked < step {
		return nil
	}
	err := Check(m.Dir, m.unchecked)
	if err == nil {
		m.unchecked = 0
	}
	return err
}

// Writer writes to a new file through a Meter of its own, for the directory in which the file was created.
func Writer(f *os.File) io.Writer {
	return &writer{file: f, meter: Meter{Dir: filepath.Dir(f.Name())}}
}

type writer struct {
	file  *os.File
	dirty Dirty
	meter Meter
}

func (w *writer) Write(p []byte) (int, error) { return w.meter.Write(w.file, &w.dirty, p) }

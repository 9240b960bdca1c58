package dev

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
)

const (
	// diskReserve is what stays free for etcd, which ends when it cannot write: it allots
	// 64 MiB at a time, and leases are renewed all the time. What is in the head has to go to
	// the objects' folder, too.
	diskReserve = 256 << 20
	// diskLookEvery bounds how often the file system is asked.
	diskLookEvery = 100 * time.Millisecond
)

// disk refuses writes before the directory's disk is full, and takes them again when
// there is room.
type disk struct {
	dir  string
	free func(dir string) (int64, error)

	mu     sync.Mutex
	looked time.Time
	full   error
}

func newDisk(dir string, free func(string) (int64, error)) *disk {
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	if free == nil {
		free = freeBytes
	}
	return &disk{dir: dir, free: free}
}

// refuse is a node.Config's RefuseWrites.
func (d *disk) refuse() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.looked) < diskLookEvery {
		return d.full
	}
	d.looked, d.full = time.Now(), nil
	if n, err := d.free(d.dir); err == nil && n < diskReserve {
		d.full = command.Error(fmt.Sprintf("LOGFULL the disk of %s has %d MiB left, of which %d are kept for what is written already; reads go on, writes resume by themselves when there is room",
			d.dir, n>>20, diskReserve>>20))
	}
	return d.full
}

// begin makes sure that there is room for a directory without data; etcd would panic.
func (d *disk) begin() error {
	if _, err := os.Stat(filepath.Join(d.dir, "etcd")); !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if n, err := d.free(d.dir); err == nil && n < diskReserve {
		return fmt.Errorf("dev: %d MiB are left for new data, which needs %d: %w", n>>20, diskReserve>>20, syscall.ENOSPC)
	}
	return nil
}

// freeBytes is how much a file system takes of who is not root.
func freeBytes(dir string) (int64, error) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return 0, err
	}
	return int64(uint64(s.Bavail) * uint64(s.Bsize)), nil
}

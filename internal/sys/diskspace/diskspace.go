// Package diskspace keeps temporary files from filling or stalling a disk that something else depends on, such as an
// etcd member. Jobs write all of them through a Meter, or a Writer, which has one.
//
// A reserve belongs to a file system, and child processes inherit it. The temporary files of all those processes share
// one budget, the free space above the reserve. The file system does the accounting, so a killed process leaves no
// claim behind. Each writer can overdraw the budget by about 1 MiB. Without a reserve, nothing is refused.
//
// A Meter also keeps few dirty pages, so that the syncs of other processes stay fast (see Pacer). That needs Linux.
//
// A directory of "" is the system's temporary directory.
package diskspace

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"syscall"
)

const (
	// Env passes the reserves to child processes. They do not inherit variables that start with REDOUBT_.
	Env = "TMPDIR_RESERVE"

	// step is how much is written between two checks.
	step = 1 << 20
	// largestShare is the divisor of a file system's size that caps its reserve.
	largestShare = 4
)

// Reserve sets the bytes that stay free on the file systems of some directories, which need not exist yet.
// If several share a file system, the largest reserve applies, up to a quarter of its size.
func Reserve(bytes map[string]int64) {
	text, _ := json.Marshal(bytes)   // strings and numbers
	_ = os.Setenv(Env, string(text)) // JSON has no NUL
}

// device identifies the file system that has a path, or would have it.
func device(path string) uint64 {
	var stat syscall.Stat_t
	for syscall.Stat(path, &stat) != nil && path != filepath.Dir(path) {
		path = filepath.Dir(path)
	}
	return uint64(stat.Dev)
}

// measure returns a reserve of 0 if there is none, or if the free space is unknown.
func measure(dir string) (free, reserve int64) {
	var reserves map[string]int64
	var fs syscall.Statfs_t
	if json.Unmarshal([]byte(os.Getenv(Env)), &reserves) != nil || syscall.Statfs(dir, &fs) != nil {
		return 0, 0
	}
	for path, bytes := range reserves {
		if device(path) == device(dir) {
			reserve = max(reserve, bytes)
		}
	}
	return int64(fs.Bavail) * int64(fs.Bsize), min(reserve, int64(fs.Blocks)*int64(fs.Bsize)/largestShare)
}

// Spare returns what is left of the budget in a directory. It can be negative, and is math.MaxInt64 without a reserve.
func Spare(dir string) int64 {
	free, reserve := measure(cmp.Or(dir, os.TempDir()))
	if reserve == 0 {
		return math.MaxInt64
	}
	return free - reserve
}

// Writable reports why this process cannot create files in a directory, or nil.
func Writable(dir string) error {
	const writeAndSearch = 0o3
	return syscall.Access(cmp.Or(dir, os.TempDir())+"/.", writeAndSearch) // the suffix excludes a file
}

// Free is Spare that also counts the free space of a directory without a reserve. It is 0 unless that is Writable.
func Free(dir string) int64 {
	var fs syscall.Statfs_t
	if Writable(dir) != nil || syscall.Statfs(dir, &fs) != nil {
		return 0
	}
	return min(int64(fs.Bavail)*int64(fs.Bsize), Spare(dir))
}

// InMemory reports whether the files in a directory take memory.
func InMemory(dir string) bool {
	const tmpfsMagic = 0x01021994
	var fs syscall.Statfs_t
	return syscall.Statfs(dir, &fs) == nil && fs.Type == tmpfsMagic
}

// Check refuses size more bytes in a directory if they exceed the budget. Error: syscall.ENOSPC.
func Check(dir string, size int64) error {
	dir = cmp.Or(dir, os.TempDir())
	if free, reserve := measure(dir); reserve > 0 && size >= step && size > free-reserve {
		return fmt.Errorf("%w: temporary files need at least %d MiB more in %s, which has %d MiB free and keeps %d MiB in reserve",
			syscall.ENOSPC, size>>20, dir, free>>20, reserve>>20)
	}
	return nil
}

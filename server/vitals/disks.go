package vitals

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/sys/diskspace"
	"github.com/redoubtdb/redoubt/server/home"
)

// MeasureDisks returns each file system of a server's directory once.
func MeasureDisks(dir home.Dir) (disks []wire.Disk) {
	type mount struct {
		device   uint64
		readOnly bool
	}
	var seen []mount
	mountInfo, _ := os.ReadFile("/proc/self/mountinfo") // only Linux has it

	for _, name := range []string{"", home.Etcd, home.Temp, home.Agent} {
		var file unix.Stat_t
		var system unix.Statfs_t
		path := dir.Path(name)
		err := unix.Stat(path, &file)
		if err == nil {
			err = unix.Statfs(path, &system)
		}
		if name == home.Etcd && errors.Is(err, fs.ErrNotExist) { // a worker has none
			continue
		}
		if err != nil {
			disks = append(disks, wire.Disk{Path: path, Error: err.Error()})
			continue
		}

		m := mount{device: uint64(file.Dev)}
		m.readOnly = errors.Is(diskspace.Writable(path), unix.EROFS) || readOnlyAfterError(string(mountInfo), m.device)
		if slices.Contains(seen, m) {
			continue
		}
		seen = append(seen, m)
		blockSize := int64(system.Bsize)
		disks = append(disks, wire.Disk{Path: path, Free: int64(system.Bavail) * blockSize, Total: int64(system.Blocks) * blockSize, ReadOnly: m.readOnly})
	}
	return disks
}

// readOnlyAfterError reports whether ext4 has stopped writing to a device. Recent kernels leave such a file system
// mounted read-write, and show its state only in its options.
func readOnlyAfterError(mountInfo string, device uint64) bool {
	id := fmt.Sprintf("%d:%d", unix.Major(device), unix.Minor(device))
	for line := range strings.Lines(mountInfo) {
		fields := strings.Fields(line)
		if len(fields) > 2 && fields[2] == id {
			options := strings.Split(fields[len(fields)-1], ",")
			return slices.Contains(options, "emergency_ro")
		}
	}
	return false
}

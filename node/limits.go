package node

import (
	"bytes"
	"math"
	"os"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/redoubtdb/redoubt/node/internal/server"
	"github.com/redoubtdb/redoubt/s3segments"
)

// reservedFiles is how many open files are kept from clients: a node that has
// none left for etcd loses its lease. It includes s3segments.MinConnections.
const reservedFiles = 128 + server.ExtraFiles

// mostClients is how many clients the limit on open files leaves room for.
func mostClients() int64 {
	var l unix.Rlimit
	// Go has raised the soft limit to the hard one when the program began.
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &l); err != nil {
		return math.MaxInt32
	}
	return clientsWithin(uint64(l.Cur))
}

// clientsWithin is how many clients may be connected when so many files may be
// open.
func clientsWithin(files uint64) int64 {
	reserved := uint64(reservedFiles + s3segments.MaxConnections(files) - s3segments.MinConnections)
	return int64(max(1, min(files, math.MaxInt32)-min(files, reserved)))
}

// unknownMemory is taken for the memory of a machine that does not tell.
const unknownMemory = 4 << 30

// AvailableMemory is how many bytes this process may use: the machine's memory, or less
// if a cgroup (of a container or a systemd unit) or GOMEMLIMIT says so.
func AvailableMemory() int64 {
	limit, _ := cgroupMemory(os.DirFS("/"))
	return min(machineMemory("MemTotal:"), limit, softLimit())
}

// machineMemory is a field of /proc/meminfo in bytes, or unknownMemory.
func machineMemory(field string) int64 {
	meminfo, _ := os.ReadFile("/proc/meminfo")
	if n := memoryField(meminfo, field); n > 0 {
		return n
	}
	return unknownMemory
}

// memoryField reads a line such as "MemTotal:       24034232 kB" of a file of the kernel's; 0 if
// it is not there.
func memoryField(file []byte, name string) int64 {
	for line := range bytes.Lines(file) {
		f := bytes.Fields(line)
		if len(f) < 2 || string(f[0]) != name {
			continue
		}
		n, err := strconv.ParseInt(string(f[1]), 10, 64)
		if err != nil {
			return 0
		}
		if len(f) > 2 {
			n <<= 10
		}
		return n
	}
	return 0
}

// Package memlimit reports how much memory this process may use and how much is free, according to the machine,
// its cgroups and GOMEMLIMIT. It also keeps Go's heap within that: the runtime knows neither the memory in arenas nor
// maxmemory, and by default lets the heap double between collections.
//
// Its state is per process, not per node. All functions are safe for concurrent use.
package memlimit

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
)

// unknownMemory is assumed if the machine does not report its memory.
const unknownMemory = 4 << 30

// Available is how many bytes this process may use: the machine's memory, or less
// if a cgroup (of a container or a systemd unit) or GOMEMLIMIT says so.
func Available() int64 {
	limit, _ := cgroupMemory(os.DirFS("/"))
	return min(machineMemory("MemTotal:"), limit, softLimit())
}

// Free estimates how much memory a child process could take, on the machine and within the
// limits of the cgroups that both are in.
func Free() int64 {
	_, free := cgroupMemory(os.DirFS("/"))
	return max(0, min(free, machineMemory("MemAvailable:")))
}

// Private is the resident memory of a process that the kernel cannot reclaim; 0 if that is unknown.
func Private(pid int) int64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	return memoryField(status, "RssAnon:")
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

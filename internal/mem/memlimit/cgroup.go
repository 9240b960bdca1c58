package memlimit

import (
	"bytes"
	"io/fs"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
)

// cgroupFiles names the memory controller's files and memory.stat fields in one version of cgroups.
type cgroupFiles struct{ limit, used, inactiveFile, activeFile, mappedFile string }

var (
	cgroupV1 = cgroupFiles{"memory.limit_in_bytes", "memory.usage_in_bytes", "total_inactive_file", "total_active_file", "total_mapped_file"}
	cgroupV2 = cgroupFiles{"memory.max", "memory.current", "inactive_file", "active_file", "file_mapped"}
)

// cgroup is a directory of the memory controller, relative to the file system's root.
type cgroup struct {
	dir string
	cgroupFiles
}

// cgroupMemory returns the lowest memory limit among this process's cgroup and its ancestors, and the
// least that is still free under any of them. Both are math.MaxInt64 without a limit. Containers
// and systemd's MemoryMax= set such limits. root is the root of the file system.
func cgroupMemory(root fs.FS) (limit, free int64) {
	limit, free = math.MaxInt64, math.MaxInt64
	membership, _ := fs.ReadFile(root, "proc/self/cgroup")
	mounts, _ := fs.ReadFile(root, "proc/self/mountinfo")
	for _, g := range memoryCgroups(string(membership), string(mounts)) {
		read := func(name string) []byte {
			b, _ := fs.ReadFile(root, path.Join(g.dir, name))
			return bytes.TrimSpace(b)
		}
		most, err := strconv.ParseInt(string(read(g.limit)), 10, 64)
		if err != nil || most <= 0 { // "max" means no limit
			continue
		}
		stat := read("memory.stat")
		// Version 1 also reports the limits of ancestors that a container cannot see.
		if inherited := memoryField(stat, "hierarchical_memory_limit"); inherited > 0 {
			most = min(most, inherited)
		}
		limit = min(limit, most)
		if used, err := strconv.ParseInt(string(read(g.used)), 10, 64); err == nil {
			// The kernel reclaims the page cache before it kills. Mapped files are running programs.
			cache := memoryField(stat, g.inactiveFile) + max(0, memoryField(stat, g.activeFile)-memoryField(stat, g.mappedFile))
			free = min(free, most-max(0, used-cache))
		}
	}
	return limit, free
}

// memoryCgroups returns a process's cgroups and their visible ancestors, given the contents of its
// /proc files cgroup and mountinfo. The usual mount points are always included, because a container
// has its own cgroup there whatever those files say.
func memoryCgroups(membership, mountinfo string) []cgroup {
	own := map[cgroupFiles]string{}
	for line := range strings.Lines(membership) {
		switch f := strings.SplitN(strings.TrimSuffix(line, "\n"), ":", 3); { // id:controllers:path
		case len(f) < 3:
		case f[1] == "":
			own[cgroupV2] = f[2]
		case slices.Contains(strings.Split(f[1], ","), "memory"):
			own[cgroupV1] = f[2]
		}
	}
	groups := []cgroup{{"sys/fs/cgroup", cgroupV2}, {"sys/fs/cgroup/memory", cgroupV1}}
	for line := range strings.Lines(mountinfo) {
		version, mounted, mountPoint, ok := parseCgroupMount(line)
		below, inside := strings.CutPrefix(own[version]+"/", strings.TrimSuffix(mounted, "/")+"/")
		if !ok || !inside || slices.Contains(strings.Split(below, "/"), "..") {
			continue
		}
		for dir := path.Join("/", below); ; dir = path.Dir(dir) {
			if g := (cgroup{path.Join("/", mountPoint, dir)[1:], version}); !slices.Contains(groups, g) {
				groups = append(groups, g)
			}
			if dir == "/" {
				break
			}
		}
	}
	return groups
}

var mountEscapes = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// parseCgroupMount parses a line of mountinfo. If it may be a mount of the memory controller, it
// returns which cgroup is mounted, and where.
func parseCgroupMount(line string) (version cgroupFiles, mounted, mountPoint string, ok bool) {
	before, after, _ := strings.Cut(line, " - ")
	mount, system := strings.Fields(before), strings.Fields(after) // id parent device root point ... - type source options
	switch {
	case len(mount) < 5 || len(system) < 3:
		return version, "", "", false
	case system[0] == "cgroup2":
		version = cgroupV2
	case system[0] == "cgroup" && slices.Contains(strings.Split(system[2], ","), "memory"):
		version = cgroupV1
	default:
		return version, "", "", false
	}
	return version, mountEscapes.Replace(mount[3]), mountEscapes.Replace(mount[4]), true
}

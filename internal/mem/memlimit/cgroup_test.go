package memlimit

import (
	"math"
	"path"
	"testing"
	"testing/fstest"
)

const (
	mountV2 = "25 1 8:1 / / rw - ext4 /dev/sda1 rw\n35 24 0:30 / /sys/fs/cgroup rw,nosuid shared:9 - cgroup2 cgroup2 rw,nsdelegate\n"
	mountV1 = "37 36 0:33 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n40 36 0:36 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n" +
		"46 36 0:42 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n"
	unitV2 = "0::/system.slice/redoubt.service\n"
	unitV1 = "4:memory:/system.slice/redoubt.service\n1:cpu:/\n0::/system.slice/redoubt.service\n"
)

func TestCgroupMemory(t *testing.T) {
	const unit, slice, none = "system.slice/redoubt.service/", "system.slice/", math.MaxInt64
	type files = map[string]string // below /sys/fs/cgroup
	for name, c := range map[string]struct {
		membership, mounts string
		files              files
		limit, free        int64
	}{
		"no cgroups": {"", "", nil, none, none},
		"no limit":   {unitV2, mountV2, files{unit + "memory.max": "max\n", unit + "memory.current": "5\n"}, none, none},
		"a unit":     {unitV2, mountV2, files{unit + "memory.max": "1000\n", unit + "memory.current": "300\n"}, 1000, 700},
		"its slice": {unitV2, mountV2, files{
			unit + "memory.max": "max\n", slice + "memory.max": "800\n", slice + "memory.current": "300\n"}, 800, 500},
		"a slice that others fill": {unitV2, mountV2, files{
			unit + "memory.max": "1000\n", unit + "memory.current": "300\n", slice + "memory.max": "5000\n", slice + "memory.current": "4900\n"}, 1000, 100},
		"another unit": {unitV2, mountV2, files{slice + "other.service/memory.max": "10\n"}, none, none},
		"page cache": {unitV2, mountV2, files{
			unit + "memory.max": "1000\n", unit + "memory.current": "1000\n", unit + "memory.stat": "file_mapped 50\ninactive_file 200\nactive_file 300\n"}, 1000, 450},
		"a container":                  {"0::/\n", mountV2, files{"memory.max": "1000\n", "memory.current": "300\n"}, 1000, 700},
		"a container without /proc":    {"", "", files{"memory.max": "1000\n"}, 1000, none},
		"outside the cgroup namespace": {"0::/../other\n", mountV2, files{"other/memory.max": "10\n"}, none, none},
		"a space in the mount point": {"0::/a:b\n", `35 24 0:30 / /sys/fs/cgroup/my\040groups rw - cgroup2 none rw`,
			files{"my groups/a:b/memory.max": "1000\n"}, 1000, none},
		"version 1, a unit": {unitV1, mountV1, files{
			"memory/" + unit + "memory.limit_in_bytes": "1000\n", "memory/" + unit + "memory.usage_in_bytes": "300\n",
			"memory/" + unit + "memory.stat": "total_inactive_file 100\n", "memory/memory.limit_in_bytes": "9223372036854771712\n"}, 1000, 800},
		"version 1, its slice": {unitV1, mountV1, files{"memory/" + slice + "memory.limit_in_bytes": "800\n"}, 800, none},
		"version 1, a unit in a container": {"4:memory:/docker/abc/unit\n", "40 36 0:36 /docker/abc /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory\n",
			files{"memory/memory.limit_in_bytes": "1000\n", "memory/unit/memory.limit_in_bytes": "600\n"}, 600, none},
		"version 1, a hidden parent": {"4:memory:/\n", mountV1, files{
			"memory/memory.limit_in_bytes": "9223372036854771712\n", "memory/memory.stat": "hierarchical_memory_limit 900\n"}, 900, none},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.membership)}, "proc/self/mountinfo": {Data: []byte(c.mounts)}}
		for file, content := range c.files {
			root["sys/fs/cgroup/"+file] = &fstest.MapFile{Data: []byte(content)}
		}
		if limit, free := cgroupMemory(root); limit != c.limit || free != c.free {
			t.Errorf("%s: limit %d, free %d; want %d and %d", name, limit, free, c.limit, c.free)
		}
	}
}

func FuzzMemoryCgroups(f *testing.F) {
	f.Add(unitV1, mountV1)
	f.Add(unitV2, mountV2)
	f.Add("0::../x\n", "1 1 1 a .. - cgroup2 a b")
	f.Fuzz(func(t *testing.T, membership, mountinfo string) {
		for _, g := range memoryCgroups(membership, mountinfo) {
			if dir := "/" + g.dir; path.Clean(dir) != dir || g.limit == "" {
				t.Errorf("%+v", g)
			}
		}
	})
}

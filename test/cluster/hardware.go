package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	memoryCgroups = "/sys/fs/cgroup/memory"
	// The kernel writes dirty pages back from the root cgroup, so only a rule there covers all of a device's traffic.
	// Each rule names one device, and ends with it.
	throttleRules = "/sys/fs/cgroup/blkio/blkio.throttle."

	loopControl          = "/dev/loop-control"
	loopAdd, loopRemove  = 0x4C80, 0x4C81 // LOOP_CTL_ADD and LOOP_CTL_REMOVE
	firstLoop, loopLimit = 1000, 2000     // far from the numbers that other programs get
)

// Hardware limits the memory and the disk's throughput of a Host. It is a memory cgroup and a loop device with ext4,
// both created for that host alone. Create it outside the namespaces, so that it is removed however they end.
type Hardware struct {
	Cgroup string // a directory
	Device string
}

// CheckHardware returns why this process cannot create Hardware, or nil.
func CheckHardware() error {
	if os.Geteuid() != 0 {
		return errors.New("it needs root, for its cgroups and loop devices")
	}
	for _, path := range []string{memoryCgroups + "/memory.limit_in_bytes", throttleRules + "write_bps_device", loopControl} {
		if _, err := os.Stat(path); err != nil {
			return fmt.Errorf("it needs Linux with loop devices, and the memory and blkio controllers of cgroup v1: %w", err)
		}
	}
	return nil
}

// NewHardware takes sizes in bytes. The disk reads and writes at most diskRate bytes per second each, and its image
// takes only the space that was written.
func NewHardware(t testenv.TB, memory, diskSize, diskRate int64) Hardware {
	t.Helper()
	must(t, CheckHardware())
	return Hardware{Device: newDisk(t, diskSize, diskRate), Cgroup: newCgroup(t, memory)}
}

// newCgroup creates a cgroup below this process's own, whose limits therefore still apply.
func newCgroup(t testenv.TB, memory int64) (dir string) {
	t.Helper()
	membership, err := os.ReadFile("/proc/self/cgroup")
	must(t, err)
	own := regexp.MustCompile(`(?m)^\d+:memory:(.*)$`).FindSubmatch(membership)
	if own == nil {
		t.Fatalf("this process is in no memory cgroup:\n%s", membership)
	}

	dir, err = os.MkdirTemp(filepath.Join(memoryCgroups, string(own[1])), "redoubt-")
	must(t, err)
	t.Cleanup(func() {
		// Killed processes take a moment to leave.
		testenv.Eventually(t, Patience, dir+" is removed", func(context.Context) error { return os.Remove(dir) })
	})
	must(t, os.WriteFile(filepath.Join(dir, "memory.limit_in_bytes"), fmt.Append(nil, memory), 0))
	must(t, os.WriteFile(filepath.Join(dir, "memory.swappiness"), []byte("0"), 0))
	return dir
}

func newDisk(t testenv.TB, size, rate int64) (device string) {
	t.Helper()
	image := filepath.Join(t.TempDir(), "ext4")
	must(t, os.WriteFile(image, nil, 0o600))
	must(t, os.Truncate(image, size))
	// Otherwise the kernel would initialize these during the measurements.
	system(t, "mkfs.ext4", "-q", "-m", "0", "-E", "lazy_itable_init=0,lazy_journal_init=0", image)

	device = addLoopDevice(t)
	// With direct I/O, the image has no second page cache that would absorb writes.
	system(t, "losetup", "--direct-io=on", device, image)
	t.Cleanup(func() { system(t, "losetup", "--detach", device) })

	number, err := os.ReadFile(filepath.Join("/sys/block", filepath.Base(device), "dev"))
	must(t, err)
	for _, rule := range []string{"read_bps_device", "write_bps_device"} {
		must(t, os.WriteFile(throttleRules+rule, fmt.Appendf(nil, "%s %d", strings.TrimSpace(string(number)), rate), 0))
	}
	return device
}

// addLoopDevice creates a device instead of taking a free one, so that no later user inherits its throttle.
func addLoopDevice(t testenv.TB) (device string) {
	t.Helper()
	control, err := os.OpenFile(loopControl, os.O_RDWR, 0)
	must(t, err)
	t.Cleanup(func() { control.Close() })

	for number := firstLoop; number < loopLimit; number++ {
		err := unix.IoctlSetInt(int(control.Fd()), loopAdd, number)
		if errors.Is(err, unix.EEXIST) {
			continue
		}
		must(t, err)

		device = fmt.Sprint("/dev/loop", number)
		t.Cleanup(func() {
			// It is busy until the last namespace that has mounted it is gone.
			testenv.Eventually(t, Patience, device+" is removed", func(context.Context) error {
				return unix.IoctlSetInt(int(control.Fd()), loopRemove, number)
			})
		})
		return device
	}
	t.Fatalf("the loop devices %d to %d all exist", firstLoop, loopLimit)
	return ""
}

// PIDs returns the processes that run on the hardware.
func (hw Hardware) PIDs() (pids []int, _ error) {
	list, err := os.ReadFile(filepath.Join(hw.Cgroup, "cgroup.procs"))
	if err != nil {
		return nil, err
	}
	for word := range strings.FieldsSeq(string(list)) {
		pid, err := strconv.Atoi(word)
		if err != nil {
			return nil, err
		}
		pids = append(pids, pid)
	}
	return pids, nil
}

// OOMKills returns how many processes the kernel has killed for lack of the hardware's memory.
func (hw Hardware) OOMKills() (int, error) {
	control, err := os.ReadFile(filepath.Join(hw.Cgroup, "memory.oom_control"))
	if err != nil {
		return 0, err
	}
	_, count, _ := strings.Cut(string(control), "\noom_kill ")
	return strconv.Atoi(strings.TrimSpace(count))
}

// TrimDisk returns the free blocks of a host on Hardware to the file system that has its image.
func (h *Host) TrimDisk(t testenv.TB) {
	t.Helper()
	system(t, "sync", "--file-system", h.disk) // blocks are free only once their release is committed
	system(t, "fstrim", h.disk)
}

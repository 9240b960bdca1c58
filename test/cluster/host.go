package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const diskSize = "size=4g" // a limit; tmpfs takes only the memory that its files need

// Host is the hardware of a Machine on a Network: a network namespace, and a disk that all hosts mount at the same path.
type Host struct {
	Address string

	t       testenv.TB
	network *Network
	holder  string // the PID of an idle process that keeps the namespaces
	link    string // the router's interface to it
	disk    string // as the router sees it
	cgroup  string // that of its Hardware, if it has any
}

// NewHost adds a host on which nothing runs yet.
func (n *Network) NewHost() *Host {
	n.t.Helper()
	if n.RealDisks {
		return n.newHost()
	}
	return n.newHost("-t", "tmpfs", "-o", diskSize, "disk")
}

// newHost takes the arguments with which mount finds the disk. Without any, the disk is a directory.
func (n *Network) newHost(source ...string) *Host {
	t := n.t
	t.Helper()
	h := &Host{t: t, network: n, disk: t.TempDir()}
	if len(source) > 0 {
		system(t, slices.Concat([]string{"mount"}, source, []string{h.disk})...)
		t.Cleanup(func() { system(t, "umount", "--lazy", h.disk) })
	}
	holder := testenv.Start(t, testenv.Command{Name: "host", Path: "unshare", Args: []string{
		"--net", "--mount", "sh", "-ec", `mount --bind "$0" "$1"; ip link set lo up; echo booted; exec sleep infinity`, h.disk, n.mountPoint,
	}})
	awaitLog(t, holder, 0, "booted")
	h.holder = strconv.Itoa(holder.PID())
	h.link = "host" + h.holder
	n.ip("link add name " + h.link + " up type veth peer name eth0 netns " + h.holder)
	if n.IPv6 {
		must(t, os.WriteFile("/proc/sys/net/ipv6/conf/all/forwarding", []byte("1"), 0)) // that of the private namespace
		n.ip("address add " + assignment(router6, h.link))
		// The router asks for its neighbors from a link-local address, and the automatic one takes seconds to be usable.
		n.ip("address add " + assignment("fe80::1/64", h.link))
	}
	h.ChangeAddress()
	return h
}

// enter returns the command line that runs another on the host. Linux divides CPU time among sessions, so in its
// own session a server's snapshots, which have the lowest priority, do not wait for other hosts.
func (h *Host) enter(command ...string) []string {
	line := slices.Concat([]string{"setsid", "nsenter", "--target", h.holder, "--net", "--mount"}, command)
	if h.cgroup == "" {
		return line
	}
	return slices.Concat([]string{"sh", "-ec", `echo $$ >"$0/cgroup.procs"; exec "$@"`, h.cgroup}, line)
}

// ChangeAddress gives the host a new address. Nothing answers at the old one.
func (h *Host) ChangeAddress() {
	h.t.Helper()
	h.Address = h.network.newAddress()
	const script = `ip address flush dev eth0; ip address add $0; ip link set eth0 up; ip route replace default via $1 dev eth0 onlink`
	system(h.t, h.enter("sh", "-ec", script, assignment(h.Address, "eth0"), h.network.gateway())...)
	h.network.ip("route add " + h.Address + " dev " + h.link + " src " + h.network.gateway())
}

// TakeAddress gives the host a floating IP address, and routes that to it.
func (h *Host) TakeAddress(address string) {
	h.t.Helper()
	system(h.t, h.enter(strings.Fields("ip address replace "+assignment(address, "eth0"))...)...)
	h.network.ip("route replace " + address + " dev " + h.link + " src " + h.network.gateway())
}

// pids returns all of the host's processes.
func (h *Host) pids() (pids []int) {
	h.t.Helper()
	own, err := os.Readlink("/proc/" + h.holder + "/ns/net")
	must(h.t, err)
	entries, err := os.ReadDir("/proc")
	must(h.t, err)
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil || e.Name() == h.holder {
			continue
		}
		if ns, _ := os.Readlink("/proc/" + e.Name() + "/ns/net"); ns == own {
			pids = append(pids, pid)
		}
	}
	return pids
}

// These are prefixes for Processes.
const (
	EtcdMember = "server etcd"
	Supervisor = "server --"
)

// Processes returns the host's processes whose arguments begin with one of the prefixes. Each must match some.
func (h *Host) Processes(prefixes ...string) (found []int) {
	h.t.Helper()
	for _, prefix := range prefixes {
		matching := slices.DeleteFunc(h.pids(), func(pid int) bool {
			line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // it may have exited
			return !strings.HasPrefix(strings.Join(strings.Split(string(line), "\x00")[1:], " "), prefix)
		})
		if len(matching) == 0 {
			h.t.Fatalf("no process %q runs on %s", prefix, h.Address)
		}
		found = append(found, matching...)
	}
	return found
}

// signal sends a signal to the host's processes, and counts them.
func (h *Host) signal(sig syscall.Signal) (count int) {
	h.t.Helper()
	for _, pid := range h.pids() {
		if syscall.Kill(pid, sig) == nil {
			count++
		}
	}
	return count
}

// Freeze pauses all of the host's processes.
func (h *Host) Freeze() { h.signal(syscall.SIGSTOP) }

// Thaw resumes them.
func (h *Host) Thaw() { h.signal(syscall.SIGCONT) }

func (h *Host) powerOff() {
	h.t.Helper()
	h.Freeze() // no process may react to the death of another
	testenv.Eventually(h.t, Patience, "the host is off", func(context.Context) error {
		if n := h.signal(syscall.SIGKILL); n > 0 {
			return fmt.Errorf("%d processes are left", n)
		}
		return nil
	})
}

// SaveDisk writes a crash-consistent image of the disk as a tar file. It omits the copy of the program, which a server
// makes at every start.
func (h *Host) SaveDisk(image string) {
	h.t.Helper()
	h.Freeze()
	defer h.Thaw()
	tar := testenv.Command{Name: "tar", Path: "tar", Args: []string{"-C", h.disk, "--sparse", "--exclude", home.Engines, "-cf", image, "."}}
	testenv.Eventually(h.t, Patience, "the disk is copied", func(context.Context) error {
		if out, code := Run(h.t, tar); code != 0 { // a system call may still have been in progress
			return fmt.Errorf("tar: %s", out)
		}
		return nil
	})
}

// WipeDisk empties the disk of a host that is off.
func (h *Host) WipeDisk() {
	h.t.Helper()
	must(h.t, os.RemoveAll(filepath.Join(h.disk, machineDir)))
}

// RestoreDisk replaces the disk of a host that is off with an image.
func (h *Host) RestoreDisk(image string) {
	h.t.Helper()
	h.WipeDisk()
	system(h.t, "tar", "-C", h.disk, "-xf", image)
}

// FillDisk leaves no free space until the returned function is called.
func (h *Host) FillDisk() (free func()) {
	h.t.Helper()
	var fs syscall.Statfs_t
	must(h.t, syscall.Statfs(h.disk, &fs))
	const slack = 128 << 20 // for files that grow before the disk has shrunk
	resize := func(size string) { system(h.t, "mount", "--options-mode", "ignore", "-o", "remount,"+size, h.disk) }
	resize(fmt.Sprint("size=", (fs.Blocks-fs.Bfree)*uint64(fs.Bsize)+slack))
	filler, err := os.Create(filepath.Join(h.disk, "filler"))
	must(h.t, err)
	defer filler.Close()
	for block := make([]byte, 1<<20); err == nil; {
		_, err = filler.Write(block)
	}
	return func() {
		must(h.t, os.Remove(filler.Name()))
		resize(diskSize)
	}
}

package cluster

import (
	"os"
	"path/filepath"
)

// CachedDisk is an ext4 file system on a loop device, in place of a Host's tmpfs. Its image has only what was synced or
// written back, as a real disk does. Mounting it needs a process that was started by IsolateAsRoot.
type CachedDisk struct {
	host  *Host
	image string
}

// CanCutPower reports whether this process may mount a CachedDisk.
func CanCutPower() bool { return os.Getenv(isolatedVar) == asRoot }

// UseCachedDisk moves the files of a host that is off to a CachedDisk.
func (h *Host) UseCachedDisk() CachedDisk {
	h.t.Helper()
	if !CanCutPower() {
		h.t.Fatalf("a power cut needs root, for its loop device")
	}
	d := CachedDisk{h, filepath.Join(h.t.TempDir(), "ext4")}
	system(h.t, "mkfs.ext4", "-q", "-d", h.disk, d.image, "2G")
	// Both mounts share one loop device. A periodic commit of the journal would hide a missing sync.
	system(h.t, "mount", "-o", "loop,commit=600", d.image, h.disk)
	system(h.t, h.enter("mount", "-o", "loop,commit=600", d.image, h.network.mountPoint)...)
	return d
}

// DropUnsynced completes a power cut after the host's processes were killed. What survives returns to the host's tmpfs.
func (d CachedDisk) DropUnsynced() {
	h, t := d.host, d.host.t
	t.Helper()
	canary, survivor, files := filepath.Join(h.disk, "unsynced"), d.image+".cut", d.image+".tar"
	must(t, os.WriteFile(canary, []byte("lost"), 0o600))
	system(t, "cp", "--sparse=always", d.image, survivor) // before umount flushes the cache
	system(t, h.enter("umount", "--lazy", h.network.mountPoint)...)
	system(t, "umount", "--lazy", h.disk)

	system(t, "mount", "-o", "loop", survivor, h.disk) // replays the journal
	if text, _ := os.ReadFile(canary); len(text) > 0 {
		t.Fatalf("an unsynced write has survived the power cut")
	}
	system(t, "tar", "-C", h.disk, "--sparse", "-cf", files, machineDir)
	system(t, "umount", "--lazy", h.disk)
	h.RestoreDisk(files)
	for _, path := range []string{d.image, survivor, files} {
		must(t, os.Remove(path))
	}
}

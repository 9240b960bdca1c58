package home

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

const originalFile = Run + "/original"

// fingerprint changes when the state is saved, it or etcd's data is copied, or the machine boots.
// A copy cannot keep a file's ctime.
func (d Dir) fingerprint() (string, error) {
	var stat, etcd unix.Stat_t
	_ = unix.Stat(d.Path(Etcd), &etcd) // a worker has none
	err := unix.Stat(d.Path(stateFile), &stat)
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // only Linux has it
	return fmt.Sprintf("%d %d %d %s", stat.Ino, stat.Ctim.Nano(), etcd.Ctim.Nano(), boot), err
}

// MarkOriginal records that the saved state is current.
func (d Dir) MarkOriginal() error {
	text, err := d.fingerprint()
	if err != nil || d.IsOriginal() {
		return err
	}
	return d.Write(originalFile, []byte(text))
}

// IsOriginal reports whether the state is the very file that MarkOriginal has seen since the machine booted.
func (d Dir) IsOriginal() bool {
	marked, _ := os.ReadFile(d.Path(originalFile)) // then it differs
	text, err := d.fingerprint()
	return err == nil && text == string(marked)
}

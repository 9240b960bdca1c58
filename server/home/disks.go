package home

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdembed"
	"github.com/redoubtdb/redoubt/internal/sys/diskspace"
)

const (
	// EtcdMember has all of the member's data. It is moved and deleted instead of Etcd, which may be a mount point.
	EtcdMember = Etcd + "/member"
	// EtcdNew is the data directory of an etcd that is being founded.
	EtcdNew = Etcd + "/new"
	// AsidePrefix starts the name of a data directory that was set aside.
	AsidePrefix = Etcd + ".aside-"

	// raftLogReserve holds 30 s of writes at full speed, after which etcd purges its log.
	raftLogReserve = 1 << 30
	// stateReserve is for the server's state, its certificates and the nodes' logs.
	stateReserve = 256 << 20
)

// Asides returns the paths of the etcd data that was set aside.
func (d Dir) Asides() (paths []string, err error) {
	for _, parent := range []string{string(d), d.Path(Etcd)} {
		entries, unread := os.ReadDir(parent)
		if !errors.Is(unread, fs.ErrNotExist) {
			err = errors.Join(err, unread)
		}
		for _, e := range entries {
			if strings.HasPrefix(e.Name(), AsidePrefix) {
				paths = append(paths, filepath.Join(parent, e.Name()))
			}
		}
	}
	return paths, err
}

// ReserveSpace keeps the temporary files of this process and its children from filling the server's disks. A quarter
// of etcd's quota holds all log heads at their limits.
func (d Dir) ReserveSpace(s Settings) {
	quota := cmp.Or(int64(s.EtcdQuota), etcdembed.DefaultQuota)
	diskspace.Reserve(map[string]int64{string(d): stateReserve, d.Path(Etcd): raftLogReserve + quota/4})
}

// eraseOldEtcds deletes all etcd data but the member's.
func (d Dir) eraseOldEtcds() error {
	paths, err := d.Asides()
	for _, path := range append(paths, d.Path(EtcdNew), d.Path(Etcd+".new")) { // the last is from earlier versions
		err = errors.Join(err, os.RemoveAll(path))
	}
	return err
}

// erase is os.RemoveAll, except that an empty mount point may remain.
func erase(path string) error {
	err := os.RemoveAll(path)
	if left, unread := os.ReadDir(path); unread == nil && (len(left) == 0 || len(left) == 1 && left[0].Name() == "lost+found") {
		return nil
	}
	return err
}

package member

import (
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	etcdwal "go.etcd.io/etcd/server/v3/storage/wal"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
)

func TestEtcdDataIsSetAsideUntilTheRemoval(t *testing.T) {
	preallocated := etcdwal.SegmentSizeBytes
	etcdwal.SegmentSizeBytes = 1 << 20 // containers have a small /dev/shm
	defer func() { etcdwal.SegmentSizeBytes = preallocated }()
	for _, ownDisk := range []bool{false, runtime.GOOS == "linux"} {
		dir, log := home.Dir(t.TempDir()), slog.New(slog.DiscardHandler)
		disk := dir.Path(home.Etcd)
		if ownDisk { // a link stands in for a mount
			var err error
			disk, err = os.MkdirTemp("/dev/shm", "etcd-")
			must(t, err)
			defer os.RemoveAll(disk)
			must(t, os.Symlink(disk, dir.Path(home.Etcd)))
		}
		self := roster.Machine{ID: "id", Name: "a", Address: "127.0.0.1", EtcdPort: 1}
		for earlier := range 2 {
			_, err := Found(t.Context(), dir, self, roster.View{Generation: earlier + 1, Machines: []roster.Machine{self}}, log)
			must(t, err)
			_, err = os.Stat(filepath.Join(disk, "member", "wal"))
			must(t, err)
			if asides, err := dir.Asides(); err != nil || len(asides) != earlier {
				t.Fatalf("own disk %v: set aside %q, %v, want %d", ownDisk, asides, err, earlier)
			}
		}
		must(t, os.Mkdir(dir.Path(home.Temp), 0o700))
		if old, err := ReadOldDisks(t.Context(), dir); err != nil || len(old) != 1 || old[0].Error != "" {
			t.Errorf("own disk %v: a recovery reads %+v, %v", ownDisk, old, err)
		}
		must(t, dir.Retire())
		asides, err := dir.Asides()
		must(t, err)
		if left, err := os.ReadDir(disk); err != nil || len(left)+len(asides) > 0 {
			t.Errorf("own disk %v: the removal has left %v and %q, %v", ownDisk, left, asides, err)
		}
	}
}

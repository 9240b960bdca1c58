package member

import (
	"context"

	"github.com/redoubtdb/redoubt/jobs/recovery/etcddisk"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
)

// ReadOldDisks returns the log heads in the etcd data that this machine has set aside.
func ReadOldDisks(ctx context.Context, dir home.Dir) (disks []rescue.Disk, _ error) {
	paths, err := dir.Asides()
	for _, path := range paths {
		if etcddisk.Exists(path) {
			disks = append(disks, etcddisk.Read(ctx, path, dir.Path(home.Temp)))
		}
	}
	return disks, err
}

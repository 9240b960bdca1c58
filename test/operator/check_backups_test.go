package operator

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"syscall"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
)

// backup is a snapshot of cluster shop that the control plane owns.
type backup struct {
	writes   []write // acknowledged before it was requested
	restored state   // its objects and etcd's generation when it was last restored
}

// newBackup returns the name for a backup that is about to be requested.
func (w *world) newBackup() string {
	name := w.newName("backup")
	w.backups[name] = &backup{writes: w.ledger.acknowledged()}
	return name
}

// availableBackups omits the final snapshots of deleted clusters, which are no backups of shop.
func (w *world) availableBackups() (names []string) {
	w.await(healthCheck, "the backups are listed", func(ctx context.Context) error {
		return w.east.withAPI(func(api *apiclient.Client) error {
			all, err := api.Snapshots.List(ctx)
			for _, s := range all {
				var status spec.SnapshotStatus
				if json.Unmarshal(s.Status, &status) == nil && status.Status == "available" && !s.Spec.Temporary {
					names = append(names, s.Spec.Name)
				}
			}
			return err
		})
	})
	return names
}

// checkBackups restores each available backup into a new cluster. Unless all is set, it skips one whose objects and
// etcd are those from which it was restored before.
func (w *world) checkBackups(all bool) {
	m, unlisted := w.east.reachable(), maps.Clone(w.backups)
	for _, name := range w.availableBackups() {
		delete(unlisted, name)
		b := w.backups[name]
		if b == nil {
			b = &backup{} // a recovery may bring back one that was deleted
		}
		now := w.east.objects()
		maps.DeleteFunc(now, func(key, _ string) bool { return !strings.Contains(key, "/"+name+"/") })
		if now["generation"] = fmt.Sprint(m.State().View.Generation); !all && maps.Equal(now, b.restored) {
			continue
		}
		target := w.newName("restored")
		line := fmt.Sprintf("cluster create %s --snapshot-name %s --acl-name shop --wait %s", target, name, small)
		if r := w.execute(m, line, patience, syscall.SIGINT); r.code != 0 {
			w.violate(backupsCheck, "%s$ redoubt %s\n%s", m.Name, line, r.out)
		}
		if lost := w.missing(w.east, target, b.writes); len(lost) > 0 {
			w.violate(backupsCheck, "%s lacks %s", name, describe(lost))
		}
		w.plainly(m, "cluster delete %s --skip-final-snapshot --wait", target)
		b.restored = now
	}
	for name := range unlisted {
		w.violate(backupsCheck, "%s was not deleted, but is no longer available", name)
	}
}

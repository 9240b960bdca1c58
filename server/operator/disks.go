package operator

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
)

// diskTimeout is how long a server has to read its old etcd data.
const diskTimeout = 10 * time.Minute

// OldDisks returns the log heads in the etcd data that the servers have set aside, and the names of the servers that
// cannot be asked. It changes nothing.
func (in *Installation) OldDisks(ctx context.Context) (all []rescue.Disk, skipped []string) {
	s, _ := in.Survey(ctx)
	again, _ := in.peers.Survey(ctx, s.View) // one slow answer must not cost a disk
	for _, m := range s.Machines {
		_, up := s.Statuses[m.ID]
		_, upAgain := again.Statuses[m.ID]
		var disks []rescue.Disk
		var err error
		switch {
		case m.ID == in.State.Self.ID:
			disks, err = member.ReadOldDisks(ctx, in.Dir)
		case up || upAgain:
			asking, cancel := context.WithTimeout(ctx, diskTimeout)
			disks, err = peer.OldDisks.Call(asking, in.peers, m, peer.None{})
			cancel()
		default:
			skipped = append(skipped, m.Name)
		}
		if err != nil {
			disks = []rescue.Disk{{Name: "the old etcd data", Error: err.Error()}}
		}
		for _, d := range disks {
			d.Name += " on server " + m.Name
			all = append(all, d)
		}
	}
	return all, skipped
}

package gigabytes

import (
	"context"
	"errors"
	"os"
	"testing"

	"github.com/redoubtdb/redoubt/server/home"
)

// startWest installs the second region, with one server for the standby and one for a new cluster.
func (s *site) startWest(t *testing.T) {
	t.Cleanup(func() { must(t, os.RemoveAll(s.westS3.ObjectPath("prod"))) })
	masterKey := s.east.servers[0].Dir.Path(home.MasterKey)
	s.west = startRegion(t, s.plan, "west", s.West, s.westS3, mirrorFlags(t, s.eastS3), "--encryption-key", "file:"+masterKey)
	s.west.noteIdleMemory(t)

	t.Cleanup(func() {
		west := s.west
		s.west = nil
		for _, server := range west.servers {
			server.Host.TrimDisk(t)
		}
		if s.hasStandby {
			s.east.run(t, "standby detach --cluster shop")
		}
		s.east.run(t, "cluster update shop --mirror-store none --wait")
	})
}

// pair starts the mirror and the standby, and returns when the standby has all earlier writes.
func (s *site) pair(t *testing.T) {
	const marker = applicationPrefix + "before-the-mirror"
	must(t, s.east.dial(t, "shop").Set(t.Context(), marker, 1, 0).Err())
	s.east.run(t, "cluster update shop --mirror-store other --wait")
	s.west.run(t, "standby create --cluster shop --mirror-store other --num-replicas-per-shard 0 --node-memory %d", nodeMemory(s.Size, 1))
	s.hasStandby = true

	standby := s.west.dial(t, "shop")
	s.west.await(t, "the standby has caught up", func(ctx context.Context) error {
		found, err := standby.Exists(ctx, marker).Result()
		if err == nil && found == 0 {
			return errors.New("it lacks the last write")
		}
		return err
	})
}

func createStandby(tr *trial) {
	tr.needShop(tr.t)
	tr.measure(tr.pair)
	tr.compare(tr.west.dial(tr.t, "shop"))
}

// seedFromMirror restores in the west, whose bucket has only what the mirror has copied.
func seedFromMirror(shards int) func(*trial) {
	return func(tr *trial) {
		tr.needShop(tr.t)
		if !tr.hasStandby {
			tr.pair(tr.t)
		}
		tr.seed(tr.west, shards, "--restore-from shop --acl-name "+username, "shop")
	}
}

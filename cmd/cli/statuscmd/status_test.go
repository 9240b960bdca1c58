package statuscmd

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/cmd/cli/clitest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

// A stalled node is listed with its last reported state, and not as a second primary.
func TestStatusOfDeposedPrimary(t *testing.T) {
	s := admin.ShardStatus{Nodes: []admin.NodeStatus{{ID: "n1", Role: "primary"}, {ID: "n2", Role: "primary"}}, Leader: &admin.LeaderStatus{}}
	s.Leader.ID = "n2"
	var out strings.Builder
	if err := printShard(&out, &admin.Status{Cluster: "shop"}, &s, time.Now()); err != nil {
		t.Fatal(err)
	}
	clitest.WantContains(t, "status", out.String(), "n1    deposed", "n2    primary")
}

func TestDescribeMigration(t *testing.T) {
	got := describeMigration(admin.Migration{
		Slots: slot.SetOf(slot.Split(4)[0]), Target: 2, Phase: etcdfence.MoveCopying, Attempts: 2, StalledSeconds: 90,
		MoveProgress: etcdfence.MoveProgress{Keys: 1, TotalKeys: 5, Bytes: 10, TotalBytes: 50, Waiting: "no bucket"},
	})
	clitest.WantContains(t, "the migration", got, "4096 (0-4095) from shard 0 to shard 2: copying, 1 of 5 keys, 10 B of 50 B, attempt 2, no progress for ", "; waiting: no bucket")
}

package bucketkeys

import "testing"

func TestOnlyOwnObjectsAreOfTheCluster(t *testing.T) {
	for _, c := range []struct {
		cluster, snapshot bool
		keys              []string
	}{
		{true, true, []string{Manifest("a"), SnapshotFile("a", 12), "aside/repair/snapshots/a/0000.rdb"}},
		{true, false, []string{
			Segments(0) + "1-2-3.seg", DataKey(1, 2), Mirrored(0), Tombstone(3), "snapshots/_damage/0000-0000000001.json", "gc/plan.json",
			"aside/x/recovery-0000.json", "aside/x/shards/0000/segments/a", "pair/01.json", "pair/report.json", "pair/levels/east/15",
			"mirror/heartbeat-0000000007.json", "pair/report-0000000001.json", "checks/ABCDEFGHIJKLMNOPQRSTUVWXYZ/read/object",
			"mirror/heartbeat.json", "mirror/profile.json", "mirror/catalog/1", "mirror/staged/a/b", "mirror/control/state/1", "mirror/_server/revisions/1",
		}},
		{false, false, []string{
			"dump.rdb", "nested/shards/0000/segments/a", "snapshots/a/notes.txt", "snapshots/_damage/notes.json",
			"gc/shards/0000/mirrored.json", "mirror/snapshots/a/manifest.json", "pair/notes.json",
		}},
	} {
		for _, key := range c.keys {
			if OfCluster(key) != c.cluster || OfSnapshot(key) != c.snapshot {
				t.Errorf("%s: of the cluster %t, of a snapshot %t", key, OfCluster(key), OfSnapshot(key))
			}
		}
	}
}

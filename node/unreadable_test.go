package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
	"github.com/redoubtdb/redoubt/test/badobjects"
)

func TestUnreadableStorageIsReplacedFromMemory(t *testing.T) {
	for _, nodes := range []int{1, 2} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			simulate(t, func(t *testing.T, s simulated) {
				bad := new(badobjects.Transport)
				store := s.storeBehind(bad, &bad.Next)
				begin := func(id string) (*Node, func()) {
					cfg := s.config(id)
					cfg.Store, cfg.SegmentAge = store, time.Second
					cfg.Snapshots.ScrubInterval, cfg.Snapshots.ScrubRate = 5*time.Second, scrub.DefaultRate
					return beginNode(t, cfg)
				}
				n, stop := begin("n1")
				waitRole(t, n, RolePrimary)
				stopReplica := func() {}
				if nodes > 1 {
					_, stopReplica = begin("n2")
					awaitTrue(t, "the replica", func() bool { return canTakeOver(n.replicas(), "n2") })
				}
				s.ask(n, "SET counter 41")
				var segment string
				awaitTrue(t, "the seal", func() bool {
					st, err := n.shard.State(t.Context())
					segment = st.Sealed.Segment
					return err == nil && st.Sealed.Seq == st.Tail
				})

				bad.Break(segment, badobjects.Unavailable)
				time.Sleep(2 * time.Minute)
				records, _ := scrub.Read(t.Context(), n.cfg.Etcd, "c")
				saved, err := snapshot.Open(store, "c", snapshot.Options{}).List(t.Context())
				if st := records.Shards[0]; len(saved) != 1 || len(st.Damage) != 1 || st.Critical() {
					t.Fatalf("want one snapshot, have %v (%v): %+v", saved, err, st)
				}
				stopReplica()
				stop()

				// With the log gone too, a node has to wait for that snapshot instead of exiting.
				bad.Break(saved[0].Manifest.Shards[0].RDB.Key, badobjects.Archived)
				if err := store.Delete(t.Context(), segment); err != nil {
					t.Fatal(err)
				}
				n, _ = begin("n3")
				time.Sleep(20 * time.Second)
				bad.Heal()
				waitRole(t, n, RolePrimary)
				if got := s.ask(n, "INCR counter"); !strings.HasPrefix(got, ":42") {
					t.Errorf("after the restart: %q", got)
				}
			})
		})
	}
}

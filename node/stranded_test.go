package node

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A primary that finds etcd put back has to drop its data. A node that starts then has only its word
// that the log went further.
func TestWhoDroppedItsDataSaysHowFarTheLogWent(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		n := s.start(func(c *Config) { c.SegmentAge = time.Hour })
		etcd, keys := n.cfg.Etcd, "/redoubt/"+n.cfg.Cluster
		s.ask(n, "SET k acknowledged")
		last := n.describe().Applied
		if _, err := etcd.Delete(t.Context(), fmt.Sprintf("%s/shards/0000/log/%020d", keys, last)); err != nil {
			t.Fatal(err)
		}
		s.ask(n, "SET k refused")
		newcomer := &Node{cfg: Config{NodeID: "n2"}, shard: n.shard}
		heldBack := func(ctx context.Context) error {
			nodes, err := n.shard.Nodes(ctx)
			if err != nil || len(nodes) == 0 || nodes[0].Applied > 0 || !errors.Is(newcomer.outrun(ctx, nodes, last-1), etcdfence.ErrDiverged) {
				return fmt.Errorf("%+v, %v", nodes, err)
			}
			return nil
		}
		testenv.Eventually(t, testenv.Patience, "a newcomer is held back", heldBack)
		if _, err := etcd.Put(t.Context(), keys+"/nodes/n1", `{"id":"n1"}`, clientv3.WithIgnoreLease()); err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, testenv.Patience, "also when the node's own key was put back", heldBack)
	})
}

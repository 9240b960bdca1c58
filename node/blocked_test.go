package node

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A planned hand-over answers those who wait and ends their connections; it does not
// wait for them. What was served before it gets its answer.
func TestHandoverUnblocks(t *testing.T) {
	t.Parallel()
	store := testStore(t)
	first := startNode(t, func(c *Config) { c.Store = store })
	cfg := first.cfg
	cfg.NodeID, cfg.AZ, cfg.Metrics = "n2", "b", nil
	second := runNode(t, cfg)
	waitRole(t, second, RoleReplica)
	testenv.Eventually(t, testenv.Patience, "the replica to be known", func(context.Context) error {
		if len(first.replicas()) == 0 {
			return errors.New("no replica")
		}
		return nil
	})
	w, served, waits := talk(t, first), talk(t, first), talk(t, first)
	served.Block("BLPOP k 0")
	waits.Block("BLPOP l 0")
	w.Ask("RPUSH k a")
	if err := first.shard.RequestHandover(t.Context(), etcdfence.Handover{}); err != nil {
		t.Fatal(err)
	}
	if got := served.Reply(); got != "[k a]" {
		t.Errorf("served: %q", got)
	}
	if b, err := io.ReadAll(waits.R); string(b) != "-UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)"+"\r\n" || err != nil {
		t.Errorf("waiting: %q, %v", b, err)
	}
	waitRole(t, second, RolePrimary)
	c, d := talk(t, second), talk(t, second)
	c.Block("BLPOP l 0")
	d.Ask("RPUSH l b")
	if got := c.Reply(); got != "[l b]" {
		t.Errorf("on the new primary: %q", got)
	}
}

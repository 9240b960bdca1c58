package node

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/locality"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// expectToStay checks, in virtual time, that a primary refuses an automatic failover.
func expectToStay(t *testing.T, n *Node) {
	t.Helper()
	term := n.leading.Load()
	if err := n.shard.RequestHandover(t.Context(), etcdfence.Handover{Cause: etcdfence.CauseMaintenance, Unfit: n.cfg.NodeID}); err != nil {
		t.Fatal(err)
	}
	if time.Sleep(handoverStands); n.leading.Load() != term {
		t.Fatal("the primary has stepped down")
	}
}

func TestAutomaticFailoverCausesNoReloadWithoutS3(t *testing.T) {
	withOutageShard(t, func(c *Config) { c.HeadLimit = 800 * 700 }, func(t *testing.T, s *outageShard) {
		s.addReplica(s.first, "n2", nil)
		restoreS3 := s.takeS3Down()
		writer, p := talk(t, s.first), s.first.leading.Load()
		writer.Send(transfer(800))
		awaitTrue(t, "the unit to be queued", func() bool { return p.appender.QueuedBytes() > p.term.HeadLimit() })
		expectToStay(t, s.first)
		restoreS3()
		if got := writer.Line(); got != ":10" {
			t.Errorf("when S3 is back: %s", got)
		}
	})
}

func TestUnfitNodeIsForgiven(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var u unfitNodes
		u.add("n1")
		if time.Sleep(locality.UnfitFor - 1); !u.has("n1") || u.has("n2") {
			t.Error("only n1 must be unfit")
		}
		if time.Sleep(time.Second); u.has("n1") {
			t.Error("n1 is still unfit")
		}
	})
}

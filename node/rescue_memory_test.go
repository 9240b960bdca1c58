package node

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
)

// RunRecovery is `redoubt recover`, which only an external test can import. With all, it returns the loss and its reason.
var RunRecovery func(ctx context.Context, c Config, keys *keyring.Keys, all, acceptLoss bool) (string, error)

func TestRecoverySavesMemoryThatDiffers(t *testing.T) {
	key := keytest.File(t)
	for _, name := range []string{"idle", "writing", "without --all", "refused", "loss accepted"} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, sim simulated) {
				s, cfg := &faultyShard{simulated: sim, operator: sim.config("operator")}, sim.config("n1")
				cfg.EncryptionKeys, cfg.SegmentAge, cfg.LeaseTTL = []string{key}, time.Second, 2*time.Second
				n, err := New(cfg)
				s.must(nil, err)
				ctx, cancel := context.WithCancel(t.Context())
				ended := make(chan error, 1)
				go func() { ended <- n.Run(ctx); close(ended) }()
				defer func() { cancel(); <-ended; s.must(nil, n.Close()) }()
				s.nodes = []*Node{n}
				waitRole(t, n, RolePrimary)
				s.write("SET key value-0")
				s.setUnlogged(n, "key", "unlogged")
				s.must(n.shard.RequestVerification(ctx))
				s.awaitVerdict(verdict.Undecided)
				time.Sleep(5 * time.Second) // of virtual time, as below

				s.world.Etcd.Stop()
				if name == "writing" {
					talk(t, n).Send("SET uncommitted 1")
				}
				time.Sleep(time.Minute)
				if reply := s.ask(n, "DBSIZE"); name == "writing" && !strings.HasPrefix(reply, "-LOADING") {
					t.Fatalf("with an uncommitted write, the node answers %s", reply)
				}
				if name == "without --all" { // it refuses once the node has registered
					defer s.world.Fabric.Add(fabric.Rule{From: "n1", To: memetcd.Host, Effect: fabric.Refuse})()
				}
				s.world.Etcd.Restore(memetcd.New().Backup())
				s.world.Etcd.Start()
				unsavable := name == "refused" || name == "loss accepted"
				if unsavable {
					n.engine.StopFreezing()
				}
				loss, err := RunRecovery(ctx, s.operator, n.encryption.keys, name != "without --all", name == "loss accepted")
				time.Sleep(time.Minute)
				if name == "refused" {
					if err == nil || !strings.Contains(err.Error(), "cannot be saved") || len(ended) > 0 {
						t.Fatalf("%q, %v, and %d nodes have exited", loss, err, len(ended))
					}
					return
				}
				if s.must(nil, err); len(ended) == 0 {
					t.Fatal("the node is still waiting")
				}
				want := "^possible: .* saved as " + regexp.QuoteMeta(n.repair.Saved())
				if unsavable {
					want = "^certain: .* cannot be saved"
				} else {
					s.expectSaved(n.repair.Saved(), "unlogged")
				}
				if err := <-ended; name != "without --all" && (!errors.Is(err, ErrRestart) || !regexp.MustCompile(want).MatchString(loss)) {
					t.Errorf("the loss is %q, and the node ends with %v", loss, err)
				}
			})
		})
	}
}

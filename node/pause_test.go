package node

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A planned hand-over during a pause: what is paused is told where it stands, and the
// shard goes on elsewhere.
func TestHandoverDuringPause(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"WRITE", "ALL"} {
		t.Run(mode, func(t *testing.T) {
			n1 := startNode(t, nil)
			cfg := n1.cfg
			cfg.NodeID = "n2"
			n2 := runNode(t, cfg)
			waitRole(t, n2, RoleReplica)
			w, c, b := talk(t, n1), talk(t, n1), talk(t, n1)
			w.Get("SET k old")
			b.Block("BLPOP l 0")
			w.Get("CLIENT PAUSE 100000 " + mode)
			c.Send("SET k v")
			testenv.Eventually(t, testenv.Patience, "the client to be paused", func(context.Context) error {
				n1.engine.Lock()
				defer n1.engine.Unlock()
				if got := n1.engine.View().Blocked; got != 2 {
					return fmt.Errorf("%d clients wait, want 2", got)
				}
				return nil
			})
			testenv.Eventually(t, beforeExpiry, "the hand-over", func(ctx context.Context) error {
				if n2.Role() == RolePrimary {
					return nil
				}
				if err := n1.shard.RequestHandover(ctx, etcdfence.Handover{To: "n2"}); err != nil {
					return err
				}
				return errors.New("not yet")
			})
			if got := c.Reply(); got != "-"+string(engine.ErrReadOnly) {
				t.Errorf("the paused client got %s", got)
			}
			if got := b.Reply(); got != "-UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)" {
				t.Errorf("the waiting client got %s", got)
			}
			after := talk(t, n2)
			if got := after.Get("GET k"); got != "old" {
				t.Errorf("GET on the new primary: %s", got)
			}
			if got := after.Get("SET k new"); got != "+OK" {
				t.Errorf("SET on the new primary: %s", got)
			}
			if mode == "WRITE" { // a paused replica follows all the same
				testenv.Eventually(t, testenv.Patience, "the paused node to follow", func(context.Context) error {
					if got := w.Get("READONLY"); got != "+OK" {
						return errors.New(got)
					}
					if got := w.Get("GET k"); got != "new" {
						return errors.New(got)
					}
					return nil
				})
			}
		})
	}
}

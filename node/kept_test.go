package node

import (
	"bytes"
	"context"
	"errors"
	"runtime/debug"
	"sync/atomic"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// The appender fails between a write's admission and its place in the log.
func TestWriteAdmittedAsTheAppenderFailsIsKept(t *testing.T) {
	t.Parallel()
	var onAdmission atomic.Pointer[func()]
	n, kv := heldNode(t, func(c *Config) {
		c.RefuseWrites = func() error {
			// The engine also asks at other times, before it checks the lease.
			if f := onAdmission.Load(); f != nil && bytes.Contains(debug.Stack(), []byte("admitWrite")) {
				(*f)()
			}
			return nil
		}
	})
	first, second := talk(t, n), talk(t, n)
	first.Ask("SET k 0")
	p, data := n.leading.Load(), n.engine.DataID.Load()
	kv.close()
	first.Send("INCR k")
	first.Waits(1)

	onAdmission.Store(new(func() {
		if err := n.shard.RevokeLeader(t.Context(), n.cfg.NodeID); err != nil {
			t.Error(err)
			return
		}
		<-p.appender.Done()
	}))
	second.Send("INCR k")
	second.Gone()
	first.Gone()
	onAdmission.Store(nil)

	kv.release()
	testenv.Eventually(t, testenv.Patience, "a new term", func(context.Context) error {
		if next := n.leading.Load(); next == nil || next == p {
			return errors.New("not yet")
		}
		return nil
	})
	talk(t, n).Expect([2]string{"INCR k", ":3"})
	if n.engine.DataID.Load() != data {
		t.Error("the node has reloaded")
	}
}

package node

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// A primary whose data has changes that cannot be committed steps down, reloads and serves again.
func TestTaintedPrimaryStepsDown(t *testing.T) {
	n := startNode(t, nil)
	c, other := talk(t, n), talk(t, n)
	c.Expect([2]string{"SET k committed", "+OK"}, [2]string{"CONFIG SET busy-reply-threshold 1", "+OK"})
	c.Send(`EVAL "redis.call('SET', 'k', 'dirty') while true do end" 0`)
	testenv.Eventually(t, 20*time.Second, "the script to run", func(context.Context) error {
		if got := other.Ask("PING"); !strings.HasPrefix(got, "-BUSY") {
			return errors.New(got)
		}
		return nil
	})
	n.engine.Interrupt() // and no failover follows
	n.engine.Unlock()
	if b, _ := io.ReadAll(c.R); len(b) > 0 {
		t.Errorf("the script was answered %q", b)
	}
	testenv.Eventually(t, 20*time.Second, "a second term", func(context.Context) error {
		if n.termsWon.Load() < 2 {
			return errors.New("not yet")
		}
		return nil
	})
	if got := talk(t, n).Get("GET k"); got != "committed" {
		t.Errorf("k is %q", got)
	}
}

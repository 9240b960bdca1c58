package node

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// A primary whose data has changes that can be neither committed nor undone steps down, reloads and serves again.
func TestTaintedPrimaryStepsDown(t *testing.T) {
	n := startNode(t, nil)
	c, other := talk(t, n), talk(t, n)
	c.Expect([2]string{"SET k committed", "+OK"}, [2]string{"CONFIG SET busy-reply-threshold 1", "+OK"})
	c.Send(`EVAL "redis.call('SET', 'k', 'dirty') while true do end" 0`)
	testenv.Eventually(t, testenv.Patience, "the script to run", func(context.Context) error {
		if got := other.Ask("PING"); !strings.HasPrefix(got, "-BUSY") {
			return errors.New(got)
		}
		return nil
	})
	n.engine.LockFor(false)
	n.engine.Keyspace().Undo().Commit() // so that the rollback fails
	n.engine.UnlockFor(false)
	n.engine.Interrupt() // and no failover follows
	n.engine.Unlock()
	if b, _ := io.ReadAll(c.R); len(b) > 0 {
		t.Errorf("the script was answered %q", b)
	}
	testenv.Eventually(t, beforeExpiry, "a second term", func(context.Context) error {
		if n.termsWon.Load() < 2 {
			return errors.New("not yet")
		}
		return nil
	})
	if got := talk(t, n).Get("GET k"); got != "committed" {
		t.Errorf("k is %q", got)
	}
}

// A script that takes a lock and then reads too long a queue costs one error, and needs no S3.
func TestAbortedScriptWithS3Down(t *testing.T) {
	withOutageShard(t, func(*Config) {}, func(t *testing.T, s *outageShard) {
		s.first.engine.Limits.Script.Store(256 << 10)
		c := talk(t, s.first)
		for range 10 {
			c.Ask("RPUSH q " + strings.Repeat("x", 30_000))
		}
		defer s.takeS3Down()()
		const script = `EVAL "redis.call('SET','lock',1) return #redis.call('LRANGE','q',0,-1)" 0`
		const why = "not enough memory: the script exceeded its memory limit"
		for range 3 {
			c.Expect([2]string{script, "-ERR " + why + "; its writes were rolled back"},
				[2]string{"EXISTS lock", ":0"}, [2]string{"LLEN q", ":10"}, [2]string{"SET other 1", "+OK"})
		}
		c.Expect([2]string{"MULTI", "+OK"}, [2]string{"DEBUG RELOAD", "+QUEUED"}, [2]string{script, "+QUEUED"},
			[2]string{"EXEC", "-EXECABORT Transaction rolled back because of: " + why}, [2]string{"EXISTS lock", ":0"})
		if terms, aborted := s.first.termsWon.Load(), s.first.engine.Health.Aborted.Load(); terms != 1 || aborted != 4 {
			t.Errorf("%d terms and %d rollbacks", terms, aborted)
		}
	})
}

package server

import (
	"testing"
	"testing/synctest"

	"github.com/redoubtdb/redoubt/node/engine/enginetest"
)

func TestPopWaitsWhileCommitsAreStalled(t *testing.T) {
	for _, c := range []struct{ before, pop, want string }{
		{"", "LPOP q", "a"},
		{"", "BLPOP q 0", "q a"},
		{"", "GETDEL k", "v"},
		{"", "SET k new GET", "v"},
		{"", "XREADGROUP GROUP g c NOACK BLOCK 0 STREAMS s >", "s 1-0 f v"},
		{"", `EVAL "return redis.call('LPOP', 'q')" 0`, "a"},
		{"MULTI\r\nGET k\r\nDEL k", "EXEC", "v :1"},
	} {
		t.Run(c.pop, func(t *testing.T) {
			underBudget(t, func(t *testing.T, s *served) {
				s.askAll("RPUSH q a", "SET k v", "XADD s 1 f v", "XGROUP CREATE s g 0")
				start := func() *peer {
					p := s.peer()
					if c.before != "" {
						p.send(c.before)
						for range 3 {
							p.reply()
						}
					}
					return p.sendAndSettle(c.pop)
				}
				before := len(s.log.Entries())
				s.log.Stall()
				leaving, staying := start(), start()
				leaving.Close()
				synctest.Wait()
				if units := s.log.Units(uint64(before + 1)); len(units) > 0 {
					t.Fatalf("logged during the stall: %q", units)
				}

				s.log.Release()
				if got := staying.reply(); got != c.want {
					t.Errorf("got %q, want %q", got, c.want)
				}
			})
		})
	}
}

func (s *served) askAll(requests ...string) {
	p := s.peer()
	for _, request := range requests {
		p.send(request)
		p.reply()
	}
}

func TestOtherCommandsRunWhileCommitsAreStalled(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		s.askAll(`SCRIPT LOAD "return 1"`) // its first use would wait for the log
		from := s.log.Committed() + 1
		s.log.Stall()
		s.askAll("GET k", `EVAL_RO "return 1" 0`, "MULTI", "GET k", "EXEC", "MULTI", "LPOP q", "DISCARD")
		s.peer().sendAndSettle("SET k v\r\nMULTI\r\nINCR n\r\nEXEC")
		if units := s.log.Units(from); len(units) != 2 {
			t.Errorf("logged %q", units)
		}
	})
}

func TestPushDuringAStallServesNoBlockedWorker(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		leaving, staying := s.peer().sendAndSettle("BLPOP q 0"), s.peer().sendAndSettle("BLPOP q 0")
		s.log.Stall()
		s.peer().sendAndSettle("RPUSH q a")
		leaving.Close()
		synctest.Wait()
		if units := s.log.Units(0); len(units) != 1 {
			t.Fatalf("logged during the stall: %q", units)
		}

		s.log.Release()
		if got := staying.reply(); got != "q a" {
			t.Errorf("got %q", got)
		}
	})
}

func TestStalledTermLeavesNoPopWaiting(t *testing.T) {
	underBudget(t, func(t *testing.T, s *served) {
		s.askAll("RPUSH q a b")
		s.log.Stall()
		waiting := s.peer().sendAndSettle("LPOP q")
		s.peer().sendAndSettle("BLPOP q 0")
		s.log.StepDown()
		if got := waiting.reply(); got[0] != '-' {
			t.Errorf("got %q from a replica", got)
		}
		synctest.Wait()
		if n := s.engine.Flow.Pops.Waiting(); n > 0 {
			t.Errorf("%d tickets are left at the gate", n)
		}

		s.log = enginetest.Lead(s.engine)
		if got := waiting.sendAndSettle("LPOP q").reply(); got != "a" {
			t.Errorf("got %q in the next term", got)
		}
	})
}

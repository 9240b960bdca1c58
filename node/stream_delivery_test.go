package node

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
)

// expectClaim reads a reply to XREADGROUP CLAIM with one entry, whatever its idle time.
func expectClaim(t *testing.T, c *commandtest.Talker, id string, deliveries int) {
	t.Helper()
	want := fmt.Sprintf(`^\[\[s \[\[%s \[f v\] :\d+ :%d\]\]\]\]$`, id, deliveries)
	if got := c.Reply(); !regexp.MustCompile(want).MatchString(got) {
		t.Fatalf("reply %q, want entry %s after %d deliveries", got, id, deliveries)
	}
}

func TestDeliveryStateSurvivesFailover(t *testing.T) {
	p := newPair(t)
	c, waits := commandtest.Talk(t, primaryPort(p.primary)), commandtest.Talk(t, primaryPort(p.replica))
	c.Get("XGROUP CREATE s g 0 MKSTREAM")
	c.Get("XCFGSET s IDMP-DURATION 86400")
	first, second := c.Get("XADD s IDMP p 1 * f v"), c.Get("XADD s IDMPAUTO p * f v")
	c.Get("XREADGROUP GROUP g c STREAMS s >")
	waits.Block("XREADGROUP GROUP g d CLAIM 600000 BLOCK 0 STREAMS s >")
	duplicates := func() {
		t.Helper()
		a, b := c.Get("XADD s IDMP p 1 * f v"), c.Get("XADD s IDMPAUTO p * f v")
		if n := c.Get("XLEN s"); a != first || b != second || n != ":2" {
			t.Errorf("entries %s and %s were repeated as %s and %s; the length is %s", first, second, a, b, n)
		}
	}
	p.failOver()
	duplicates()
	awaitReply(t, c, "INFO clients", "blocked_clients:1\r")
	c.Get("XNACK s g FAIL IDS 1 " + second)
	expectClaim(t, waits, second, 1)

	c.Get("XNACK s g SILENT IDS 1 " + first)
	admin := talk(t, p.primary)
	admin.Expect([2]string{"DEBUG RELOAD", "+OK"}) // through a snapshot's file
	duplicates()
	admin.Expect([2]string{"DEBUG LOADAOF", "+OK"}) // from the log
	duplicates()
	waits.Send("XREADGROUP GROUP g d CLAIM 600000 STREAMS s >")
	expectClaim(t, waits, first, 0)
}

func TestBlockedClaims(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	c, first, second := talk(t, n), talk(t, n), talk(t, n)
	c.Get("XGROUP CREATE s g 0 MKSTREAM")

	// An entry that another consumer gets during the wait is claimed once it has been idle.
	first.Block("XREADGROUP GROUP g plain BLOCK 0 STREAMS s >")
	second.Block("XREADGROUP GROUP g b CLAIM 20 BLOCK 0 STREAMS s >")
	c.Get("XADD s 1 f v")
	expectReply(t, first, "[[s [[1-0 [f v]]]]]")
	expectClaim(t, second, "1-0", 1)

	// So is one that is pending when the wait begins.
	first.Send("XCLAIM s g c 0 1 JUSTID\r\nXREADGROUP GROUP g a CLAIM 50 BLOCK 0 STREAMS s >")
	expectReply(t, first, "[1-0]")
	expectClaim(t, first, "1-0", 2)

	// The client that has waited longest claims first, whatever has made the entry idle.
	first.Block("XREADGROUP GROUP g a CLAIM 600000 BLOCK 0 STREAMS s >")
	second.Block("XREADGROUP GROUP g b CLAIM 600000 BLOCK 0 STREAMS s >")
	c.Get(`EVAL "return redis.call('xnack', 's', 'g', 'fail', 'ids', 1, 1)" 0`)
	expectClaim(t, first, "1-0", 3)
	c.Get("XCLAIM s g c 0 1 IDLE 599990 JUSTID")
	expectClaim(t, second, "1-0", 4)

	// A deleted entry is never claimed, and a new one is delivered as usual.
	c.Get("XDEL s 1")
	first.Block("XREADGROUP GROUP g a CLAIM 0 BLOCK 0 STREAMS s >")
	c.Get("XADD s 2 f v")
	expectClaim(t, first, "2-0", 0)
	first.Expect([2]string{"XREADGROUP GROUP g a CLAIM 9223372036854775807 BLOCK 1 STREAMS s >", "*-1"})
}

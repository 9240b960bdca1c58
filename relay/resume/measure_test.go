package resume

import (
	"strings"
	"testing"
)

func TestOwedOnlyAfterAWholeRequestOrTransaction(t *testing.T) {
	const multi, exec, ping = "*1\r\n$5\r\nMulti\r\n", "*1\r\n$4\r\nEXEC\r\n", "*1\r\n$4\r\nPING\r\n"
	large := "*2\r\n$4\r\nECHO\r\n$20000\r\n" + strings.Repeat("\n", 20000) + "\r\n"
	for _, unit := range []string{ping, large, exec, multi + ping + large + exec, multi + "*1\r\n$7\r\ndiscard\r\n"} {
		var l Ledger
		l.open = true
		l.Request([]byte(ping)) // so that the unit starts within a block
		for i, b := range []byte(unit + ping) {
			l.Request([]byte{b})
			l.Confirm(uint64(len(ping)), nil)
			if want := i+1 >= len(unit); l.Owed() != want {
				t.Fatalf("after %d bytes of %.60q, owed: %v", i+1, unit, !want)
			}
		}
	}
	for _, unit := range []string{"PING\r\n", "*0\r\n", "*-1\r\n", "*1\r\n$99999999999999999999\r\n", multi + strings.Repeat(ping, maxMeasured) + exec} {
		var l Ledger
		if l.Request([]byte(unit)); l.Owed() {
			t.Errorf("%.60q counts as complete", unit)
		}
	}
	if got := RequestSize([]byte(multi + large[:30])); got != len(multi+large) {
		t.Errorf("the declared size is %d, want %d", got, len(multi+large))
	}
}

// A shorter reply would otherwise leave the client waiting for the rest of the old one.
func TestDigestIsNotConfirmedInPart(t *testing.T) {
	var l Ledger
	l.Token([]byte("t"))
	l.Confirm(0, nil)
	l.Begin()
	l.Request([]byte("G"))
	l.Replies([]byte("long"))
	l.DigestReplies()
	if _, why := l.Break(); why != "" || l.KeptReplies() > 0 {
		t.Fatalf("closed for %q, with %d bytes", why, l.KeptReplies())
	}
	if _, why := l.Confirm(1, []byte("x")); why != TooLarge {
		t.Errorf("closed for %q", why)
	}
}

package engine_test

import "testing"

// TestNoTouch: a client can look at keys, itself or by a script, without it being a use of them.
func TestNoTouch(t *testing.T) {
	_, _, c := primary()
	expect(t, c, "SET k v", "+OK", "SET other v", "+OK")
	restore := func() {
		t.Helper()
		dump := ask(t, c, "DUMP", "k")
		if got := ask(t, c, "RESTORE", "k", "0", dump[5:len(dump)-2], "REPLACE", "IDLETIME", "500"); got != "+OK\r\n" {
			t.Fatalf("%q: %q", dump, got)
		}
	}
	restore()
	expect(t, c, "CLIENT NO-TOUCH ON", "+OK", "GET k", "$1 v", "EVAL return{redis.call('get','k'),redis.call('touch','k')} 0", "*2 $1 v :1",
		"OBJECT IDLETIME k", ":500", "TOUCH k", ":1", "OBJECT IDLETIME k", ":0")
	restore()
	expect(t, c, "RESET", "+RESET", "TTL k", ":-1", "EXISTS k", ":1", "TYPE k", "+string", "OBJECT IDLETIME k", ":500",
		"EVAL return(redis.call('get','k')) 0", "$1 v", "OBJECT IDLETIME k", ":0")
}

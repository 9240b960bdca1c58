package command_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// setsEntriesRead reports whether a request has a count that Redis 8 may lower, and earlier versions keep.
func setsEntriesRead(r []string) bool {
	for i := 1; i < len(r); i++ {
		if n, _ := strconv.ParseInt(r[i], 10, 64); n > 0 && strings.EqualFold(r[i-1], "ENTRIESREAD") {
			return true
		}
	}
	return false
}

func TestEntriesReadEqualsRedis8(t *testing.T) {
	d := newDriver(t, startOracle(t, testenv.Redis8).Addr, 0)
	do := func(request string) { d.both(raw(strings.Fields(request)...)) }
	for _, n := range []string{"-1", "0", "1", "2", "3", "100", "9223372036854775807"} {
		do("DEL s")
		for _, request := range []string{
			"XGROUP CREATE s empty 0 MKSTREAM ENTRIESREAD " + n, "XADD s 1 f v", "XADD s 2 f v", "XGROUP CREATE s g 0 ENTRIESREAD " + n,
			"XADD s 3 f v", "XGROUP SETID s g 1 ENTRIESREAD " + n, "XREADGROUP GROUP g c COUNT 1 STREAMS s >",
		} {
			do(request)
			do("XINFO GROUPS s")
		}
	}
}

func TestEntriesReadIsLoweredOnlyForClients(t *testing.T) {
	s := newSubject(t, 1, 1000, 2)
	s.converse(`XADD s 1 f v -> 1-0
		XGROUP CREATE s g 0 ENTRIESREAD 100 -> +OK => XGROUP CREATE s g 0-0 ENTRIESREAD 1
		XGROUP SETID s g 0 ENTRIESREAD 100 -> +OK => XGROUP SETID s g 0-0 ENTRIESREAD 1`)
	s.ctx.Foreign = true
	s.converse(`XGROUP CREATE s h 0 ENTRIESREAD 100 -> +OK => XGROUP CREATE s h 0-0 ENTRIESREAD 100
		XGROUP SETID s g 0 ENTRIESREAD 100 -> +OK => XGROUP SETID s g 0-0 ENTRIESREAD 100`)
	if s.replica.Digest() != s.ks.Digest() {
		t.Error("the replica differs")
	}
}

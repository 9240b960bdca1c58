package command_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// entriesReadAt returns the positions of the values of ENTRIESREAD in a request.
func entriesReadAt(r [][]byte) (positions []int) {
	for i := 6; i < len(r) && strings.EqualFold(string(r[0]), "XGROUP"); i++ {
		if strings.EqualFold(string(r[i-1]), "ENTRIESREAD") {
			positions = append(positions, i)
		}
	}
	return positions
}

// lowerEntriesRead returns what the server is sent for a request. Only Redis 8 lowers ENTRIESREAD to the entries added,
// so the others get it lowered. No reply may be pending.
func (d *driver) lowerEntriesRead(r [][]byte) [][]byte {
	positions := entriesReadAt(r)
	if len(positions) == 0 || d.later != nil && d.later.build == testenv.Redis8 {
		return r
	}
	d.both(raw("EXISTS", string(r[2]))) // deletes it if it has expired
	var added uint64
	if ref, found := d.subject.ks.DB(d.subject.ctx.DB).Lookup(r[2]); found && ref.Stream() != nil {
		added = ref.Stream().EntriesAdded()
	}
	r = slices.Clone(r)
	for _, i := range positions {
		if n, _ := strconv.ParseUint(string(r[i]), 10, 63); n > added && strconv.FormatUint(n, 10) == string(r[i]) {
			r[i] = strconv.AppendUint(nil, added, 10)
		}
	}
	return r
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

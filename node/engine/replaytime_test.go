package engine_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
)

func TestOnlyWritesCountAsReplayTime(t *testing.T) {
	e, _, c := primary()
	members := "ZADD z"
	for i := range 2000 {
		members += fmt.Sprint(" ", i, " m", i)
	}
	expect(t, c, members, ":2000")
	e.Replay.Loaded(0, 0)
	sources := " 1000" + strings.Repeat(" z", 1000)
	do(t, c, "ZUNION"+sources)
	expect(t, c, "INCR n", ":1")
	if d := e.Replay.Between(0, math.MaxUint64); d != 0 {
		t.Errorf("a read adds %v", d)
	}
	expect(t, c, "EVAL return(redis.call(unpack(ARGV))) 0 ZUNIONSTORE u"+sources, ":2000")
	if e.Replay.Between(e.Executed()-1, e.Executed()) == 0 {
		t.Error("a script's write adds nothing")
	}
}

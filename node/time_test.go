package node

import (
	"slices"
	"strconv"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// timesIn lists the replies of TIME within a reply, in microseconds.
func timesIn(v commandtest.Value) (times []int64) {
	if len(v.Elems) == 2 && v.Elems[0].Type == '$' {
		seconds, _ := strconv.ParseInt(v.Elems[0].Text, 10, 64)
		micros, _ := strconv.ParseInt(v.Elems[1].Text, 10, 64)
		return []int64{seconds*1e6 + micros}
	}
	for _, elem := range v.Elems {
		times = append(times, timesIn(elem)...)
	}
	return times
}

// TIME is constant within a script, a function or a transaction, and advances between them.
func TestTimeIsFrozenInScriptsAndTransactions(t *testing.T) {
	const body = `local first, began = redis.call('TIME'), os.clock()
		repeat until os.clock() - began > 0.002
		return {first, redis.call('TIME')}`
	for name, addr := range map[string]string{"redoubt": startNode(t, nil).Addr(), "redis": testenv.Redis8.Start(t).Addr} {
		c := commandtest.Dial(t, addr)
		c.Do("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() "+body+" end)")
		var previous int64
		check := func(count int, request ...string) {
			t.Helper()
			reply := c.Do(request...)
			v, err := commandtest.Parse(reply)
			times := timesIn(v)
			if err != nil || len(times) != count || slices.Min(times) != slices.Max(times) || times[0] <= previous {
				t.Fatalf("%s, %s: %q, want %d equal times after %d: %v", name, request[0], reply, count, previous, err)
			}
			previous = times[0]
		}
		check(2, "EVAL", body, "0")
		check(2, "FCALL", "f", "0")
		for _, request := range [][]string{{"MULTI"}, {"TIME"}, {"EVAL", body, "0"}, {"FCALL", "f", "0"}, {"TIME"}} {
			c.Do(request...)
		}
		check(6, "EXEC")
		check(1, "TIME")
	}
}

package changes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal/level"
)

// A client that sends the effects to Redis recreates idempotent IDs and released entries, from the
// log as well as from the initial snapshot.
func TestEffectsRecreateStreamDeliveryState(t *testing.T) {
	const id = "9000000000000-1"
	w, s := start(t)
	w.Level = level.StreamDelivery
	w.Write("0 XADD s 1-0 f v; 0 XCFGSET s IDMP-MAXSIZE 5", "0 XADD s "+id+" f v; 0 XIDMPRECORD s p i "+id,
		"0 XGROUP CREATE s g 0; 0 XNACK s g FAIL IDS 1 1-0 FORCE RETRYCOUNT 3")
	redis := commandtest.Dial(t, testenv.Redis8.Start(t).Addr)
	for from, o := range map[string]Options{"1": {Match: []string{"s"}}, "now": {Snapshot: true}} {
		all, err := read(t, s, from, o)
		if err != nil {
			t.Fatal(err)
		}
		redis.Do("FLUSHALL")
		for _, c := range all {
			for _, e := range c.Effects {
				var args []string
				for _, arg := range e.Command {
					args = append(args, string(arg))
				}
				if reply := redis.Do(args...); reply[0] == '-' {
					t.Fatalf("from %s: %q: %s", from, args, reply)
				}
			}
		}
		for request, want := range map[string]string{
			"XADD s IDMP p i * f v": id, "XINFO STREAM s": "idmp-maxsize :5", "XPENDING s g - + 9": "1-0 $0 :-1 :3",
		} {
			got := fmt.Sprint(strings.Fields(string(redis.Do(strings.Fields(request)...))))
			if !strings.Contains(got, want) {
				t.Errorf("from %s: %s: %s, want %q in it", from, request, got, want)
			}
		}
	}
}

package importer

import (
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// Idempotent IDs and released entries arrive by PSYNC and by DUMP. Typed reads cannot list the former.
func TestStreamDeliveryState(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	to, from := newSite(t).cluster(t), startSource(t, testenv.Redis8)
	var adds []string
	fill := func(key string) {
		from.do("XADD " + key + " 1 f v; XADD " + key + " 2 f v; XGROUP CREATE " + key + " g 0; XCFGSET " + key + " IDMP-DURATION 86400; XNACK " + key + " g FATAL FORCE IDS 2 2 1")
		for _, add := range []string{"XADD " + key + " IDMP p 1 * f v", "XADD " + key + " MAXLEN ~ 100000 LIMIT 5 IDMPAUTO p * f v"} {
			from.do(add + ";" + add)
			adds = append(adds, add)
		}
	}
	fill("small")
	fill("big") // which is sent in pieces
	from.run([]string{"EVAL", "for i = 1, 400 do redis.call('XADD', 'big', '*', 'f', string.rep('v', 1000)) end", "0"})
	ids := map[string]string{}
	same := func() {
		t.Helper()
		for _, key := range []string{"small", "big", "streamed"} {
			for _, question := range []string{"XLEN " + key, "XPENDING " + key + " g - + 10"} {
				to.want(question, from.do(question))
			}
		}
		for add, id := range ids {
			to.want(add, id)
		}
	}
	r := begin(t, config(to, from)).reach(PhaseFollowing)
	fill("streamed")
	for _, add := range adds {
		ids[add] = from.do(add)
	}
	r.switched()
	same()
	for _, barred := range []string{"-psync", "-psync -dump -memory"} {
		from.do("ACL SETUSER managed on >pw ~* +@all " + barred)
		c := config(to, from)
		c.Sources[0].User, c.Sources[0].Password, c.Replace, c.WritersStopped = "managed", "pw", true, true
		begin(t, c).switched()
		same()
		clear(ids)
	}
}

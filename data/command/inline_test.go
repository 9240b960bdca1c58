package command_test

import "testing"

// A small value is stored in the arena, whichever command creates it.
func TestNewCollectionsAreInline(t *testing.T) {
	for _, request := range []string{
		"HSET k f v", "SADD k a", "RPUSH k a", "ZADD k 1 a",
		`JSON.SET k $ {"a":1}`, `JSON.MSET k $ [1]`, `JSON.MERGE k $ {"a":1}`,
	} {
		r := newUnitRunner(t)
		before := r.KS.ArenaStats()
		r.run(parseUnit(request))
		if r.KS.Reclaim(); r.KS.ArenaStats() == before {
			t.Errorf("%s: the value is on the heap", request)
		}
	}
}

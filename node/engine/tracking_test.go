package engine_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/node/engine"
)

func TestBroadcastsNameOnlyReadableKeys(t *testing.T) {
	e, _, admin := primary()
	do(t, admin, "ACL SETUSER shop on nopass +@all ~shop:* %W~drop:* (%R~news:*)")
	restricted, unrestricted := &listener{}, &listener{}
	s := e.NewSession(2, engine.Peer{}, restricted)
	batch(t, e, s, "HELLO 3 AUTH shop x", "CLIENT TRACKING ON BCAST")
	batch(t, e, e.NewSession(3, engine.Peer{}, unrestricted), "HELLO 3", "CLIENT TRACKING ON BCAST")

	expect := func(request, want string) {
		t.Helper()
		restricted.told, unrestricted.told = nil, nil
		do(t, admin, request)
		if got := invalidations(restricted); got != want {
			t.Errorf("after %s: invalidated %q, want %q", request, got, want)
		}
	}
	expect("MSET drop:1 v hr:1 v news:1 v shop:1 v", "*2 $6 news:1 $6 shop:1")
	if got := invalidations(unrestricted); got != "*4 $6 drop:1 $4 hr:1 $6 news:1 $6 shop:1" {
		t.Errorf("for a user with all keys: invalidated %q", got)
	}
	expect("SET hr:1 v", "")

	do(t, admin, "ACL SETUSER shop resetkeys ~hr:*")
	expect("SET hr:1 v", "*1 $4 hr:1")

	// The client may still have shop:1 in its cache, also after it has changed its options.
	batch(t, e, s, "CLIENT TRACKING ON BCAST NOLOOP")
	expect("SET shop:1 v", "_")
	expect("SET shop:1 v", "")
	expect("FLUSHALL", "_")
}

// invalidations are the payloads of the invalidations that a listener was sent.
func invalidations(l *listener) string {
	pushes := slices.DeleteFunc(l.told, func(told string) bool { return told == "owed" })
	return strings.ReplaceAll(strings.Join(pushes, "; "), ">2 $10 invalidate ", "")
}

func TestSortTracksTheKeysOfItsPatterns(t *testing.T) {
	e, _, admin := primary()
	do(t, admin, "RPUSH ids 1 2")
	do(t, admin, "MSET weight:1 1 weight:2 2")
	do(t, admin, "ACL SETUSER shop on nopass +@all ~ids")
	cache, restricted := &listener{}, &listener{}
	s := e.NewSession(2, engine.Peer{}, cache)
	batch(t, e, s, "HELLO 3", "CLIENT TRACKING ON")
	const sort = "SORT_RO ids BY weight:* GET user:*->name"
	batch(t, e, e.NewSession(3, engine.Peer{}, restricted), "HELLO 3 AUTH shop x", "CLIENT TRACKING ON", sort)

	for _, c := range []struct{ read, write, want string }{
		{sort, "SET weight:1 3", "*1 $8 weight:1"},
		{sort, "HSET user:2 name bob", "*1 $6 user:2"}, // it did not exist
		{"EVAL_RO return(redis.call('SORT_RO','ids','GET','name:*')) 0", "SET name:1 ann", "*1 $6 name:1"},
		{"SORT ids GET city:*", "SET city:1 bern", ""}, // a write is not cached
	} {
		batch(t, e, s, c.read)
		cache.told = nil
		do(t, admin, c.write)
		if got := invalidations(cache); got != c.want {
			t.Errorf("%s, then %s: invalidated %q, want %q", c.read, c.write, got, c.want)
		}
	}
	if got := invalidations(restricted); got != "" {
		t.Errorf("a user that may not read those keys was told %q", got)
	}
}

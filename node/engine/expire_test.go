package engine_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/memory/eviction"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// storeKeys adds keys with an expiry to database 0, without logging them.
func storeKeys(e *engine.Engine, prefix string, n int, at time.Time) {
	e.Lock()
	defer e.Unlock()
	for i := range n {
		e.Keyspace().DB(0).SetStringExpireAt(fmt.Append(nil, prefix, i), nil, at.UnixMilli(), keyspace.FormAuto)
	}
}

func TestExpiryHasNoRateLimit(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const perTick = 10_000
		e, _, _ := primary()
		go e.ExpireLoop(t.Context())
		for tick := range 5 {
			storeKeys(e, fmt.Sprint(tick, ":"), perTick, time.Now())
			time.Sleep(101 * time.Millisecond)
			if got := e.Publish().Expired; got != uint64(perTick*(tick+1)) {
				t.Fatalf("%d of %d keys were deleted", got, perTick*(tick+1))
			}
		}
	})
}

// However much a client adds between two rounds, the backlog does not grow.
func TestExpiryKeepsUpWithWrites(t *testing.T) {
	const burst = 30_000
	e, _, _ := primary()
	for round := range 5 {
		storeKeys(e, fmt.Sprint(round, ":"), burst, time.Unix(1, 0))
		e.ExpireRound(time.Now().Add(-time.Minute))
		if left := e.Keyspace().Len(); left > burst*5/4 {
			t.Fatalf("round %d left %d expired keys", round, left)
		}
	}
}

// The expired data is too rare for a sample to find it.
func TestExpiredDataGoesBeforeOOMOrEviction(t *testing.T) {
	large := strings.Repeat("v", 20_000)
	for _, policy := range eviction.Policies() {
		for kind, store := range map[string]string{"key": "SET brief " + large + " PX 10", "field": "HSETEX h PX 10 FIELDS 1 brief " + large} {
			t.Run(policy+"/"+kind, func(t *testing.T) {
				bubble.Test(t, func(t *testing.T) {
					e, log, c := primary()
					replica := engine.New(engine.Config{})
					evictBy(e, policy)
					storeKeys(e, "live", 3000, time.Now().Add(time.Hour))
					storeKeys(replica, "live", 3000, time.Now().Add(time.Hour))
					expect(t, c, "SELECT 5", "+OK", "HSET h stays v", ":1")
					room(e, 10_000)
					for _, write := range [][]string{
						{"SET k v", "+OK"},
						{"MULTI", "+OK", "SET k v", "+QUEUED", "EXEC", "*1 +OK"},
						{"EVAL return(redis.call('SET','k','v')) 0", "+OK"},
					} {
						do(t, c, store)
						time.Sleep(time.Second)
						expect(t, c, write...)
					}
					if v := e.Publish(); v.Evicted != 0 || v.Expired+v.ExpiredFields != 3 {
						t.Errorf("%d keys were evicted; %d keys and %d fields expired", v.Evicted, v.Expired, v.ExpiredFields)
					}
					if err := log.Follow(replica); err != nil || replica.Keyspace().Digest() != e.Keyspace().Digest() {
						t.Errorf("the replica's data differs (%v)", err)
					}
				})
			})
		}
	}
}

func TestCommandDeletesOnlyPartOfABacklog(t *testing.T) {
	const keys = 20_000
	e, _, c := primary()
	*e.EvictionTenacity() = 0
	room(e, 0)
	storeKeys(e, "", keys, time.Unix(1, 0))
	expect(t, c, "SET k v", "+OK")
	if n := e.Publish().Expired; n == 0 || n > keys/10 {
		t.Errorf("one command deleted %d of %d keys", n, keys)
	}
	// Writes are admitted only in exchange for expired keys, and are refused once those are gone.
	before, value := e.Keyspace().MemoryUsed(), strings.Repeat("v", 20_000)
	for i := 0; do(t, c, fmt.Sprint("SET k", i, " ", value)) != oom; i++ {
		if used := e.Keyspace().MemoryUsed(); used > 2*before {
			t.Fatalf("above maxmemory, the data grew from %d to %d bytes", before, used)
		}
	}
	if n := e.Publish().Expired; n != keys {
		t.Errorf("a write was refused after %d of %d keys were deleted", n, keys)
	}
}

func TestSmallWritesLeaveABacklogToTheBackground(t *testing.T) {
	e, _, c := primary()
	*e.EvictionTenacity() = 0
	storeKeys(e, "", 5000, time.Unix(1, 0))
	room(e, -e.Keyspace().MemoryUsed()/2)
	expect(t, c, "SET a v", "+OK")
	before := e.Publish().Expired
	expect(t, c, "SET b v", "+OK", "SET c v", "+OK")
	if n := e.Publish().Expired - before; n != 0 {
		t.Errorf("they deleted %d keys", n)
	}
}

func TestLoweringMaxmemoryEvictsAfterExpiry(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		e, _, _ := primary()
		storeKeys(e, "live", 1000, time.Now().Add(time.Hour))
		storeKeys(e, "dead", 1000, time.Unix(1, 0))
		room(e, -10_000)
		evictBy(e, "allkeys-random")
		go e.EvictLoop(t.Context())
		synctest.Wait()
		if v := e.Publish(); v.Evicted != 0 || v.UsedMemory() > e.Limits.Memory.Load() {
			t.Errorf("%d keys were evicted, and %d bytes are used", v.Evicted, v.UsedMemory())
		}
	})
}

func TestNoExpiryForRoomWhileTheLogIsFull(t *testing.T) {
	e, log, c := primary()
	storeKeys(e, "", 1000, time.Unix(1, 0))
	room(e, -100)
	log.Refuse(errors.New("LOGFULL"))
	expect(t, c, "SET k v", oom, "DBSIZE", ":1000")
	log.Refuse(nil)
	expect(t, c, "SET k v", "+OK")
}

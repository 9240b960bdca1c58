package engine_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/memory/eviction"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// room is how many bytes of data e may take beyond those it has.
func room(e *engine.Engine, more int64) {
	e.Limits.Memory.Store(e.Keyspace().MemoryUsed() + 1024 + more)
}

func evictBy(e *engine.Engine, policy string) {
	e.Lock()
	defer e.Unlock()
	e.SetMaxMemoryPolicy(eviction.PolicyOf(policy))
	*e.EvictionTenacity() = 100
}

const oom = "-OOM command not allowed when used memory > 'maxmemory'."

// TestEviction: under each policy the right half of the keys goes, and a replica has the same data.
func TestEviction(t *testing.T) {
	const keys = 1000
	for _, policy := range eviction.Policies() {
		t.Run(policy, func(t *testing.T) {
			e, log, c := primary()
			evictBy(e, policy)
			ks := e.Keyspace()
			for i := range keys {
				db, key := i%3, fmt.Sprintf("key%d", i)
				if i%3 < 2 {
					do(t, c, fmt.Sprintf("SELECT %d", db))
				}
				do(t, c, "SET "+key+" "+strings.Repeat("v", 100))
				if i%2 == 0 {
					do(t, c, fmt.Sprintf("PEXPIREAT %s %d", key, time.Now().Add(time.Hour).UnixMilli()+int64(i)*1000))
				}
			}
			// The second half of the keys is used more, and longer ago is the first.
			hot := func(i int) bool { return i >= keys/2 }
			held := func(i int) bool {
				for db := range 3 {
					if ref, there := ks.DB(db).Lookup(fmt.Appendf(nil, "key%d", i)); there {
						if hot(i) {
							ks.SetFrequency(ref, 200)
						} else {
							ks.SetIdleSeconds(ref, int64(2000+i))
						}
						return true
					}
				}
				return false
			}
			for i := range keys {
				if !held(i) {
					t.Fatalf("key%d is not there", i)
				}
			}
			room(e, -int64(ks.MemoryUsed()/8))
			want := "+OK"
			if policy == "noeviction" {
				want = oom
			}
			expect(t, c, "SET new v", want)
			var gone, goneHot, gonePersistent int
			for i := range keys {
				if held(i) {
					continue
				}
				gone++
				if hot(i) {
					goneHot++
				}
				if i%2 == 1 {
					gonePersistent++
				}
			}
			t.Logf("%d keys have gone, %d that are used, %d without expiry", gone, goneHot, gonePersistent)
			if (gone == 0) != (policy == "noeviction") || gone != int(e.View().Evicted) {
				t.Errorf("%d keys have gone, %d were evicted", gone, e.View().Evicted)
			}
			if strings.HasPrefix(policy, "volatile") && gonePersistent > 0 {
				t.Errorf("%d keys without expiry have gone", gonePersistent)
			}
			if !strings.HasSuffix(policy, "random") && goneHot > gone/20 {
				t.Errorf("of %d keys that have gone %d were used", gone, goneHot)
			}
			replica := engine.New(engine.Config{})
			if err := log.Follow(replica); err != nil {
				t.Fatal(err)
			}
			if replica.Keyspace().Digest() != ks.Digest() {
				t.Error("the replica has other data")
			}
		})
	}
}

// TestNothingToEvict: a command that may need memory is refused once no key is left that may go,
// others are not.
func TestNothingToEvict(t *testing.T) {
	e, _, c := primary()
	evictBy(e, "volatile-lru")
	expect(t, c, "SET kept v", "+OK", "SET gone v EX 1000", "+OK")
	e.Limits.Memory.Store(1)
	expect(t, c, "SET k v", oom, "GET kept", "$1 v", "GET gone", "$-1", "DEL nosuch", ":0",
		"EVAL return(redis.call('get','kept')) 0", "$1 v")
	if got := do(t, c, "EVAL return(redis.call('set','k','v')) 0"); !strings.HasPrefix(got, "-OOM") {
		t.Errorf("a script that writes: %s", got)
	}
}

func TestTransactionsOnAFullNode(t *testing.T) {
	e, _, c := primary()
	expect(t, c, "MSET a 1 kept 2", "+OK", "RPUSH q x y", ":2")
	e.Limits.Memory.Store(1)
	const queued = "+QUEUED"
	expect(t, c, "MULTI", "+OK", "GET a", queued, "DEL a", queued, "LPOP q", queued, "XACK s g 1", queued,
		"EVAL return(redis.call('lpop','q')) 0", queued, "EXEC", "*5 $1 1 :1 $1 x :0 $1 y")
	expect(t, c, "MULTI", "+OK", "DEL kept", queued, "SET k v", oom, "EXEC", "-EXECABORT Transaction discarded because of previous errors.")
	expect(t, c, "MULTI", "+OK", "DEL kept", queued, "EVAL redis.pcall('set','k','v') 0", queued,
		"EXEC", "-EXECABORT Transaction rolled back because of: "+oom[1:])
	expect(t, c, "KEYS *", "*1 $4 kept")
}

// TestEvictionIsAside: what a transaction or script has written does not go before its end, however
// large it is.
func TestEvictionIsAside(t *testing.T) {
	e, log, c := primary()
	evictBy(e, "allkeys-random")
	expect(t, c, "SET old v", "+OK")
	room(e, 100)
	big := strings.Repeat("v", 10_000)
	expect(t, c, "MULTI", "+OK", "SET a "+big, "+QUEUED", "SET b "+big, "+QUEUED", "STRLEN a", "+QUEUED", "EXEC", "*3 +OK +OK :10000",
		"EVAL redis.call('set','c',ARGV[1])redis.call('set','d',ARGV[1])return(redis.call('strlen','c')) 0 "+big, ":10000")
	e.Lock()
	units := log.Units(0)
	e.Unlock()
	for _, u := range units {
		if strings.Contains(u, "DEL") && strings.Contains(u, "SET") {
			t.Errorf("evicted within the unit of a command: %.80s", u)
		}
	}
}

// TestEvictionGoesOnAside: when much has to go the command does not wait for all of it.
func TestEvictionGoesOnAside(t *testing.T) {
	e, _, c := primary()
	evictBy(e, "allkeys-lru")
	for i := range 2000 {
		do(t, c, fmt.Sprintf("SET key%d v", i))
	}
	e.Lock()
	*e.EvictionTenacity() = 0
	e.Unlock()
	e.Limits.Memory.Store(20_000)
	expect(t, c, "SET new v", "+OK", "DBSIZE", ":1969") // a step before each command
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { defer close(ended); e.EvictLoop(ctx) }()
	testenv.Eventually(t, testenv.Patience, "the rest to be evicted", func(context.Context) error {
		e.Lock()
		defer e.Unlock()
		if e.Keyspace().MemoryUsed() > 20_000 {
			return errors.New("it is not")
		}
		return nil
	})
	cancel()
	<-ended
}

// TestEvictionNeedsTheLog: what cannot be logged is not evicted.
func TestEvictionNeedsTheLog(t *testing.T) {
	e, log, c := primary()
	evictBy(e, "allkeys-lru")
	expect(t, c, "SET k v", "+OK")
	e.Limits.Memory.Store(1)
	log.Refuse(errors.New("LOGFULL"))
	expect(t, c, "SET l v", "-LOGFULL", "GET k", "$1 v")
	log.Refuse(nil)
	expect(t, c, "SET l v", oom, "GET k", "$-1")
}

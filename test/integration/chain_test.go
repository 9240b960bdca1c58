package integration

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// writeChain sends each write only after the previous one was acknowledged. Its keys are spread over
// all slots, so a consistent copy of the cluster holds exactly a prefix of the chain.
type writeChain struct {
	acked atomic.Int64
	stop  func() // returns once the last write is acknowledged
}

const chainPrefix = "chain:"

// chainKey is the key that write n sets to n. Even writes create a key, and odd ones overwrite one,
// which exposes a stale copy of a moved key.
func chainKey(n int64) string {
	if n%2 == 1 {
		n %= 256
	}
	return chainPrefix + strconv.FormatInt(n, 10)
}

// startChain writes until it is stopped. Any error that the client does not retry fails the test.
func startChain(t *testing.T, db redis.Cmdable) *writeChain {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	c := &writeChain{stop: func() { cancel(); running.Wait() }}
	t.Cleanup(c.stop)
	running.Go(func() {
		pace := time.NewTicker(10 * time.Millisecond)
		defer pace.Stop()
		for ; ctx.Err() == nil; <-pace.C {
			n := c.acked.Load()
			if err := db.Set(context.WithoutCancel(ctx), chainKey(n), n, 0).Err(); err != nil {
				t.Errorf("write %d of the chain: %v", n, err)
				return
			}
			c.acked.Add(1)
		}
	})
	return c
}

// advance waits for more acknowledged writes, and returns their total.
func (c *writeChain) advance(t *testing.T) int64 {
	t.Helper()
	want := c.acked.Load() + 50
	testenv.Eventually(t, testenv.Patience, "the chain advances", func(context.Context) error {
		if got := c.acked.Load(); got < want {
			return fmt.Errorf("%d of %d writes", got, want)
		}
		return nil
	})
	return c.acked.Load()
}

// chainLength checks that data holds a prefix of the chain without a gap, and returns its length.
func chainLength(t *testing.T, data map[string]string) (length int64) {
	t.Helper()
	for key, value := range data {
		if strings.HasPrefix(key, chainPrefix) {
			n, err := strconv.ParseInt(value, 10, 64)
			must(t, err)
			length = max(length, n+1)
		}
	}
	checked := map[string]bool{}
	for n := length - 1; n >= 0; n-- {
		key := chainKey(n)
		if !checked[key] && data[key] != strconv.FormatInt(n, 10) {
			t.Fatalf("the chain has write %d but not write %d: %s is %q", length-1, n, key, data[key])
		}
		checked[key] = true
	}
	return length
}

// readShards returns all strings of a cluster, and checks that each key is on exactly one shard.
func readShards(t *testing.T, db *redis.ClusterClient) map[string]string {
	t.Helper()
	var mu sync.Mutex
	data := map[string]string{}
	must(t, db.ForEachMaster(t.Context(), func(ctx context.Context, shard *redis.Client) error {
		keys, err := shard.Keys(ctx, "*").Result()
		if err != nil {
			return err
		}
		pipe, values := shard.Pipeline(), make([]*redis.StringCmd, len(keys))
		for i, key := range keys {
			values[i] = pipe.Get(ctx, key)
		}
		if _, err := pipe.Exec(ctx); err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		for i, key := range keys {
			if _, twice := data[key]; twice {
				return fmt.Errorf("key %s exists twice", key)
			}
			data[key] = values[i].Val()
		}
		return nil
	}))
	return data
}

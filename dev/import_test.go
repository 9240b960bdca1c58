package dev

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/jobs/reshard"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const sampleKeys = 60

// writeSample stores strings that expire, JSON documents with an index, a key in database 3, a function and a script.
func writeSample(t *testing.T, db *redis.Client) (script string) {
	t.Helper()
	ctx := t.Context()
	script = db.ScriptLoad(ctx, "return 7").Val()
	_, err := db.Pipelined(ctx, func(p redis.Pipeliner) error {
		p.FunctionLoad(ctx, "#!lua name=lib\nredis.register_function('get', function(keys) return redis.call('GET', keys[1]) end)")
		p.Do(ctx, "FT.CREATE", "docs", "ON", "JSON", "PREFIX", 1, "doc:", "SCHEMA", "$.n", "AS", "n", "NUMERIC")
		for i := range sampleKeys {
			p.Set(ctx, fmt.Sprint("key:", i), i, time.Hour)
			p.Do(ctx, "JSON.SET", fmt.Sprint("doc:", i), "$", fmt.Sprintf(`{"n":%d}`, i))
		}
		p.Set(ctx, "elsewhere", "three", 0)
		p.Move(ctx, "elsewhere", 3)
		return nil
	})
	must(t, err)
	return script
}

// checkSample reads all that writeSample has stored through the cluster protocol.
func checkSample(t *testing.T, d *Dev, script string, shards int) {
	t.Helper()
	ctx, seed := t.Context(), []string{d.Endpoints().ClusterEndpoint}
	db := clusterClient(t, &redis.ClusterOptions{Addrs: seed, Protocol: 2})
	for i := range sampleKeys {
		key := fmt.Sprint("key:", i)
		got := fmt.Sprint(db.FCall(ctx, "get", []string{key}).Val(), db.TTL(ctx, key).Val() > 0, db.EvalSha(ctx, script, []string{key}).Val(),
			db.Do(ctx, "JSON.GET", fmt.Sprint("doc:", i), "$.n").Val())
		if want := fmt.Sprint(fmt.Sprint(i), true, 7, fmt.Sprintf("[%d]", i)); got != want {
			t.Fatalf("%s: got %s, want %s", key, got, want)
		}
	}
	var primaries, keys atomic.Int64
	must(t, db.ForEachMaster(ctx, func(ctx context.Context, c *redis.Client) error {
		primaries.Add(1)
		keys.Add(c.DBSize(ctx).Val())
		return nil
	}))
	if primaries.Load() != int64(shards) || keys.Load() != 2*sampleKeys {
		t.Errorf("%d primaries have %d keys", primaries.Load(), keys.Load())
	}
	owner, err := db.MasterForKey(ctx, "elsewhere")
	must(t, err)
	third := redis.NewClient(&redis.Options{Addr: owner.Options().Addr, DB: 3})
	defer third.Close()
	if got, err := third.Get(ctx, "elsewhere").Result(); got != "three" {
		t.Errorf("database 3 has %q, %v", got, err)
	}
	testenv.Eventually(t, testenv.Patience, "the index to have all documents", func(ctx context.Context) error {
		if found, err := owner.Do(ctx, "FT.SEARCH", "docs", "@n:[0 +inf]", "LIMIT", 0, 0).Slice(); err != nil || found[0] != int64(sampleKeys) {
			return fmt.Errorf("%v, %v", found, err)
		}
		return nil
	})
}

func TestDirectoryCopiedIntoShards(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	old := Config{Dir: t.TempDir(), EncryptionKeys: []string{keytest.File(t)}}
	script := writeSample(t, client(t, start(t, old), 0))

	cfg := Config{
		Dir: t.TempDir(), Program: testenv.Redoubt(t), Shards: 3, Port: testenv.FreePorts(t, 5), SegmentAge: 200 * time.Millisecond,
		From: From{Dir: old.Dir}, EncryptionKeys: old.EncryptionKeys, EncryptSnapshots: true,
	}
	d := start(t, cfg)
	for _, part := range d.Imported().Manifest.Shards {
		if part.Encrypted == nil || part.Keys == 0 {
			t.Errorf("%+v", part)
		}
	}
	checkSample(t, d, script, 3)

	at := time.Now().Truncate(time.Millisecond).Add(time.Millisecond)
	time.Sleep(time.Until(at)) // stamps are whole milliseconds

	// The moves read entry 1 from the snapshot, because it is in no segment.
	_, err := reshard.Run(t.Context(), reshard.Config{Etcd: d.etcd.client, Cluster: Cluster, StartsNodes: true}, reshard.Goal{Shards: 2}, 0, nil)
	must(t, errors.Join(err, d.Close()))
	if _, err := Start(t.Context(), cfg); !errors.Is(err, recovery.ErrKnown) {
		t.Errorf("a second import: %v", err)
	}
	cfg.From = From{}
	d = start(t, cfg)
	checkSample(t, d, script, 2)
	db := clusterClient(t, &redis.ClusterOptions{Addrs: []string{d.Endpoints().ClusterEndpoint}})
	must(t, errors.Join(db.Set(t.Context(), "key:0", "mistake", 0).Err(), d.Close()))

	// The stopped source had three shards at that time, of which one has been removed.
	cfg.Dir, cfg.Shards, cfg.From = t.TempDir(), 2, From{Dir: cfg.Dir, UpTo: 2}
	if _, err := Start(t.Context(), cfg); !errors.Is(err, etcdfence.ErrSharded) {
		t.Errorf("an entry number of a sharded source: %v", err)
	}
	cfg.From.UpTo, cfg.From.At = 0, at
	checkSample(t, start(t, cfg), script, 2)
}

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// connectionLeak fills shard 0's primary. Searches and subscribers of the other shard, and the tools, still reach it.
func connectionLeak(ctx context.Context, c *testCluster) error {
	const doc = "doc:" + nearTag
	return whileFull(ctx, c.near, func() error {
		db := c.near.db
		if err := errors.Join(db.HSet(ctx, doc, "t", "found").Err(), db.Do(ctx, "FT.CREATE", "docs", "PREFIX", 1, "doc:", "SCHEMA", "t", "TEXT").Err()); err != nil {
			return err
		}
		return errors.Join(searchAcross(ctx, c, doc), publishAcross(ctx, c), toolsReach(ctx, c), db.Do(ctx, "FT.DROPINDEX", "docs").Err(), db.Del(ctx, doc).Err())
	})
}

// whileFull runs f while a node refuses clients, and then waits until it has noticed that the leak is over.
func whileFull(ctx context.Context, m *member, f func() error) (err error) {
	var leaked []*redis.Client
	for err == nil && len(leaked) <= clusterClients {
		db := m.client()
		leaked, err = append(leaked, db), db.Ping(ctx).Err()
	}
	if info, infoErr := ReadInfo(ctx, m.db); err == nil || info.Number("rejected_connections") < 1 {
		err = fmt.Errorf("none of %d connections was rejected (%v)", len(leaked), errors.Join(err, infoErr))
	} else {
		err = f()
	}
	for _, db := range leaked {
		db.Close()
	}
	return errors.Join(err, m.awaitBelow(ctx, "connected_clients", clusterClients/2))
}

func searchAcross(ctx context.Context, c *testCluster, doc string) error {
	for range 10 {
		if found, err := c.far.db.Do(ctx, "FT.SEARCH", "docs", "found").Result(); !strings.Contains(fmt.Sprint(found), doc) {
			return fmt.Errorf("a search on the other shard found %v (%v)", found, err)
		}
	}
	return nil
}

func publishAcross(ctx context.Context, c *testCluster) error {
	subscriber := c.far.db.Subscribe(ctx, "news")
	defer subscriber.Close()
	if _, err := subscriber.ReceiveTimeout(ctx, soon); err != nil {
		return fmt.Errorf("SUBSCRIBE on the other shard: %w", err)
	}
	for i := range 10 {
		if err := c.near.db.Publish(ctx, "news", i).Err(); err != nil {
			return err
		}
		got, err := subscriber.ReceiveTimeout(ctx, soon)
		if m, ok := got.(*redis.Message); !ok || m.Payload != fmt.Sprint(i) {
			return fmt.Errorf("a subscriber on the other shard got %v (%v), want message %d", got, err, i)
		}
	}
	return nil
}

func toolsReach(ctx context.Context, c *testCluster) error {
	for _, args := range [][]string{{"status", "--sample", "0"}, {"reshard", "--rebalance", "memory", "--dry-run"}} {
		if out, code := c.tool(ctx, args...); code != 0 || strings.Contains(out, "unknown:") {
			return fmt.Errorf("%s exits with %d: %s", args[0], code, out)
		}
	}
	return nil
}

// largeIndex creates an index over many distinct words, which takes several times the memory of its documents.
func largeIndex(ctx context.Context, c *testCluster) error {
	const docs, words = 1000, 100
	m, key := c.near, func(i int) string { return fmt.Sprint("text:", nearTag, i) }
	err := m.pipeline(ctx, docs, func(i int) []any {
		var text []byte
		for w := range words {
			text = fmt.Appendf(text, "w%d ", i*words+w)
		}
		return []any{"HSET", key(i), "t", text}
	})
	if err != nil {
		return err
	}
	err = m.withRoom(ctx, 1<<20, func(maxmemory int64) error {
		if err := m.db.Do(ctx, "FT.CREATE", "texts", "PREFIX", 1, "text:", "SCHEMA", "t", "TEXT").Err(); err != nil {
			return err
		}
		for _, via := range []*member{m, c.far} {
			if err := wantReply(via.db.Do(ctx, "FT.SEARCH", "texts", "w1").Err(), "maxmemory"); err != nil {
				return fmt.Errorf("a search on %s: %w", via.id, err)
			}
		}
		if info, err := m.db.Do(ctx, "FT.INFO", "texts").Result(); !strings.Contains(fmt.Sprint(info), "OOM failure") {
			return fmt.Errorf("FT.INFO reports no failure: %v (%v)", info, err)
		}
		return errors.Join(m.awaitBelow(ctx, "used_memory", maxmemory), c.replica.awaitBelow(ctx, "used_memory", maxmemory))
	})
	return errors.Join(err, m.db.Do(ctx, "FT.DROPINDEX", "texts").Err(), m.pipeline(ctx, docs, func(i int) []any { return []any{"DEL", key(i)} }))
}

// shortLives writes several times maxmemory. Each batch has expired before the next, so the live data always fits.
func shortLives(ctx context.Context, c *testCluster) error {
	const batches, batch, room = 10, 1000, 1 << 20
	const prefix = nearTag + "brief"
	m, value := c.near, known(prefix, 200)
	write := func() error {
		for b := range 2 * batches {
			err := m.pipeline(ctx, batch, func(i int) []any {
				if b < batches {
					return []any{"SET", fmt.Sprint(prefix, b*batch+i), value, "PX", 1}
				}
				return []any{"HSETEX", fmt.Sprint(prefix, b*batch+i), "PX", 1, "FIELDS", 1, "f", value}
			})
			if err != nil {
				return err
			}
			time.Sleep(2 * time.Millisecond)
		}
		return nil
	}
	return m.withRoom(ctx, room, func(maxmemory int64) error {
		if err := errors.Join(write(), m.with(ctx, "maxmemory-policy", "allkeys-random", write)); err != nil {
			return err
		}
		if info, err := ReadInfo(ctx, m.db); info.Number("evicted_keys") != 0 {
			return fmt.Errorf("%s keys were evicted (%v)", info["evicted_keys"], err)
		}
		return m.awaitBelow(ctx, "used_memory", maxmemory-room*3/4)
	})
}

// slowReplay spends more than replayLimit on a few kilobytes of log, and waits for a snapshot that covers them.
func slowReplay(ctx context.Context, c *testCluster) error {
	const set, union = farTag + "set", farTag + "union"
	m := c.far
	before, err := ReadInfo(ctx, m.db)
	if err == nil {
		err = m.pipeline(ctx, 5000, func(i int) []any { return []any{"ZADD", set, i, i} })
	}
	if err != nil {
		return err
	}
	earlier, err := m.spentOn(ctx, "zunionstore")
	for spent := earlier; err == nil && spent-earlier < replayLimit*3/2; {
		if err = m.db.ZUnionStore(ctx, union, &redis.ZStore{Keys: slices.Repeat([]string{set}, 20)}).Err(); err == nil {
			spent, err = m.spentOn(ctx, "zunionstore")
		}
	}
	if err != nil {
		return err
	}
	err = await(ctx, "a snapshot has shortened the replay", func(ctx context.Context) error {
		info, err := ReadInfo(ctx, m.db)
		if err == nil && (info["rdb_saves"] == before["rdb_saves"] || info.Number("replay_estimate_ms") >= replayLimit.Milliseconds()) {
			err = fmt.Errorf("rdb_saves:%s replay_estimate_ms:%s snapshot_error:%s", info["rdb_saves"], info["replay_estimate_ms"], info["snapshot_error"])
		}
		return err
	})
	return errors.Join(err, m.db.Del(ctx, set, union).Err())
}

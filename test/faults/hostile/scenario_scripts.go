package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

const (
	lockKey, queueKey = nearTag + "lock", nearTag + "queue"
	// firstWrites begins each script that is going to be aborted.
	firstWrites = "redis.call('SET', KEYS[1], 1) redis.call('LPOP', KEYS[2]) "
	endlessLoop = firstWrites + "while true do end"
	rolledBack  = "rolled back"
)

var scriptKeys = []string{lockKey, queueKey}

// leavesNoTrace fills a queue and runs aborted, which must leave the data as it was and its connection open.
func leavesNoTrace(ctx context.Context, m *member, aborted func(*redis.Conn) error) error {
	if err := m.pipeline(ctx, 32, func(i int) []any { return []any{"RPUSH", queueKey, known(fmt.Sprint(i), 16<<10)} }); err != nil {
		return err
	}
	db := m.client()
	defer db.Close()
	conn := db.Conn()
	defer conn.Close()
	digests := func() ([]string, error) {
		return conn.Do(ctx, "DEBUG", "DIGEST-VALUE", lockKey, queueKey).StringSlice()
	}
	before, err := digests()
	if err != nil {
		return err
	}
	if err := aborted(conn); err != nil {
		return err
	}
	if after, err := digests(); err != nil || !slices.Equal(after, before) {
		return fmt.Errorf("the keys' digests are %v (%v), were %v", after, err, before)
	}
	return m.db.Del(ctx, queueKey).Err()
}

func scriptMemory(ctx context.Context, c *testCluster) error {
	const script = firstWrites + "local t = {} while true do t[#t+1] = redis.call('LRANGE', KEYS[2], 0, -1) end"
	return leavesNoTrace(ctx, c.near, func(conn *redis.Conn) (err error) {
		for try := 0; try < 2 && err == nil; try++ {
			err = wantReply(conn.Eval(ctx, script, scriptKeys).Err(), rolledBack)
		}
		return err
	})
}

func effectsLimit(ctx context.Context, c *testCluster) error {
	const script = firstWrites + "for i = 1, 64 do redis.call('RPUSH', KEYS[2], string.rep('x', 65536)) end"
	return c.near.with(ctx, "max-effects-size", 2<<20, func() error {
		return leavesNoTrace(ctx, c.near, func(conn *redis.Conn) error {
			alone := conn.Eval(ctx, script, scriptKeys).Err()
			_, inTransaction := conn.TxPipelined(ctx, func(p redis.Pipeliner) error {
				p.FlushAll(ctx) // the good clients would miss their keys
				p.Eval(ctx, script, scriptKeys)
				return nil
			})
			return errors.Join(wantReply(alone, rolledBack), wantReply(inTransaction, rolledBack))
		})
	})
}

func scriptTimeout(ctx context.Context, c *testCluster) error {
	return c.near.with(ctx, "script-time-limit", 100, func() error {
		return leavesNoTrace(ctx, c.near, func(conn *redis.Conn) error {
			return wantReply(conn.Eval(ctx, endlessLoop, scriptKeys).Err(), "script-time-limit")
		})
	})
}

func scriptKill(ctx context.Context, c *testCluster) error {
	const library = "#!lua name=endless\nredis.register_function('endless', function(KEYS) " + endlessLoop + " end)"
	if err := c.near.db.FunctionLoad(ctx, library).Err(); err != nil {
		return err
	}
	err := c.near.with(ctx, "busy-reply-threshold", 50, func() error {
		if err := killLoop(ctx, c, "SCRIPT", "EVAL", endlessLoop); err != nil {
			return err
		}
		return killLoop(ctx, c, "FUNCTION", "FCALL", "endless")
	})
	return errors.Join(err, c.near.db.FunctionDelete(ctx, "endless").Err())
}

// killLoop starts a script or function that never ends, waits until the node is busy, and kills it.
func killLoop(ctx context.Context, c *testCluster, kind, command, what string) error {
	return leavesNoTrace(ctx, c.near, func(conn *redis.Conn) error {
		reply := make(chan error, 1)
		go func() { reply <- conn.Do(ctx, command, what, 2, lockKey, queueKey).Err() }()
		err := await(ctx, "the node is busy and status says why", func(ctx context.Context) error {
			// status takes seconds while a primary is busy, so it is asked about one kind only.
			if err := wantReply(c.near.db.Get(ctx, lockKey).Err(), "BUSY"); err != nil || kind != "SCRIPT" {
				return err
			}
			if out, _ := c.tool(ctx, "status", "--sample", "0"); !strings.Contains(out, kind+" KILL") {
				return errors.New(out)
			}
			return nil
		})
		if refused := c.near.db.Do(ctx, kind, "KILL").Err(); refused != nil {
			err = errors.Join(err, refused)
			c.near.proc.Kill() // nothing else would end the clients' wait
		}
		return errors.Join(err, wantReply(<-reply, rolledBack))
	})
}

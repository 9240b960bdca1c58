package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// databases is how many the node has.
const databases = 16

// contents is what a node holds, key by key: a digest of all does not say where it differs, nor when keys expire.
type contents map[place]value

type place struct {
	db  int
	key string
}

type value struct {
	digest  string
	expires int64 // Unix milliseconds; -1: never
}

// lasting waits until the keys that attackers gave a short life are gone, and returns the rest.
// One that expired during a restart would look lost.
func (n *node) lasting() (all contents) {
	n.t.Helper()
	testenv.Eventually(n.t, soon, "no key is about to expire", func(ctx context.Context) (err error) {
		if all, err = n.contents(ctx); err != nil {
			return err
		}
		for p, v := range all {
			if v.expires != -1 && v.expires < time.Now().Add(time.Hour).UnixMilli() {
				return fmt.Errorf("%.40q ends at %d", p.key, v.expires)
			}
		}
		return nil
	})
	return all
}

func (n *node) contents(ctx context.Context) (contents, error) {
	all := contents{}
	for db := range databases {
		c := redis.NewClient(&redis.Options{Addr: n.Addr, Password: password, DB: db, ReadTimeout: goodTimeout})
		if err := errors.Join(all.read(ctx, c), c.Close()); err != nil {
			return nil, fmt.Errorf("database %d: %w", db, err)
		}
	}
	return all, nil
}

// read adds the keys of c's database.
func (all contents) read(ctx context.Context, c *redis.Client) error {
	keys, err := c.Keys(ctx, "*").Result()
	if err != nil {
		return err
	}
	for _, key := range keys {
		digest, err := c.Do(ctx, "DEBUG", "DIGEST-VALUE", key).StringSlice()
		if err != nil {
			return err
		}
		expires, err := c.Do(ctx, "PEXPIRETIME", key).Int64()
		if err != nil {
			return err
		}
		all[place{c.Options().DB, key}] = value{digest[0], expires}
	}
	size, err := c.DBSize(ctx).Result()
	if err == nil && size != int64(len(keys)) { // DEBUG DIGEST counts what has expired and is not deleted yet
		err = fmt.Errorf("%d keys are held and %d listed", size, len(keys))
	}
	return err
}

// differences names the keys that are not as they were.
func differences(before, after contents) (lines []string) {
	for _, side := range []contents{before, after} {
		for p := range side {
			if before[p] != after[p] {
				lines = append(lines, fmt.Sprintf("%.40q of database %d is %+v, was %+v", p.key, p.db, after[p], before[p]))
			}
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

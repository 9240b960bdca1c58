package gigabytes

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/cespare/xxhash/v2"
	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// applicationPrefix begins the keys that the application writes during the steps. Digests omit them.
const applicationPrefix = "application:"

// pageSize is how many keys, or elements of a large collection, are read at a time.
const pageSize = 2000

// digest covers the keys of database 0 with their values and expiry times. It is a sum, so shards can be added in any
// order. A client computes it from ordinary reads, and so it does not depend on the code under test.
type digest struct {
	Keys, Elements int
	Sum            uint64
}

func (d *digest) addElement(parts ...string) {
	var h xxhash.Digest
	h.Reset()
	for _, part := range parts {
		h.WriteString(part)
		h.WriteString("\x00")
	}
	d.Elements++
	d.Sum += h.Sum64()
}

// readDigest reads a server, or all primaries of a cluster.
func readDigest(ctx context.Context, c redis.UniversalClient) (d digest, _ error) {
	shards, ok := c.(*redis.ClusterClient)
	if !ok {
		err := d.addServer(ctx, c)
		return d, err
	}
	var oneAtATime sync.Mutex
	err := shards.ForEachMaster(ctx, func(ctx context.Context, primary *redis.Client) error {
		oneAtATime.Lock()
		defer oneAtATime.Unlock()
		return d.addServer(ctx, primary)
	})
	return d, err
}

func (d *digest) addServer(ctx context.Context, c redis.Cmdable) error {
	// SCAN may return a key twice. Hashes take less memory than the names.
	seen := map[uint64]bool{}
	for cursor := uint64(0); ; {
		page, next, err := c.Scan(ctx, cursor, "", pageSize).Result()
		if err != nil {
			return err
		}

		var keys []string
		for _, key := range page {
			hash := xxhash.Sum64String(key)
			if !seen[hash] && !strings.HasPrefix(key, applicationPrefix) {
				keys = append(keys, key)
			}
			seen[hash] = true
		}
		if err := d.addKeys(ctx, c, keys); err != nil {
			return err
		}

		if next == 0 {
			return nil
		}
		cursor = next
	}
}

// addKeys takes each key's type from its name, which saves a round trip. A key of another type fails the read.
func (d *digest) addKeys(ctx context.Context, c redis.Cmdable, keys []string) error {
	p := c.Pipeline()
	for _, key := range keys {
		p.PExpireTime(ctx, key)
		switch kind, _, _ := strings.Cut(key, ":"); kind {
		case "user":
			p.HGetAll(ctx, key)
		case "follows":
			p.SMembers(ctx, key)
		case "board", "jobs", "events":
			if err := d.addLarge(ctx, c, kind, key); err != nil {
				return fmt.Errorf("%s: %w", key, err)
			}
		default:
			p.Get(ctx, key)
		}
	}
	replies, err := p.Exec(ctx)
	if err != nil {
		return err
	}

	d.Keys += len(keys)
	for _, reply := range replies {
		key := reply.Args()[1].(string)
		switch reply := reply.(type) {
		case *redis.DurationCmd:
			d.addElement(key, "expires", strconv.FormatInt(int64(reply.Val()), 10))
		case *redis.StringCmd:
			d.addElement(key, reply.Val())
		case *redis.StringSliceCmd:
			for _, member := range reply.Val() {
				d.addElement(key, member)
			}
		case *redis.MapStringStringCmd:
			for field, value := range reply.Val() {
				d.addElement(key, field, value)
			}
		}
	}
	return nil
}

// addLarge reads an ordered collection in pages, because a whole one may exceed the limit on a reply.
func (d *digest) addLarge(ctx context.Context, c redis.Cmdable, kind, key string) error {
	afterID := "0"
	for first := int64(0); ; first += pageSize {
		var page []string
		var err error
		switch kind {
		case "jobs":
			page, err = c.LRange(ctx, key, first, first+pageSize-1).Result()
		case "board":
			var members []redis.Z
			members, err = c.ZRangeWithScores(ctx, key, first, first+pageSize-1).Result()
			for _, m := range members {
				page = append(page, fmt.Sprintln(m.Member, m.Score))
			}
		case "events":
			var entries []redis.XMessage
			entries, err = c.XRangeN(ctx, key, "("+afterID, "+", pageSize).Result()
			for _, e := range entries {
				page = append(page, fmt.Sprintln(e.ID, e.Values))
				afterID = e.ID
			}
		}
		if err != nil || len(page) == 0 {
			return err
		}

		for i, element := range page {
			d.addElement(key, strconv.FormatInt(first+int64(i), 10), element)
		}
	}
}

func TestDigestNoticesEveryKindOfChange(t *testing.T) {
	ctx, data := t.Context(), newDataset(100*bytesPerUser)
	c := dialRedis(t, testenv.StartRedis(t))
	digestAfter := func(command string) digest {
		must(t, c.FlushAll(ctx).Err())
		must(t, data.writeTo(ctx, c))
		// These have more than one page.
		const grow = `for i = 1, ARGV[1] do redis.call('rpush', 'jobs:0', i) redis.call('zadd', 'board:0', 1000 + i, i) redis.call('xadd', 'events:0', 1800000000000 + i, 'n', i) end return 1`
		must(t, c.Eval(ctx, grow, nil, pageSize).Err())

		var args []any
		for word := range strings.FieldsSeq(command) {
			args = append(args, word)
		}
		must(t, c.Do(ctx, args...).Err())
		d, err := readDigest(ctx, c)
		must(t, err)
		return d
	}

	original := digestAfter("PING")
	if got := digestAfter("SADD " + applicationPrefix + "undo 1"); got != original {
		t.Errorf("with a write of the application: %+v, want %+v", got, original)
	}
	for _, command := range []string{
		"DEL user:1", "SET other 1", "RENAME page:0 page:1", "SETRANGE page:0 5000 !", "HSET user:1 plan paid", "EXPIRE user:1 1000",
		"PERSIST session:" + randomHex("1"), "SMOVE follows:1 follows:2 1", "ZINCRBY board:0 0.5 2000", "LSET jobs:0 -1 other",
		"LMOVE jobs:0 jobs:0 LEFT RIGHT", "XDEL events:0 1800000002000",
	} {
		if digestAfter(command) == original {
			t.Errorf("%s does not change the digest", command)
		}
	}
}

package gigabytes

import (
	"context"
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// bytesPerUser is what one user adds to a node's used_memory_dataset. The import logs the total.
const bytesPerUser = 927

// largeKeys are examples of each kind of large collection.
var largeKeys = []string{"board:0", "follows:0", "events:0", "jobs:0"}

// dataset is that of a web application: a hash and an expiring session for each user, some pages of 8 kB, and large
// collections of each type. It is the same whenever it is written.
type dataset struct {
	users   int
	expires time.Time // of the sessions
}

func newDataset(size int64) dataset {
	return dataset{users: int(size / bytesPerUser), expires: time.Now().Add(10 * 24 * time.Hour)}
}

func (d dataset) writeTo(ctx context.Context, c redis.UniversalClient) error {
	const usersPerPipeline = 500
	for first := 0; first < d.users; first += usersPerPipeline {
		p := c.Pipeline()
		for i := first; i < min(first+usersPerPipeline, d.users); i++ {
			d.addUser(ctx, p, i)
		}
		if _, err := p.Exec(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (d dataset) addUser(ctx context.Context, p redis.Pipeliner, i int) {
	key := func(prefix string, n int) string { return prefix + strconv.Itoa(n) }
	user, id := key("user:", i), randomHex(strconv.Itoa(i))

	p.HSet(ctx, user, "name", id[:12], "email", id[:16]+"@example.com", "plan", "free", "visits", i%977, "token", id, "created", 1700000000+i)
	p.Do(ctx, "SET", "session:"+id, document(i, 6), "PXAT", d.expires.UnixMilli()+int64(i))
	p.ZAdd(ctx, key("board:", i%20), redis.Z{Score: float64(i % 100003), Member: user})
	p.SAdd(ctx, key("follows:", i%5003), i)
	if i%4 == 0 {
		p.Do(ctx, "XADD", key("events:", i%16), 1700000000000+int64(i), "user", i, "what", id)
		p.RPush(ctx, key("jobs:", i%8), document(i, 2))
	}
	if i%40 == 0 {
		p.Set(ctx, key("page:", i), document(i, 160), 0)
	}
}

// document returns JSON in which two fifths of the bytes are random digits.
func document(user, fields int) string {
	parts := make([]string, fields)
	for j := range parts {
		parts[j] = fmt.Sprintf(`"field%d":"%s lorem ipsum dolor"`, j+1, randomHex(strconv.Itoa(user) + strconv.Itoa(j+1))[:20])
	}
	return "{" + strings.Join(parts, ",") + "}"
}

func randomHex(seed string) string {
	sum := sha1.Sum([]byte(seed))
	return hex.EncodeToString(sum[:])
}

package sim

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// impatientClient gives up after clientTimeout, and does not retry.
func impatientClient(s *Shard, n *Node) *redis.Client {
	return redis.NewClient(&redis.Options{
		Addr: n.Addr, PoolSize: 1, MaxRetries: -1, ReadTimeout: clientTimeout,
		Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
			return s.Admin.Network.DialContext(ctx, network, addr)
		},
	})
}

// Large entries wait for the bucket, and every later write waits for them. Only the first may do so.
func TestHungBucketLosesNoJob(t *testing.T) {
	const writers, workers, jobs, rounds = 8, 20, 1000, 3
	bubble.Test(t, func(t *testing.T) {
		s := Start(t, Options{Nodes: 1, Log: io.Discard})
		n, _ := primary(t, s, 0)
		ctx, value := t.Context(), make([]byte, 1_200_000)
		rand.Read(value)
		admin := impatientClient(s, n)
		defer admin.Close()
		if err := admin.RPush(ctx, "jobs", strings.Fields(strings.Repeat("job ", jobs))).Err(); err != nil {
			t.Fatal(err)
		}

		heal := s.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Drop})
		var clients sync.WaitGroup
		repeat := func(times int, pause time.Duration, request func(db *redis.Client) error) {
			clients.Go(func() {
				db := impatientClient(s, n)
				defer db.Close()
				for range times {
					began := time.Now()
					err := request(db)
					if took := time.Since(began); err != nil || took > 1500*time.Millisecond {
						t.Errorf("a request took %v: %v", took, err)
						return
					}
					time.Sleep(pause)
				}
			})
		}
		for i := range writers {
			repeat(rounds, 2*time.Second, func(db *redis.Client) error { return db.Set(ctx, fmt.Sprint("k", i), value, 0).Err() })
		}
		var delivered atomic.Int64
		for range workers {
			repeat(10*rounds, 200*time.Millisecond, func(db *redis.Client) error {
				err := db.RPop(ctx, "jobs").Err()
				if err == nil {
					delivered.Add(1)
				}
				return err
			})
		}
		clients.Wait()

		heal()
		time.Sleep(time.Minute) // the head is sealed
		if queued := admin.LLen(ctx, "jobs").Val(); delivered.Load()+queued != jobs {
			t.Errorf("of %d jobs, %d were delivered and %d are queued", jobs, delivered.Load(), queued)
		}

		if err := admin.Set(ctx, "k", value, 0).Err(); err != nil {
			t.Fatal(err)
		}
		spills, err := s3segments.NewShard(s.Admin.Store, 0).ListSpills(ctx)
		if err != nil || len(spills) != 1 {
			t.Errorf("after the outage, the bucket has the large entries %v: %v", spills, err)
		}
	})
}

package servers

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/agent"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// crowd is clients of one endpoint. Each has a connection of its own, and none retries.
type crowd struct {
	t       *testing.T
	options redis.Options
	scale   int // multiplies the number of clients
}

func (c crowd) connect(n int) []*redis.Client {
	options := c.options
	options.PoolSize, options.MaxRetries, options.DialTimeout, options.ReadTimeout, options.WriteTimeout = 1, -1, patience, 5*patience, 5*patience
	clients := make([]*redis.Client, n)
	for i := range clients {
		clients[i] = redis.NewClient(new(options))
		c.t.Cleanup(func() { clients[i].Close() })
		must(c.t, clients[i].Ping(c.t.Context()).Err())
	}
	return clients
}

// each runs a function on n times scale clients at once.
func (c crowd) each(n int, run func(ctx context.Context, i int, db *redis.Client) error) {
	var wg sync.WaitGroup
	var failed atomic.Int32
	clients := c.connect(n * c.scale)
	for i, db := range clients {
		wg.Go(func() {
			if err := run(c.t.Context(), i, db); err != nil && failed.Add(1) <= 3 {
				c.t.Errorf("client %d: %v", i, err)
			}
		})
	}
	if wg.Wait(); failed.Load() > 0 {
		c.t.Errorf("%d of %d clients failed", failed.Load(), len(clients))
	}
}

func wantSize(got string, err error, want int) error {
	if err == nil && len(got) != want {
		return fmt.Errorf("got %d bytes, want %d", len(got), want)
	}
	return err
}

func readAtOnce(size int) func(crowd, *redis.Client) {
	return func(c crowd, admin *redis.Client) {
		must(c.t, admin.Set(c.t.Context(), "k", strings.Repeat("v", size), 0).Err())
		c.each(200, func(ctx context.Context, _ int, db *redis.Client) error {
			got, err := db.Get(ctx, "k").Result()
			return wantSize(got, err, size)
		})
	}
}

// busyLoads each exceed the default maxmemory-clients of a node of 1 GiB.
var busyLoads = []struct {
	name string
	run  func(c crowd, admin *redis.Client)
}{
	{"workers", func(c crowd, admin *redis.Client) {
		const jobs, size = 600, 400_000
		for range jobs {
			must(c.t, admin.LPush(c.t.Context(), "jobs", strings.Repeat("j", size)).Err())
		}
		var delivered atomic.Int64
		c.each(300, func(ctx context.Context, _ int, db *redis.Client) error {
			job, err := db.BRPop(ctx, 10*time.Second, "jobs").Result()
			if err == redis.Nil {
				return nil
			} else if err != nil {
				return err
			}
			delivered.Add(1)
			return wantSize(job[1], nil, size)
		})
		if queued := admin.LLen(c.t.Context(), "jobs").Val(); delivered.Load()+queued != jobs || delivered.Load() == 0 {
			c.t.Errorf("of %d jobs, %d were delivered and %d are queued", jobs, delivered.Load(), queued)
		}
	}},
	{"reads of 1 MB", readAtOnce(1_000_000)},
	{"reads of 5 MB", readAtOnce(5_000_000)},
	{"subscribers", func(c crowd, admin *redis.Client) {
		const size = 1_000_000
		var subscribed atomic.Int64
		c.each(200, func(ctx context.Context, _ int, db *redis.Client) error {
			sub := db.Subscribe(ctx, "news")
			defer sub.Close()
			_, err := sub.Receive(ctx)
			if subscribed.Add(1) == int64(200*c.scale) {
				err = admin.Publish(ctx, "news", strings.Repeat("m", size)).Err()
			}
			if err != nil {
				return err
			}
			got, err := sub.ReceiveTimeout(ctx, 5*patience)
			if err != nil {
				return err
			}
			return wantSize(got.(*redis.Message).Payload, nil, size)
		})
	}},
	{"pipeline", func(c crowd, admin *redis.Client) {
		const size = 100_000
		must(c.t, admin.Set(c.t.Context(), "k", strings.Repeat("v", size), 0).Err())
		c.each(1, func(ctx context.Context, _ int, db *redis.Client) error {
			pipeline := db.Pipeline()
			var last *redis.StringCmd
			for range 1500 {
				last = pipeline.Get(ctx, "k")
			}
			_, err := pipeline.Exec(ctx)
			return wantSize(last.Val(), err, size)
		})
	}},
	{"transaction", func(c crowd, admin *redis.Client) {
		const sets = 400_000
		value := strings.Repeat("v", 100)
		c.each(1, func(ctx context.Context, _ int, db *redis.Client) error {
			tx := db.TxPipeline()
			for i := range sets {
				tx.Set(ctx, "key:"+strconv.Itoa(i), value, 0)
			}
			_, err := tx.Exec(ctx)
			return err
		})
		if keys := admin.DBSize(c.t.Context()).Val(); keys < sets {
			c.t.Errorf("there are %d keys", keys)
		}
	}},
	{"uploads", func(c crowd, _ *redis.Client) {
		value := strings.Repeat("v", 8_000_000)
		c.each(16, func(ctx context.Context, i int, db *redis.Client) error {
			return db.Set(ctx, fmt.Sprint("k", i%16), value, 0).Err()
		})
	}},
	{"too large", func(c crowd, admin *redis.Client) {
		err := admin.Set(c.t.Context(), "k", strings.Repeat("v", 100_000_000), 0).Err()
		contains(c.t, fmt.Sprint(err), "ERR the request exceeds", "maxmemory-clients")
	}},
}

// bystand is a worker with tiny jobs. It runs until stop is called, which returns its longest wait.
func (c crowd) bystand() (stop func() time.Duration) {
	db, done := c.connect(1)[0], make(chan struct{})
	var longest time.Duration
	var wg sync.WaitGroup
	wg.Go(func() {
		for ctx := context.Background(); ; {
			began := time.Now()
			if err := db.Get(ctx, "none").Err(); err != redis.Nil {
				c.t.Errorf("a small read got %v", err)
				return
			}
			longest = max(longest, time.Since(began))
			db.LPush(ctx, "tiny", "job")
			if err := db.BRPop(ctx, time.Minute, "tiny").Err(); err != nil {
				c.t.Errorf("a worker with tiny jobs got %v", err)
				return
			}
			select {
			case <-done:
				return
			case <-time.After(10 * time.Millisecond):
			}
		}
	})
	stop = sync.OnceValue(func() time.Duration {
		close(done)
		wg.Wait()
		return longest
	})
	c.t.Cleanup(func() { stop() })
	return stop
}

// peakMiB returns a process's highest resident memory since the last call.
func peakMiB(t *testing.T, pid int) int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	must(t, err)
	must(t, os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0))
	kib, err := strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s+(\d+)`).FindSubmatch(status)[1]))
	must(t, err)
	return kib >> 10
}

// startSidecar starts a program's relay for the cluster shop, with the memory limit of the printed Kubernetes container.
func (m *machine) startSidecar(program string, printed redis.Options) (redis.Options, *testenv.Process) {
	local := redis.Options{Addr: testenv.FreeAddr(m.t), Username: printed.Username, Password: printed.Password}
	c := cluster.Command(program, nil, "relay", "--nodes", printed.Addr, "--node-ca", tempFile(m.t, m.shop().CACertificate),
		"--listen", local.Addr, "--maxclients", "0")
	c.Env = append(c.Env, "GOMEMLIMIT=179MiB")
	sidecar := testenv.Start(m.t, c)

	db := redis.NewClient(new(local))
	defer db.Close()
	must(m.t, sidecar.Ready(patience, func(ctx context.Context) error { return db.Ping(ctx).Err() }))
	return local, sidecar
}

// TestBusyCluster loads a default cluster at the printed URL and behind a sidecar. No client may be closed.
func TestBusyCluster(t *testing.T) { testBusyCluster(t, 1) }

func TestBusyClusterWithTenTimesTheClients(t *testing.T) {
	testenv.Exhaustive(t)
	testBusyCluster(t, 10)
}

func testBusyCluster(t *testing.T, scale int) {
	const nodeMiB = 1024
	if runtime.GOOS != "linux" {
		t.Skip("reads /proc")
	}
	m := newMachine(t, "a", testenv.Redoubt(t))
	m.Start(m.InitArgs(stores.StartVersityGW(t), append(longLease(t), "--memory", "4GiB")...)...).AwaitReady()
	printed := *m.createShop("--node-memory", "1GiB", "--num-replicas-per-shard", "0").options
	behindSidecar, sidecar := m.startSidecar(testenv.Redoubt(t), printed)

	for _, endpoint := range []struct {
		name            string
		options         redis.Options
		relay, relayMiB int
	}{
		// A server's relay has no memory limit, so its heap may double between two collections.
		{"printed URL", printed, agent.RelayIn(m.Dir.Path(home.Agent)).PID(), 512},
		{"sidecar", behindSidecar, sidecar.PID(), 256},
	} {
		for _, load := range busyLoads {
			t.Run(endpoint.name+"/"+load.name, func(t *testing.T) {
				c := crowd{t: t, options: endpoint.options, scale: scale}
				admin := c.connect(1)[0]
				must(t, admin.FlushAll(t.Context()).Err())
				stop := c.bystand()
				load.run(c, admin)
				longest := stop()

				info := admin.InfoMap(t.Context(), "server", "stats")
				must(t, info.Err())
				if evicted := info.Item("Stats", "evicted_clients"); evicted != "0" {
					t.Errorf("evicted_clients is %s", evicted)
				}
				pid, err := strconv.Atoi(info.Item("Server", "process_id"))
				must(t, err)
				node, relay := peakMiB(t, pid), peakMiB(t, endpoint.relay)
				t.Logf("peak memory: node %d MiB, relay %d MiB; longest small read: %v", node, relay, longest.Round(time.Millisecond))
				if testenv.Measuring() && (node > nodeMiB || relay > endpoint.relayMiB) {
					t.Errorf("want at most %d and %d MiB", nodeMiB, endpoint.relayMiB)
				}
			})
		}
	}
}

package clients

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// mixedCrashes is crashes in which every second primary falls silent instead, like a machine without power.
func (c *testCluster) mixedCrashes(progress func()) {
	for round := range testenv.Rounds(c.t, 2) {
		old := c.Primary()
		if round%2 == 0 {
			c.Crash(old)
		} else {
			old.Stop()
			time.Sleep(2 * time.Second) // the default lease
			c.EndTerm(old)
		}
		c.PrimaryOtherThan(old)
		progress()
		old.Kill()
		c.restore(&balancer{})
	}
}

func jobsAt(t *testing.T, port int) jobSettings {
	return jobSettings{
		endpoint: endpoint{"127.0.0.1", port}, Username: username, Password: password,
		Stop: filepath.Join(t.TempDir(), "stop"), Kinds: []string{jobNow}, PauseMs: 10,
	}
}

// arq adds each job under WATCH, and drops it silently if that fails.
func TestCrashesAreInvisibleToArq(t *testing.T) {
	testenv.Exhaustive(t)
	c, port := startRelayed(t)
	s, python := jobsAt(t, port), filepath.Join(testenv.Root(t), ".tools", "arq", "bin", "python")
	q := startQueue(t, "arq", s, [][]string{{python, "-m", "arq", "arq_app.Worker"}, {python, "arq_app.py"}})
	progress := func() { awaitJobs(t, []*queue{q}, 20, (*queue).mustRun) }
	progress()
	c.mixedCrashes(progress)
	must(t, os.WriteFile(s.Stop, nil, 0o600))
	for len(q.mustLeft(t)) > 500 { // a long run's backlog may take longer than one wait
		progress()
	}
	awaitDrained(t, []*queue{q}, "all")
	if t.Logf("%d jobs, all done", len(q.jobs("queued"))); len(q.errors()) > 0 {
		t.Errorf("errors: %q", q.errors())
	}
}

// cachingClient is rueidis with its default settings, and one connection.
type cachingClient struct {
	rueidis.Client
	dials atomic.Int32
}

func startCachingClient(t *testing.T, port int) *cachingClient {
	c := &cachingClient{}
	var err error
	c.Client, err = rueidis.NewClient(rueidis.ClientOption{
		InitAddress: []string{local(port)}, Username: username, Password: password, PipelineMultiplex: -1,
		DialCtxFn: func(ctx context.Context, addr string, d *net.Dialer, _ *tls.Config) (net.Conn, error) {
			c.dials.Add(1)
			return d.DialContext(ctx, "tcp", addr)
		},
	})
	must(t, err)
	t.Cleanup(c.Close)
	return c
}

// follow has the writer increment a key to want. After one more reply, c must read that value, and then cache it.
func (c *cachingClient) follow(writer *cachingClient, key string, want int64) error {
	ctx := context.Background()
	if n, err := writer.Do(ctx, writer.B().Incr().Key(key).Build()).AsInt64(); n != want {
		return fmt.Errorf("increment %d of %s returned %d, %v", want, key, n, err)
	}
	if err := c.Do(ctx, c.B().Incr().Key("barrier").Build()).Error(); err != nil {
		return err
	}
	for range 10 {
		r := c.DoCache(ctx, c.B().Get().Key(key).Cache(), time.Hour)
		if n, err := r.AsInt64(); n != want {
			return fmt.Errorf("%s is %d, but the client read %d, %v (cached: %v)", key, want, n, err, r.IsCacheHit())
		}
		if r.IsCacheHit() {
			return nil
		}
	}
	return fmt.Errorf("%s is not cached", key)
}

// rueidis keeps its connections, and reads no stale value of keys that change all the time or only after a crash.
func TestCrashesAreInvisibleToRueidis(t *testing.T) {
	testenv.Exhaustive(t)
	c, port := startRelayed(t)
	reader, writer := startCachingClient(t, port), startCachingClient(t, port)
	var done atomic.Bool
	var checked atomic.Int64
	var wg sync.WaitGroup
	defer wg.Wait()
	defer done.Store(true)
	for i := range workers {
		wg.Go(func() {
			for n := int64(1); !done.Load(); n++ {
				if err := reader.follow(writer, fmt.Sprint("hot", i), n); err != nil {
					t.Error(err)
					return
				}
				checked.Add(1)
			}
		})
	}
	var cold int64
	progress := func() {
		cold++
		must(t, reader.follow(writer, "cold", cold))
	}
	progress()
	before := reader.dials.Load() + writer.dials.Load()
	c.mixedCrashes(progress)
	c.Run("failover")
	progress()
	if n := reader.dials.Load() + writer.dials.Load() - before; n > 0 {
		t.Errorf("%d connections were replaced", n)
	}
	t.Logf("%d values checked", checked.Load())
}

// A PUBLISH in flight closes a connection, and ioredis resends what has no reply. That must not double more increments
// than it does without resumption.
func TestCrashesAreInvisibleToMostPublishers(t *testing.T) {
	testenv.Exhaustive(t)
	doubled := map[string]int{}
	for _, resume := range []string{"yes", "no"} {
		t.Run("resume-connections="+resume, func(t *testing.T) {
			c := startClusterOf(t, cluster.NodeOptions{Flags: []string{"--resume-connections=" + resume}})
			port := c.StartSidecar().Port
			s := jobsAt(t, port)
			s.Prefix = "n"
			q := startQueue(t, "ioredis", s, [][]string{{testenv.Tool(t, "node"), "publisher.js"}})
			progress := func() { awaitJobs(t, []*queue{q}, 3, (*queue).mustRun) }
			progress()
			c.mixedCrashes(progress)
			must(t, os.WriteFile(s.Stop, nil, 0o600))
			awaitDrained(t, []*queue{q}, "all")
			for text := range q.jobs("doubled") {
				n, err := strconv.Atoi(text)
				if doubled[resume] = n; n < 0 || err != nil {
					t.Errorf("the counter is off by %s", text)
				}
			}
			t.Logf("%d messages, closed %d times, %d increments doubled", len(q.jobs("done")), q.counts("closed")["connection"], doubled[resume])
		})
	}
	if doubled["yes"] > doubled["no"] {
		t.Errorf("doubled increments by resume-connections: %v", doubled)
	}
}

package clients

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// shardedDev is `redoubt dev` in cluster mode.
type shardedDev struct {
	*cluster.Dev
	t  *testing.T
	at endpoint
}

func startShardedDev(t *testing.T, flags ...string) *shardedDev {
	d := cluster.NewDev(t, testenv.Redoubt(t), append([]string{"--requirepass", password, "--segment-age", "500ms"}, flags...)...).Start()
	t.Cleanup(d.Shutdown)
	return &shardedDev{d, t, endpoint{"127.0.0.1", d.Port}}
}

// awaitShards waits until dev runs the nodes of n shards.
func (d *shardedDev) awaitShards(n int) {
	d.t.Helper()
	testenv.Eventually(d.t, testenv.Patience, "dev to run its shards", func(context.Context) error {
		e, err := dev.ReadEndpoints(d.Dir)
		if err == nil && len(e.Shards()) != n {
			err = fmt.Errorf("it runs the shards %v", e.Shards())
		}
		return err
	})
}

// run fails the test unless a command succeeds and prints want.
func (d *shardedDev) run(want string, c testenv.Command) string {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), testenv.Patience)
	defer cancel()
	out, code, err := testenv.Run(ctx, c)
	if code != 0 || err != nil || !strings.Contains(out, want) {
		d.t.Fatalf("%s %q: exit %d, %v; want %q in:\n%s", c.Name, c.Args, code, err, want, out)
	}
	return out
}

// failOver runs a planned failover of a shard, once it has a replica.
func (d *shardedDev) failOver(shard int) {
	d.t.Helper()
	testenv.Eventually(d.t, testenv.Patience, "a replica", func(context.Context) error {
		if out := d.run("", d.Command("status", "--shard", strconv.Itoa(shard))); !strings.Contains(out, "  replica  ") {
			return fmt.Errorf("status:\n%s", out)
		}
		return nil
	})
	d.run("is the primary of shard", d.Command("failover", "--shard", strconv.Itoa(shard)))
}

func (d *shardedDev) tool(name string, args ...string) testenv.Command {
	return testenv.Command{Name: name, Path: testenv.Tool(d.t, name), Args: append([]string{"-h", d.at.Host, "-p", strconv.Itoa(d.at.Port), "-a", password}, args...)}
}

// keyInEveryThird returns a prefix that gives each of three shards the key of some worker.
func keyInEveryThird(library string) string {
	for n := 0; ; n++ {
		prefix, thirds := fmt.Sprint(library, n), map[int]bool{}
		for w := range workers {
			thirds[slot.Of(fmt.Appendf(nil, "%s:%d", prefix, w))*3/slot.Count] = true
		}
		if len(thirds) == 3 {
			return prefix
		}
	}
}

// glideTimeout is GLIDE's error after its default limit of 250 ms. A busy machine exceeds that without any event.
// It fails the test only when REDOUBT_TEST_LIBRARY has GLIDE tested alone.
const glideTimeout = "TimeoutError: timed out"

// nodeRedisDisconnect is node-redis's error for the requests in flight on a connection that it closes itself,
// because its new slot map no longer lists that primary. A failover of Redis Cluster causes it too.
const nodeRedisDisconnect = "Error: Disconnects client"

// withoutErrors removes up to limit errors that end with suffix.
func withoutErrors(errs []string, suffix string, limit int) []string {
	return slices.DeleteFunc(errs, func(e string) bool {
		if limit == 0 || !strings.HasSuffix(e, suffix) {
			return false
		}
		limit--
		return true
	})
}

// TestClusterClients takes each library, with its default settings, from one shard to three and to two, with planned
// failovers in between. None loses a write or sees an error, except for glideTimeout, and one nodeRedisDisconnect
// per worker and former primary.
func TestClusterClients(t *testing.T) {
	testenv.Exhaustive(t)
	d := startShardedDev(t, "--cluster-enabled")
	var apps []*app
	tested, alone := []string{"go-redis", "rueidis", "ioredis", "node-redis", "redis-py", "valkey-glide"}, len(libraries) == 1
	if alone {
		tested = libraries
	}
	for _, library := range tested {
		apps = append(apps, startApp(t, library, settings{endpoint: d.at, ClusterMode: true, Username: "default", Password: password, Key: keyInEveryThird(library)}))
	}
	s := jobSettings{
		endpoint: d.at, Username: "default", Password: password, Stop: filepath.Join(t.TempDir(), "stop"),
		Kinds: []string{jobNow, jobNow, jobLater}, PauseMs: 100, LaterMs: 200, Prefix: "{a}", // slot 15495 moves both times
	}
	queues := []*queue{startQueue(t, "BullMQ", s, [][]string{{testenv.Tool(t, "node"), "bullmq_cluster.js"}})}
	step := func(name string, formerPrimaries int, do func()) {
		t.Helper()
		do()
		goOn(t, apps)
		awaitJobs(t, queues, 3, (*queue).mustRun)
		for _, a := range apps {
			f := a.figures()
			t.Logf("%s: %s waited at most %v and saw %d errors", name, a.library, f.longest.Round(time.Millisecond), len(f.errors))
			if a.library == "valkey-glide" && !alone {
				f.errors = withoutErrors(f.errors, glideTimeout, len(f.errors))
			}
			if a.library == "node-redis" {
				f.errors = withoutErrors(f.errors, nodeRedisDisconnect, formerPrimaries*workers)
			}
			if len(f.errors) > 0 {
				t.Fatalf("%s: %s saw the errors %q", name, a.library, f.errors)
			}
			a.fresh()
		}
	}
	reshard := func(n int) func() {
		return func() {
			d.run(fmt.Sprintf("The cluster has %d shards", n), d.Command("reshard", "--shards", strconv.Itoa(n), "--yes"))
			d.awaitShards(n)
		}
	}
	step("start", 0, func() {})
	step("failover of one shard", 1, func() { d.failOver(0) })
	step("to three shards", 0, reshard(3))
	for shard := range 3 {
		step(fmt.Sprint("failover of shard ", shard), 1, func() { d.failOver(shard) })
	}
	step("to two shards", 1, reshard(2))
	step("failover of two shards", 2, func() { d.failOver(0); d.failOver(1) })
	must(t, os.WriteFile(s.Stop, nil, 0o600))
	awaitDrained(t, queues, "all")
	if lines := queues[0].complaints(); len(lines) > 0 {
		t.Errorf("BullMQ logged:\n%s", strings.Join(lines, "\n"))
	}
	for _, a := range apps {
		a.proc.Kill()
	}

	for _, key := range []string{"a", "b"} { // one in each shard
		d.run("OK", d.tool("redis-cli", "-c", "SET", key, "value of "+key))
		d.run("value of "+key, d.tool("redis-cli", "-c", "GET", key))
	}
	d.run("[OK] All 16384 slots covered", d.tool("redis-cli", "--cluster", "check", local(d.at.Port)))
	out := d.run("requests per second", d.tool("redis-benchmark", "--cluster", "-q", "-t", "set,get", "-n", "1000", "-c", "8"))
	if !strings.Contains(out, "Cluster has 2 master nodes") || strings.Contains(out, "Error") || strings.Contains(out, "WARNING") {
		t.Errorf("redis-benchmark:\n%s", out)
	}
}

// writers write distinct keys with a cluster client, and remember those that were acknowledged.
type writers struct {
	wg   sync.WaitGroup
	stop context.CancelFunc

	mu    sync.Mutex
	acked []string
}

func (d *shardedDev) client() *redis.ClusterClient {
	db := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{local(d.at.Port)}, Password: password})
	d.t.Cleanup(func() { db.Close() })
	return db
}

func valueOf(key string) string { return strings.Repeat(key, 100) }

func startWriters(t *testing.T, db *redis.ClusterClient) *writers {
	w := new(writers)
	ctx, cancel := context.WithCancel(t.Context())
	w.stop = func() { cancel(); w.wg.Wait() }
	t.Cleanup(w.stop)
	for worker := range 2 * workers {
		w.wg.Go(func() {
			tick := time.NewTicker(pauseMs * time.Millisecond)
			defer tick.Stop()
			for i := 0; ctx.Err() == nil; i++ {
				if key := fmt.Sprintf("%d:%d", worker, i); db.Set(ctx, key, valueOf(key), 0).Err() == nil {
					w.mu.Lock()
					w.acked = append(w.acked, key)
					w.mu.Unlock()
				}
				<-tick.C
			}
		})
	}
	return w
}

func (w *writers) keys() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.acked)
}

// await waits for n more acknowledged writes.
func (w *writers) await(t *testing.T, n int) {
	t.Helper()
	want := len(w.keys()) + n
	testenv.Eventually(t, testenv.Patience, "more writes", func(context.Context) error {
		if got := len(w.keys()); got < want {
			return fmt.Errorf("%d of %d", got, want)
		}
		return nil
	})
}

func (d *shardedDev) primaryPID(shard int) (int, error) {
	text, err := os.ReadFile(dev.PrimaryPIDFile(d.Dir, shard))
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(string(text)))
}

// signalPrimary finds the primary as dev tells its user to.
func (d *shardedDev) signalPrimary(shard int, signal syscall.Signal) (pid int) {
	d.t.Helper()
	testenv.Eventually(d.t, testenv.Patience, "a primary to signal", func(context.Context) (err error) {
		if pid, err = d.primaryPID(shard); err != nil {
			return err
		}
		return syscall.Kill(pid, signal)
	})
	return pid
}

// TestReshardWhilePrimariesAreKilled goes from three shards to five. In mid-migration the command is interrupted,
// every primary is killed, and so is dev. Every acknowledged write is there afterwards.
func TestReshardWhilePrimariesAreKilled(t *testing.T) {
	testenv.Exhaustive(t)
	d := startShardedDev(t, "--shards", "3")
	w := startWriters(t, d.client())
	w.await(t, 500)

	// At this rate the first moves outlast everything that happens to them below.
	reshard := testenv.Start(t, d.Command("reshard", "--shards", "5", "--rate", "2KiB", "--yes"))
	testenv.Eventually(t, testenv.Patience, "the new shards to have primaries", func(context.Context) error {
		_, third := os.Stat(dev.PrimaryPIDFile(d.Dir, 3))
		_, fourth := os.Stat(dev.PrimaryPIDFile(d.Dir, 4))
		return errors.Join(third, fourth)
	})
	w.await(t, 300)
	if code := reshard.Interrupt(testenv.Patience); code != 1 || !strings.Contains(reshard.Log(), "Continue it with --resume") {
		t.Fatalf("after Ctrl-C: exit %d\n%s", code, reshard.Log())
	}
	d.Kill()
	d.Restart()
	d.awaitShards(5)
	d.run("unfinished", d.Command("reshard", "--status"))

	reshard = testenv.Start(t, d.Command("reshard", "--resume", "--rate", "400KiB"))
	kills := 0
	for ; kills < 5 || reshard.Running() && kills < 8; kills++ {
		d.signalPrimary([]int{3, 0, 4, 1, 2}[kills%5], syscall.SIGKILL)
		w.await(t, 100)
	}
	if code := reshard.Wait(testenv.Patience); code != 0 || !strings.Contains(reshard.Log(), "The cluster has 5 shards") {
		t.Fatalf("exit %d\n%s", code, reshard.Log())
	}
	w.await(t, 100)
	w.stop()

	keys, db := w.keys(), d.client()
	t.Logf("%d acknowledged writes, %d killed primaries\n%s", len(keys), kills, reshard.Log())
	reads := db.Pipeline()
	var values []*redis.StringCmd
	for _, key := range keys {
		values = append(values, reads.Get(t.Context(), key))
	}
	_, _ = reads.Exec(t.Context()) // each command has its own error
	for i, v := range values {
		if v.Val() != valueOf(keys[i]) {
			t.Fatalf("the acknowledged write of %s is lost: %v", keys[i], v)
		}
	}
	if n, err := db.DBSize(t.Context()).Result(); err != nil || int(n) < len(keys) {
		t.Errorf("DBSIZE is %d, %v", n, err)
	}
	d.run("There is nothing to move", d.Command("reshard", "--shards", "5"))
}

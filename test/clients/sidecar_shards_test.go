package clients

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// In the applications of these tests (inflight/, java/LettuceInFlightApp.java and runInFlight), every worker reports
// 1, 2, 3 and so on. Workers 0 and 1 use INCR. Worker 2 reads its key under WATCH, pauses, and sets it. Worker 3 is
// blocked on a list, to which the test pushes those numbers. Only the read timeout differs from the defaults.
const (
	asInFlight             = "go-redis-in-flight"
	watchWorker, popWorker = ":2", ":3"
	// watchFailed ends the error of a transaction that has not run. Only the move of its slot may cause that.
	watchFailed = "the watch has failed"
)

// runInFlight is that application with go-redis.
func runInFlight(config string) error {
	var s settings
	if err := json.Unmarshal([]byte(config), &s); err != nil {
		return err
	}
	ctx := context.Background()
	db := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{local(s.Port)}, Username: s.Username, Password: s.Password, ReadTimeout: time.Minute})
	s.runWorkers(func(key string) (n int64, err error) {
		switch strings.TrimPrefix(key, s.Key) {
		case popWorker:
			popped, err := db.BLPop(ctx, 0, key).Result()
			if err == nil {
				_, err = fmt.Sscan(popped[1], &n)
			}
			return n, err
		case watchWorker:
			err = db.Watch(ctx, func(tx *redis.Tx) (err error) {
				if n, err = tx.Get(ctx, key).Int64(); err != nil && err != redis.Nil {
					return err
				}
				time.Sleep(time.Duration(s.PauseMs) * time.Millisecond)
				_, err = tx.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Set(ctx, key, n+1, 0).Err() })
				return err
			}, key)
			if err == redis.TxFailedErr || redis.HasErrorPrefix(err, "EXECABORT") {
				err = errors.New(watchFailed)
			}
			return n + 1, err
		}
		return db.Incr(ctx, key).Result()
	}, nil)
	return nil
}

func goRedisInFlight(t *testing.T) testenv.Command {
	self, err := os.Executable()
	must(t, err)
	return testenv.Command{Name: "go-redis", Path: self, Args: []string{asInFlight}}
}

func (c *sidecarCluster) settings(library string) settings {
	return settings{endpoint: endpoint{"127.0.0.1", c.sidecar.Port}, ClusterMode: true, Username: username, Password: password, Key: keyInEveryThird(library)}
}

// startInFlight starts applications, and feeds their lists until the test ends.
func (c *sidecarCluster) startInFlight(programs ...testenv.Command) (apps []*app) {
	t, db := c.t, c.client("producer")
	var producers sync.WaitGroup
	t.Cleanup(producers.Wait)
	for _, p := range programs {
		s := c.settings(p.Name)
		apps = append(apps, startProgram(t, p, s))
		producers.Go(func() {
			pace := time.NewTicker(4 * pauseMs * time.Millisecond) // slower than the worker, which therefore blocks
			defer pace.Stop()
			for n := 1; t.Context().Err() == nil; n++ {
				if err := db.RPush(t.Context(), s.Key+popWorker, n).Err(); err != nil && t.Context().Err() == nil {
					t.Errorf("the producer for %s: %v", p.Name, err)
				}
				<-pace.C
			}
		})
		goOn(t, apps)
	}
	return apps
}

// expectExactlyOnce fails the test if a command has failed or run twice, or a pop was lost.
func expectExactlyOnce(t *testing.T, apps []*app, event string, slotsMoved bool) {
	t.Helper()
	goOn(t, apps)
	var waits []string
	for _, a := range apps {
		f := a.figures()
		waits = append(waits, fmt.Sprint(a.library, " ", f.longest.Round(time.Millisecond)))
		if slotsMoved {
			f.errors = withoutErrors(f.errors, watchFailed, 1)
		}
		if skipped := skippedBy(a); skipped > 0 || len(f.errors) > 0 {
			t.Errorf("%s: %s missed %d numbers, and saw the errors %q", event, a.library, skipped, f.errors)
		}
		a.fresh()
	}
	t.Logf("%s: longest waits: %s", event, strings.Join(waits, ", "))
}

func TestShardsBehindASidecarNeverFail(t *testing.T) {
	c := startSidecarCluster(t)
	apps := c.startInFlight(goRedisInFlight(t))
	c.losePrimary(1, false)
	expectExactlyOnce(t, apps, "a killed primary", false)
	c.addShard()
	expectExactlyOnce(t, apps, "an added shard", true)
	c.removeShard()
	expectExactlyOnce(t, apps, "a removed shard", true)
}

// Each round is one fault. Ten rounds have every kind.
func TestCrashesAreInvisibleToClusterClients(t *testing.T) {
	testenv.Exhaustive(t)
	c, java := startSidecarCluster(t), javaPrograms(t)
	lettuce := java[slices.IndexFunc(java, func(p testenv.Command) bool { return p.Name == "Lettuce" })]
	lettuce.Args[len(lettuce.Args)-1] = "LettuceInFlightApp"
	here, err := filepath.Abs("inflight")
	must(t, err)
	apps := c.startInFlight(lettuce, goRedisInFlight(t),
		testenv.Command{Name: "redis-py", Path: pythonOfPyPI(t), Args: []string{"-B", filepath.Join(here, "redispy.py")}},
		testenv.Command{
			Name: "ioredis", Path: testenv.Tool(t, "node"), Args: []string{filepath.Join(here, "ioredis.js")},
			Env: []string{"NODE_PATH=" + filepath.Join(testenv.Root(t), ".tools", "clients", "node_modules")},
		})
	expectExactlyOnce(t, apps, "start", false)

	const killed, silent, restarted, added, removed = "a killed primary", "a silent primary", "a rolling restart", "an added shard", "a removed shard"
	faults, replays := []string{killed, silent, restarted, added, killed, silent, killed, removed, silent, killed}, 0
	for round := range testenv.Rounds(t, len(faults)) {
		fault, shards := faults[round%len(faults)], c.topology().Members()
		switch fault {
		case added:
			c.addShard()
		case removed:
			c.removeShard()
		case restarted:
			for _, shard := range shards {
				c.restartShard(shard)
			}
		default:
			c.losePrimary(shards[round%len(shards)], fault == silent)
			replays++
		}
		expectExactlyOnce(t, apps, fmt.Sprint(round+1, ", ", fault), fault == added || fault == removed)
	}
	t.Logf("at least %d stored replies were replayed", replays)
	logResumptions(t, c.sidecar)
}

// These keep their default timeouts, which a failover can exceed. So they may see errors, but lose no write.
func TestOtherClusterClientsBehindASidecar(t *testing.T) {
	testenv.Exhaustive(t)
	c, jedis := startSidecarCluster(t), javaPrograms(t)[0]
	apps := []*app{startProgram(t, jedis, c.settings(jedis.Name))}
	for _, library := range []string{"valkey-glide", "rueidis", "node-redis"} {
		goOn(t, apps)
		apps = append(apps, startApp(t, library, c.settings(library)))
	}
	goOn(t, apps)
	for _, fault := range []func(){func() { c.losePrimary(1, false) }, c.addShard, c.removeShard} {
		fault()
		goOn(t, apps)
	}
	for _, a := range apps {
		t.Logf("%s missed %d numbers, and saw the errors %q", a.library, skippedBy(a), slices.Compact(a.figures().errors))
	}
}

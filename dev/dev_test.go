package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func start(t *testing.T, cfg Config) *Dev {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute) // so that a start that hangs fails its own test
	t.Cleanup(cancel)
	cfg.LeaseTTL = cmp.Or(cfg.LeaseTTL, 20*time.Second) // so that a busy machine causes no failover
	d, err := Start(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return d
}

// client connects to the i-th node.
func client(t *testing.T, d *Dev, i int) *redis.Client {
	t.Helper()
	c := redis.NewClient(&redis.Options{Addr: d.Endpoints().Nodes[i].Address, MaxRetries: -1})
	t.Cleanup(func() { c.Close() })
	return c
}

func TestDev(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cfg := Config{Dir: dir, Replicas: 2, Metrics: true, RequirePass: ""}
	d := start(t, cfg)
	e := d.Endpoints()
	if read, err := ReadEndpoints(dir); err != nil || fmt.Sprint(read) != fmt.Sprint(e) {
		t.Errorf("read from the directory: %+v, %v; want %+v", read, err, e)
	}
	testenv.Eventually(t, testenv.Patience, "the replicas are there", func(context.Context) error {
		if got := fmt.Sprint([]node.Role{d.Role("dev-1"), d.Role("dev-2"), d.Role("dev-3")}); got != "[primary replica replica]" {
			return fmt.Errorf("roles after a clean start: %s", got)
		}
		return nil
	})
	if err := client(t, d, 0).Set(t.Context(), "k", "v", 0).Err(); err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		eventuallyValue(t, client(t, d, i), i > 0, "k", "v")
	}
	health(t, e.Metrics)

	if _, err := Start(t.Context(), cfg); !errors.Is(err, ErrLocked) || !strings.Contains(err.Error(), fmt.Sprint(os.Getpid())) || !strings.Contains(err.Error(), dir) {
		t.Errorf("a second dev: %v", err)
	}
	if err := errors.Join(d.Close(), d.Close()); err != nil {
		t.Errorf("close: %v", err)
	}
	if _, err := ReadEndpoints(dir); !errors.Is(err, ErrNotRunning) {
		t.Errorf("endpoints of a dev that was closed: %v", err)
	}
	for _, addr := range []string{e.Nodes[0].Address, e.Nodes[2].Address, strings.TrimPrefix(e.S3.Endpoint, "http://")} {
		if c, err := net.Dial("tcp", addr); err == nil {
			c.Close()
			t.Errorf("%s still answers", addr)
		}
	}

	if c, err := net.Dial("unix", strings.TrimPrefix(e.Etcd[0], "unix://")); err == nil {
		c.Close()
		t.Error("etcd still answers")
	}

	cfg.Replicas = 0
	again := start(t, cfg)
	eventuallyValue(t, client(t, again, 0), false, "k", "v")
	if again.Endpoints().S3.SecretKey != e.S3.SecretKey {
		t.Error("the S3 endpoint has other credentials than before")
	}
}

func eventuallyValue(t *testing.T, c *redis.Client, replica bool, key, want string) {
	t.Helper()
	testenv.Eventually(t, testenv.Patience, key+" is there", func(ctx context.Context) error {
		got, err := "", error(nil)
		if replica {
			pipe := c.Pipeline()
			pipe.Do(ctx, "READONLY")
			get := pipe.Get(ctx, key)
			_, err = pipe.Exec(ctx)
			got = get.Val()
		} else {
			got, err = c.Get(ctx, key).Result()
		}
		if err == nil && got != want {
			err = fmt.Errorf("%s is %q, want %q", key, got, want)
		}
		return err
	})
}

func health(t *testing.T, metrics string) {
	t.Helper()
	get := func(url string) (int, string) {
		resp, err := http.Get(url)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		b, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		return resp.StatusCode, string(b)
	}
	if code, body := get(metrics); code != 200 || !strings.Contains(body, `node="dev-1"`) || !strings.Contains(body, `node="dev-3"`) || !strings.Contains(body, "go_goroutines") {
		t.Errorf("%s: %d, without a node's metrics or the process's", metrics, code)
	}
	if code, body := get(strings.TrimSuffix(metrics, "metrics") + "healthz"); code != 200 {
		t.Errorf("healthz: %d %s", code, body)
	}
}

// A dev that was killed leaves its primary's lease behind: here a term that is
// not ended stands for it. The next one must not wait until it expires.
func TestStartAfterKill(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := start(t, Config{Dir: dir})
	if err := client(t, d, 0).Set(t.Context(), "k", "v", 0).Err(); err != nil {
		t.Fatal(err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	leaveLease(t, dir, nodeID(Shard, 0))
	again := start(t, Config{Dir: dir})
	if role := again.Role("dev-1"); role != node.RolePrimary {
		t.Fatalf("the node is %v, although the dead primary's lease could be revoked", role)
	}
	eventuallyValue(t, client(t, again, 0), false, "k", "v")
}

// Another process's node is not this directory's to end.
func TestStartLeavesOtherNodesAlone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := start(t, Config{Dir: dir}).Close(); err != nil {
		t.Fatal(err)
	}
	leaveLease(t, dir, "elsewhere")
	d := start(t, Config{Dir: dir})
	if role := d.Role("dev-1"); role != node.RoleReplica {
		t.Errorf("another node leads, and this one is %v", role)
	}
	st, err := d.shard(Shard).State(t.Context())
	if err != nil || st.Leader == nil || st.Leader.NodeID != "elsewhere" {
		t.Errorf("the other node's lease: %+v, %v", st.Leader, err)
	}
}

func TestLeaseTTL(t *testing.T) {
	t.Parallel()
	const want = 45 * time.Second
	d := start(t, Config{Dir: t.TempDir(), LeaseTTL: want})
	st, err := d.shard(Shard).State(t.Context())
	if err != nil || st.Leader == nil {
		t.Fatalf("the leader: %+v, %v", st.Leader, err)
	}
	lease, err := d.etcd.client.TimeToLive(t.Context(), clientv3.LeaseID(st.Leader.LeaseID))
	if err != nil || lease.GrantedTTL != int64(want/time.Second) {
		t.Errorf("the leader's lease: %+v, %v", lease, err)
	}
}

// deadLease outlasts any test run, so a node leads only if the lease was revoked.
const deadLease = 24 * time.Hour

// leaveLease makes a node the leader as a process leaves it that was killed: on a
// lease that nobody renews.
func leaveLease(t *testing.T, dir, id string) {
	t.Helper()
	p, err := makePrivate(dir)
	if err != nil {
		t.Fatal(err)
	}
	e, err := startEtcd(t.Context(), dir, p.socket, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer e.close()
	lease, err := e.client.Grant(t.Context(), int64(deadLease/time.Second))
	if err != nil {
		t.Fatal(err)
	}
	leader := fmt.Sprintf(`{"node_id":%q,"address":"127.0.0.1:1"}`, id)
	if _, err := e.client.Put(t.Context(), "/redoubt/dev/shards/0000/leader", leader, clientv3.WithLease(lease.ID)); err != nil {
		t.Fatal(err)
	}
}

func TestPortInUse(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, text, _ := net.SplitHostPort(l.Addr().String())
	port, _ := strconv.Atoi(text)
	for flag, cfg := range map[string]Config{
		"--port":         {Port: port},
		"--s3-port":      {S3Port: port},
		"--metrics-port": {Metrics: true, MetricsPort: port},
	} {
		cfg.Dir = t.TempDir()
		_, err := Start(t.Context(), cfg)
		if !errors.Is(err, syscall.EADDRINUSE) || !strings.Contains(err.Error(), "choose one with "+flag) || !strings.Contains(err.Error(), text) {
			t.Errorf("port for %s in use: %v", flag, err)
		}
		if held, _, err := holder(cfg.Dir); held || err != nil {
			t.Errorf("after a start that failed the directory is held: %v, %v", held, err)
		}
	}
	if _, err := Start(t.Context(), Config{Dir: t.TempDir(), Bind: "192.0.2.1"}); err == nil || !strings.Contains(err.Error(), "--bind") {
		t.Errorf("an address of another machine: %v", err)
	}
}

func TestRecover(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cfg := Config{Dir: dir, SegmentAge: 10 * time.Millisecond}
	d := start(t, cfg)
	if err := client(t, d, 0).Set(t.Context(), "k", "v", 0).Err(); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, testenv.Patience, "everything is sealed", func(ctx context.Context) error {
		st, err := d.shard(Shard).State(ctx)
		if err == nil && st.HeadEntries > 0 {
			err = fmt.Errorf("%d entries in the head", st.HeadEntries)
		}
		return err
	})
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := Start(t.Context(), Config{Dir: dir, Recover: true}); !errors.Is(err, recovery.ErrKnown) {
		t.Errorf("recovery of what is not lost: %v", err)
	}
	if err := os.RemoveAll(filepath.Join(dir, "etcd")); err != nil {
		t.Fatal(err)
	}
	if _, err := Start(t.Context(), Config{Dir: dir}); !errors.Is(err, snapshot.ErrDataLeft) {
		t.Fatalf("start without etcd's data: %v", err)
	}
	cfg.Recover = true
	again := start(t, cfg)
	r := again.Recovered().Shards[0]
	if r == nil || r.Position.Seq != 2 || r.Keys != 1 || r.EntryTime.IsZero() {
		t.Errorf("recovered %+v", r)
	}
	c := client(t, again, 0)
	eventuallyValue(t, c, false, "k", "v")
	if err := c.Set(t.Context(), "k", "w", 0).Err(); err != nil {
		t.Errorf("write after a recovery: %v", err)
	}
	if _, err := Start(t.Context(), Config{Dir: t.TempDir(), Recover: true}); !errors.Is(err, snapshot.ErrNotFound) {
		t.Errorf("recovery of nothing: %v", err)
	}
}

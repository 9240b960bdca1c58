package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// Of two shards, the first starts with the hash tags {b} and {c}. The tests move the slot of {b}.
var movingSlot = slot.Of([]byte("b"))

// moveTest is a cluster in which a test requests moves itself.
type moveTest struct {
	*Sharded
	t     *testing.T
	ctx   context.Context
	moves int

	mu      sync.Mutex
	clients map[string]*redis.Client // by address and database
	onPhase func(shard int, p migration.Phase)
}

func withMoves(t *testing.T, o ShardedOptions, test func(c *moveTest)) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		c, configure := &moveTest{t: t, ctx: t.Context(), clients: map[string]*redis.Client{}}, o.Configure
		o.Log = io.MultiWriter(t.Output(), c)
		o.Configure = func(cfg *node.Config) {
			if cfg.SegmentAge = time.Second; configure != nil {
				configure(cfg)
			}
		}
		c.Sharded = StartSharded(t, o)
		defer func() {
			for _, client := range c.clients {
				c.ok(client.Close())
			}
		}()
		test(c)
	})
}

func (c *moveTest) ok(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

var phaseLogged = regexp.MustCompile(`msg="moving slots" .* shard=(\d+) .*phase=(\S+)`)

// Write takes the nodes' log lines, in which a primary names each phase that it has entered.
func (c *moveTest) Write(line []byte) (int, error) {
	c.mu.Lock()
	tell := c.onPhase
	c.mu.Unlock()
	if m := phaseLogged.FindSubmatch(line); m != nil && tell != nil {
		shard, _ := strconv.Atoi(string(m[1]))
		tell(shard, migration.Phase(m[2]))
	}
	return len(line), nil
}

// when returns a channel that is closed once a shard has entered a phase, before that is committed.
func (c *moveTest) when(shard int, p migration.Phase) <-chan struct{} {
	reached := make(chan struct{})
	once := sync.OnceFunc(func() { close(reached) })
	c.mu.Lock()
	defer c.mu.Unlock()
	c.onPhase = func(at int, now migration.Phase) {
		if at == shard && now == p {
			once()
		}
	}
	return reached
}

func (c *moveTest) wait(reached <-chan struct{}) {
	c.t.Helper()
	select {
	case <-reached:
	case <-time.After(recoverWithin):
		c.t.Fatal("the phase was not reached")
	}
}

// client returns a client of one node that never repeats a command.
func (c *moveTest) client(addr string, db int) *redis.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	name := fmt.Sprint(addr, "/", db)
	if c.clients[name] == nil {
		c.clients[name] = redis.NewClient(&redis.Options{
			Addr: addr, DB: db, Dialer: c.Admin.Network.DialContext, Protocol: 2, DisableIdentity: true, MaxRetries: -1, DialerRetries: 1,
			ReadTimeout: recoverWithin, ReadBufferSize: 4 << 10, WriteBufferSize: 4 << 10, PipelinePoolSize: -1,
			ConnMaxIdleTime: time.Second, // its node may have been restarted
		})
	}
	return c.clients[name]
}

func (c *moveTest) primary(shard int) *Node {
	c.t.Helper()
	n, _, err := c.Shards[shard].AwaitPrimary(c.ctx, 0)
	c.ok(err)
	return n
}

// on runs a command on a shard's primary, and returns its reply or error as text.
func (c *moveTest) on(shard, db int, command ...any) string {
	c.t.Helper()
	reply, err := c.client(c.primary(shard).Addr, db).Do(c.ctx, command...).Result()
	if err != nil && !errors.Is(err, redis.Nil) {
		return "error " + err.Error()
	}
	return fmt.Sprint(reply)
}

func anyWords(line string) (args []any) {
	for _, w := range strings.Fields(line) {
		args = append(args, w)
	}
	return args
}

// run runs commands, one per line, that must succeed.
func (c *moveTest) run(shard, db int, lines string) {
	c.t.Helper()
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		if reply := c.on(shard, db, anyWords(line)...); strings.HasPrefix(reply, "error ") {
			c.t.Fatalf("%.100s: %s", line, reply)
		}
	}
}

func (c *moveTest) want(shard int, command, prefix string) {
	c.t.Helper()
	if got := c.on(shard, 0, anyWords(command)...); !strings.HasPrefix(got, prefix) {
		c.t.Fatalf("%s on shard %d: got %.200q, want %q", command, shard, got, prefix)
	}
}

// request asks for a move of movingSlot, and returns its ID.
func (c *moveTest) request(source, target int, rate int64) string {
	c.t.Helper()
	c.moves++
	r := etcdfence.MoveRequest{
		ID: fmt.Sprint("m", c.moves), Slots: slot.SetOf(slot.Range{First: movingSlot, Last: movingSlot}),
		Source: source, Target: target, BytesPerSecond: rate,
	}
	c.ok(c.Etcd.RequestMove(c.ctx, r))
	return r.ID
}

func (c *moveTest) awaitMove(id, what string, reached func(*etcdfence.Move) bool) (m etcdfence.Move) {
	c.t.Helper()
	c.ok(await(c.ctx, "move "+id+" "+what, func(ctx context.Context) error {
		all, err := c.Etcd.Moves(ctx)
		if err != nil {
			return err
		}
		if m = all[slices.IndexFunc(all, func(m etcdfence.Move) bool { return m.ID == id })]; !reached(&m) {
			return fmt.Errorf("it is %s (%s), %+v", m.Phase, m.Reason, m.Progress)
		}
		return nil
	}))
	return m
}

// finish waits until a move has ended in a phase and all shards have forgotten it, and compares the nodes' data.
func (c *moveTest) finish(id string, phase etcdfence.MovePhase) etcdfence.Move {
	c.t.Helper()
	m := c.awaitMove(id, "has ended", (*etcdfence.Move).Finished)
	if m.Phase != phase {
		c.t.Fatalf("move %s is %s (%s), want %s", id, m.Phase, m.Reason, phase)
	}
	c.ok(await(c.ctx, "no shard has a move", func(ctx context.Context) error {
		all, err := c.Etcd.Slots(ctx)
		for _, st := range all {
			if len(st.Moves()) > 0 {
				return fmt.Errorf("%s", st.Encode())
			}
		}
		return err
	}))
	return m
}

// wantEqualReplicas compares each shard's nodes. No client may be writing.
func (c *moveTest) wantEqualReplicas() {
	c.t.Helper()
	c.ok(c.AwaitHealthy(c.ctx))
	for number, s := range c.Shards {
		digests := map[any]bool{}
		for _, n := range s.Nodes {
			digest, err := n.Do(c.ctx, "DEBUG", "DIGEST")
			c.ok(err)
			digests[digest] = true
		}
		if len(digests) != 1 {
			c.t.Fatalf("the nodes of shard %d differ: %v", number, digests)
		}
	}
}

// appender appends rising numbers to a list and adds them to a sum, in turn by a transaction and by a script.
type appender struct {
	c       *moveTest
	tag     string
	stop    func()
	acked   []int
	failed  []error
	longest time.Duration // of a write, with its redirects

	impatient atomic.Bool // end at the next redirect: without etcd, two shards can point at each other
}

const appendScript = `redis.call('RPUSH', KEYS[1], ARGV[1]) return redis.call('INCRBY', KEYS[2], ARGV[1])`

func (c *moveTest) startAppending(tag string, pause time.Duration) *appender {
	a, done := &appender{c: c, tag: tag}, make(chan struct{})
	var addrs []string
	for _, number := range slices.Sorted(maps.Keys(c.Shards)) {
		for _, n := range c.Shards[number].Nodes {
			addrs = append(addrs, n.Addr)
		}
	}
	addr := c.primary(0).Addr
	var wg sync.WaitGroup
	wg.Go(func() {
		for n := 1; ; n++ {
			select {
			case <-done:
				return
			case <-time.After(pause):
			}
			began := time.Now()
			err := a.write(addr, n)
			for ; redis.HasErrorPrefix(err, "MOVED"); err = a.write(addr, n) {
				if addr = strings.Fields(err.Error())[2]; a.impatient.Load() {
					return
				}
			}
			if a.longest = max(a.longest, time.Since(began)); err != nil {
				a.failed, addr = append(a.failed, err), addrs[n%len(addrs)]
			} else {
				a.acked = append(a.acked, n)
			}
		}
	})
	a.stop = sync.OnceFunc(func() { close(done); wg.Wait() })
	c.t.Cleanup(a.stop)
	return a
}

func (a *appender) write(addr string, n int) error {
	db, list, sum := a.c.client(addr, 0), "{"+a.tag+"}appended", "{"+a.tag+"}sum"
	if n%2 == 0 {
		return db.Eval(a.c.ctx, appendScript, []string{list, sum}, n).Err()
	}
	commands, err := db.TxPipelined(a.c.ctx, func(p redis.Pipeliner) error {
		p.RPush(a.c.ctx, list, n)
		p.IncrBy(a.c.ctx, sum, int64(n))
		return nil
	})
	if len(commands) > 0 && redis.HasErrorPrefix(commands[0].Err(), "MOVED") {
		return commands[0].Err()
	}
	return err
}

// check stops the appender, and expects each acknowledged write exactly once on a shard.
func (a *appender) check(shard int) {
	c := a.c
	c.t.Helper()
	a.stop()
	var list []int
	c.ok(c.client(c.primary(shard).Addr, 0).LRange(c.ctx, "{"+a.tag+"}appended", 0, -1).ScanSlice(&list))
	sum := 0
	for i, n := range list {
		if sum += n; i > 0 && n <= list[i-1] {
			c.t.Fatalf("write %d follows write %d", n, list[i-1])
		}
	}
	for _, n := range a.acked {
		if _, found := slices.BinarySearch(list, n); !found {
			c.t.Fatalf("the acknowledged write %d is lost", n)
		}
	}
	if c.want(shard, "GET {"+a.tag+"}sum", strconv.Itoa(sum)); len(a.acked) == 0 {
		c.t.Fatalf("no write has succeeded: %v", a.failed)
	}
}

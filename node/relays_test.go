package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// relayed are two nodes of a shard, each with a primary port and a readers' port.
func relayed(t *testing.T, change func(*Config)) (first, second *Node) {
	t.Helper()
	first = startNode(t, func(c *Config) {
		c.PrimaryListen, c.ReaderListen = "127.0.0.1:0", "127.0.0.1:0"
		if change != nil {
			change(c)
		}
	})
	cfg := first.cfg
	cfg.NodeID, cfg.AZ, cfg.Metrics = "n2", "b", nil
	second = runNode(t, cfg)
	waitRole(t, second, RoleReplica)
	testenv.Eventually(t, testenv.Patience, "the nodes to know each other", func(context.Context) error {
		if len(first.replicas()) == 0 || len(second.replicas()) == 0 {
			return errors.New("not yet")
		}
		return nil
	})
	return first, second
}

func primaryPort(n *Node) string { return n.relays[0].Addr() }
func readerPort(n *Node) string  { return n.relays[1].Addr() }

// The primary port of any node reaches the primary, which sees who the client really is; the
// readers' port reaches a replica. After a hand-over both are what they were.
func TestPrimaryPort(t *testing.T) {
	t.Parallel()
	first, second := relayed(t, nil)
	for range 2 {
		here, there := commandtest.Talk(t, primaryPort(first)), commandtest.Talk(t, primaryPort(second))
		here.Expect([2]string{"SET k 1", "+OK"})
		there.Expect([2]string{"INCR k", ":2"}, [2]string{"INCR k", ":3"})
		if got := here.Get("GET k"); got != "3" {
			t.Errorf("k is %s", got)
		}
		for _, c := range []*commandtest.Talker{here, there} {
			if own := "addr=" + c.Conn.LocalAddr().String() + " laddr=" + c.Conn.RemoteAddr().String() + " "; !strings.Contains(c.Get("CLIENT INFO"), own) {
				t.Errorf("the client is not shown as %s", own)
			}
		}
		for _, n := range []*Node{first, second} {
			r := commandtest.Talk(t, readerPort(n))
			testenv.Eventually(t, testenv.Patience, "the replica to have it", func(context.Context) error {
				if got := r.Get("GET k"); got != "3" {
					return errors.New(got)
				}
				return nil
			})
			if got := r.Get("SET k 4"); !strings.HasPrefix(got, "-READONLY") {
				t.Errorf("a write at the readers' port: %s", got)
			}
		}
		if err := first.shard.RequestHandover(t.Context(), etcdfence.Handover{}); err != nil {
			t.Fatal(err)
		}
		// Who has come to the primary goes on with the next one, as it was.
		for _, c := range []*commandtest.Talker{here, there} {
			if got := c.Get("INCR n"); !strings.HasPrefix(got, ":") {
				t.Errorf("after the hand-over: %s", got)
			}
		}
		// Whoever connects now waits for the next primary.
		if got := commandtest.Talk(t, primaryPort(first)).Ask("SET k 1"); got != "+OK" {
			t.Errorf("right after the hand-over: %s", got)
		}
	}
}

// What is passed on is as large as it is, both ways, and the end of one side is that of the other.
func TestPassedOnInFull(t *testing.T) {
	t.Parallel()
	_, second := relayed(t, nil)
	c := commandtest.Dial(t, primaryPort(second))
	value := strings.Repeat("0123456789abcdef", 1<<18)
	if got := string(c.Do("SET", "large", value)); got != "+OK\r\n" {
		t.Fatal(got)
	}
	if got := string(c.Do("GET", "large")); got != fmt.Sprintf("$%d\r\n%s\r\n", len(value), value) {
		t.Errorf("%d bytes came back", len(got))
	}
	if got := string(c.Do("QUIT")); got != "+OK\r\n" {
		t.Error(got)
	}
}

// Nobody who is no node gets to be taken for one, and what no node says is refused.
func TestStrangersAreNoNodes(t *testing.T) {
	t.Parallel()
	first, second := relayed(t, nil)
	if _, err := second.identity.Dial(t.Context(), first.Addr(), second.identity.Key()); err == nil {
		t.Error("a node with another key than etcd has is talked to")
	}
}

// An application with a pool of connections and default settings sees no error in planned
// hand-overs, and nothing is executed twice or not at all.
func TestPlannedHandoversAreNotSeen(t *testing.T) {
	t.Parallel()
	first, second := relayed(t, nil)
	const clients = 8
	var done atomic.Bool
	var added, errs atomic.Int64
	var slowest atomic.Int64
	var wg sync.WaitGroup
	for i := range clients {
		db := redis.NewClient(&redis.Options{Addr: primaryPort([]*Node{first, second}[i%2]), DB: i % 3, MaxRetries: -1, ClientName: fmt.Sprint("app", i)})
		defer db.Close()
		wg.Go(func() {
			for !done.Load() {
				began := time.Now()
				pipe := db.Pipeline() // more than one command is on its way
				for range 3 {
					pipe.Incr(t.Context(), fmt.Sprint("n", i))
				}
				if _, err := pipe.Exec(t.Context()); err != nil {
					errs.Add(1)
					t.Errorf("client %d: %v", i, err)
					return
				}
				added.Add(3)
				slowest.Store(max(slowest.Load(), int64(time.Since(began))))
			}
		})
	}
	nodes := []*Node{first, second}
	for i := range 6 {
		from, to := nodes[i%2], nodes[(i+1)%2]
		testenv.Eventually(t, beforeExpiry, "the hand-over", func(ctx context.Context) error {
			if to.Role() == RolePrimary && from.Role() == RoleReplica {
				return nil
			}
			if err := from.shard.RequestHandover(ctx, etcdfence.Handover{To: to.cfg.NodeID}); err != nil {
				return err
			}
			return errors.New("not yet")
		})
		before := added.Load()
		testenv.Eventually(t, testenv.Patience, "everybody to go on", func(context.Context) error {
			if added.Load() < before+clients*30 {
				return errors.New("not yet")
			}
			return nil
		})
	}
	done.Store(true)
	wg.Wait()
	sum := int64(0)
	for i := range clients {
		c := commandtest.Talk(t, primaryPort(second))
		c.Ask(fmt.Sprint("SELECT ", i%3))
		n, err := strconv.ParseInt(c.Get(fmt.Sprint("GET n", i)), 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		sum += n
	}
	if sum != added.Load() {
		t.Errorf("%d were added, and told of %d", sum, added.Load())
	}
	t.Logf("%d commands, the slowest took %v", added.Load(), time.Duration(slowest.Load()))
}

// TLS holds at the primary port, beside plain clients or alone, and through a hand-over.
func TestPrimaryPortOverTLS(t *testing.T) {
	t.Parallel()
	c := newCerts(t)
	for _, alone := range []bool{false, true} {
		first, second := relayed(t, func(cfg *Config) {
			cfg.TLS = c.config("no")
			if alone {
				cfg.Listen = ""
			}
		})
		for _, n := range []*Node{first, second} {
			db := c.redis(primaryPort(n))
			for want := int64(1); want <= 2; want++ {
				if got, err := db.Incr(t.Context(), "n"+n.cfg.NodeID).Result(); got != want || err != nil {
					t.Errorf("over TLS, alone %v, by %s: %d, %v", alone, n.cfg.NodeID, got, err)
				}
				if want == 2 {
					break
				}
				from, to := first, second
				if second.Role() == RolePrimary {
					from, to = second, first
				}
				if err := from.shard.RequestHandover(t.Context(), etcdfence.Handover{To: to.cfg.NodeID}); err != nil {
					t.Fatal(err)
				}
				waitRole(t, to, RolePrimary)
				waitRole(t, from, RoleReplica)
			}
			plain := plainRedis(t, primaryPort(n))
			if err := plain.Ping(t.Context()).Err(); (err != nil) != alone {
				t.Errorf("without TLS, alone %v: %v", alone, err)
			}
		}
	}
}

// A node that is asked for a term that is over, or by a client that protected mode keeps out,
// says so.
func TestPassedClientsAreJudged(t *testing.T) {
	t.Parallel()
	first, second := relayed(t, nil)
	epoch := first.leading.Load().term.Epoch()
	for want, p := range map[string]channel.Passed{
		"":                        {Epoch: epoch, Client: "127.0.0.1:5000", Local: "127.0.0.1:1"},
		"does not lead the epoch": {Epoch: epoch + 1, Client: "127.0.0.1:5000", Local: "127.0.0.1:1"},
		"DENIED":                  {Epoch: epoch, Client: "192.0.2.1:5000", Local: "127.0.0.1:1"},
	} {
		nc, err := second.identity.Dial(t.Context(), first.Addr(), first.identity.Key())
		if err != nil {
			t.Fatal(err)
		}
		err = channel.Pass(nc, p)
		nc.Close()
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", p, err, want)
		}
	}
	// A session that cannot continue is accepted and closed, so that the other node does not retry.
	for _, state := range []string{
		`{"user":"nobody","proto":2}`, `{"db":99,"proto":2}`, `{"version":99,"proto":2}`,
		`{"proto":12,"listens":[["Yw=="]]}`, // a subscriber of an older node
		`{"version":1,"proto":2,"subscriptions":{"names":[["Yw=="]],"through":12345}}`,
		`{"version":1,"proto":2,"scripts":{"shas":["0000000000000000000000000000000000000000"]}}`,
	} {
		nc, err := second.identity.Dial(t.Context(), first.Addr(), first.identity.Key())
		if err != nil {
			t.Fatal(err)
		}
		nc.SetDeadline(time.Now().Add(testenv.Patience))
		if err := channel.Pass(nc, channel.Passed{Epoch: epoch, Client: "127.0.0.1:5000", Local: "127.0.0.1:1", State: []byte(state)}); err != nil {
			t.Fatal(err)
		}
		if b, err := io.ReadAll(nc); len(b) > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s: %q, %v", state, b, err)
		}
		nc.Close()
	}
	stranger, err := channel.NewIdentity()
	if err != nil {
		t.Fatal(err)
	}
	nc, err := stranger.Dial(t.Context(), first.Addr(), first.identity.Key())
	if err == nil {
		err = channel.Pass(nc, channel.Passed{Epoch: epoch, Client: "127.0.0.1:5000", Local: "127.0.0.1:1"})
		nc.Close()
	}
	if err == nil {
		t.Error("a stranger may bring clients")
	}
}

func TestHalfCloseAtEveryPort(t *testing.T) {
	t.Parallel()
	first, second := relayed(t, nil)
	for _, addr := range []string{first.Addr(), primaryPort(first), primaryPort(second)} {
		c := commandtest.Whisper(t, addr)
		c.Send("SET k v")
		if err := c.Conn.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		if got := c.Reply(); got != "+OK" {
			t.Errorf("%s: %q", addr, got)
		}
		c.Gone()
	}
}

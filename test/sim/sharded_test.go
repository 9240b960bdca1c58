package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// With three shards, these keys are on shards 0, 1 and 2.
var keyOfShard = []string{"b", "c", "a"}

type shardedTest struct {
	*Sharded
	t *testing.T
}

func withSharded(t *testing.T, o ShardedOptions, test func(c shardedTest)) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) { test(shardedTest{StartSharded(t, o), t}) })
}

func (c shardedTest) ok(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c shardedTest) dial(n *Node) *commandtest.Talker {
	return commandtest.Dialer{Dial: c.Admin.Network.DialContext, Lifetime: time.Hour}.Whisper(c.t, n.Addr)
}

// want sends a command, and expects a reply that contains a text.
func (c shardedTest) want(conn *commandtest.Talker, command, text string) {
	c.t.Helper()
	if got := conn.Get(command); !strings.Contains(got, text) {
		c.t.Fatalf("%s: got %q, want %q", command, got, text)
	}
}

// roles returns the primary and a replica of a shard with two nodes.
func (c shardedTest) roles(shard int) (primary, replica *Node) {
	c.t.Helper()
	s := c.Shards[shard]
	primary, _, err := s.AwaitPrimary(c.t.Context(), 0)
	c.ok(err)
	if primary == s.Nodes[0] {
		return primary, s.Nodes[len(s.Nodes)-1]
	}
	return primary, s.Nodes[0]
}

// failOver makes the shard's replica its primary, by a planned failover.
func (c shardedTest) failOver(shard int) {
	c.t.Helper()
	s := c.Shards[shard]
	_, replica := c.roles(shard)
	_, epoch, err := s.AwaitPrimary(c.t.Context(), 0)
	c.ok(err)
	c.ok(s.Fence.RequestHandover(c.t.Context(), etcdfence.Handover{To: replica.ID, Epoch: epoch}))
	_, _, err = s.AwaitPrimary(c.t.Context(), epoch)
	c.ok(errors.Join(err, c.AwaitHealthy(c.t.Context())))
}

// wantExit waits for a node to exit by itself, with a text in its error.
func (c shardedTest) wantExit(n *Node, text string) {
	c.t.Helper()
	c.ok(await(c.t.Context(), n.ID+" has exited", func(context.Context) error {
		if n.Err() == nil {
			return errors.New("it is running")
		}
		return nil
	}))
	if !strings.Contains(n.Err().Error(), text) {
		c.t.Fatalf("got %q, want %q", n.Err(), text)
	}
}

func (c shardedTest) setState(shard int, state etcdfence.ShardState) error {
	_, err := c.Etcd.UpdateTopology(c.t.Context(), func(t *etcdfence.Topology) error {
		if t.Shard(shard) == nil {
			t.Shards = append(t.Shards, etcdfence.ShardEntry{Number: shard})
		}
		t.Shard(shard).State = state
		return nil
	})
	return err
}

func (c shardedTest) wantRefusal(err error, text string) {
	c.t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		c.t.Fatalf("got %v, want %q", err, text)
	}
}

func TestShardsServeTheirOwnSlotsDuringAnS3Outage(t *testing.T) {
	withSharded(t, ShardedOptions{Shards: 3}, func(c shardedTest) {
		client := c.Client()
		for i := range 30 {
			c.ok(client.Set(c.t.Context(), strconv.Itoa(i), i, 0).Err())
		}
		defer c.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Refuse})()
		for shard := range 3 {
			c.failOver(shard)
		}
		total := 0
		for shard := range 3 {
			primary, _ := c.roles(shard)
			conn := c.dial(primary)
			keys, _ := strconv.Atoi(conn.Get("DBSIZE")[1:])
			total += keys
			for other, key := range keyOfShard {
				owner, _ := c.roles(other)
				if other == shard {
					c.want(conn, "SET "+key+" 1", "OK")
				} else {
					c.want(conn, "SET "+key+" 1", " "+owner.Addr)
				}
			}
		}
		if total != 30 {
			c.t.Errorf("the shards have %d keys, want 30", total)
		}
		for i := range 30 {
			if got, err := client.Get(c.t.Context(), strconv.Itoa(i)).Int(); err != nil || got != i {
				c.t.Errorf("key %d is %d, %v", i, got, err)
			}
		}
	})
}

func TestOtherShardsHoldRequestsUntilAShardHasAPrimary(t *testing.T) {
	withSharded(t, ShardedOptions{Shards: 3}, func(c shardedTest) {
		elsewhere, _ := c.roles(0)
		conn := c.dial(elsewhere)
		primary, replica := c.roles(1)
		primary.Kill()
		_, _, err := c.Shards[1].AwaitPrimary(c.t.Context(), 0)
		c.ok(err)
		time.Sleep(50 * time.Millisecond) // the dead node is still registered
		c.want(conn, "GET c", "MOVED 7365 "+replica.Addr)

		replica.Kill()
		time.Sleep(etcdfence.DefaultLeaseTTL + 100*time.Millisecond)
		conn.Send("GET c")
		time.Sleep(10 * time.Second)
		c.want(c.dial(elsewhere), "CLUSTER SLOTS", ":5461 :10922")
		c.want(c.dial(elsewhere), "SET b 1", "OK")

		// A node that has never seen the shard's primary also lists its slots.
		_, restarted := c.roles(2)
		restarted.Stop()
		restarted.Start()
		c.ok(c.Shards[2].AwaitHealthy(c.t.Context()))
		c.want(c.dial(restarted), "CLUSTER SLOTS", ":5461 :10922")

		primary.Start()
		if got := conn.Reply(); got != "-MOVED 7365 "+primary.Addr {
			c.t.Errorf("the held request got %q", got)
		}
	})
}

func TestIdleWritesPerShardDoNotGrowWithShards(t *testing.T) {
	t.Parallel()
	perShard := func(shards int) (writes int64) {
		bubble.Test(t, func(t *testing.T) {
			c := shardedTest{StartSharded(t, ShardedOptions{Shards: shards}), t}
			revision := func(after time.Duration) int64 {
				time.Sleep(after)
				st, err := c.Shards[0].Fence.State(t.Context())
				c.ok(err)
				return st.Revision
			}
			before := revision(30 * time.Second)
			writes = (revision(30*time.Second) - before) / int64(shards)
			c.want(c.dial(c.Shards[0].Nodes[0]), "INFO redoubt", "message_feeds:0\r\n")
		})
		return writes
	}
	if one, four := perShard(1), perShard(4); four > one+one/10 {
		t.Errorf("an idle shard makes %d writes alone, and %d as one of four", one, four)
	}
}

func TestNewShardJoinsOnlyWithTheSameRulesAndParameters(t *testing.T) {
	withSharded(t, ShardedOptions{Nodes: 1}, func(c shardedTest) {
		const user = "ACL SETUSER default -flushall"
		old := c.dial(c.Shards[0].Nodes[0])
		c.want(old, user, "OK")
		s, err := c.StartShard(c.t.Context(), 1)
		c.ok(err)
		time.Sleep(2 * time.Second) // for the registrations
		joining := c.dial(s.Nodes[0])
		c.want(joining, "GET a", "MOVED 15495 "+c.Shards[0].Nodes[0].Addr)
		c.wantRefusal(c.setState(1, etcdfence.Joining), "other users or access rules")

		const policy = "CONFIG SET maxmemory-policy allkeys-lru"
		c.want(joining, user, "OK")
		c.want(old, policy, "OK")
		time.Sleep(2 * time.Second)
		c.wantRefusal(c.setState(1, etcdfence.Joining), "s0n1 has maxmemory-policy=allkeys-lru and node s1n1 does not")

		c.want(joining, policy, "OK")
		c.want(old, "CONFIG SET notify-keyspace-events Egx", "OK") // as Spring Session does; it moves with the slots
		time.Sleep(2 * time.Second)
		c.ok(errors.Join(c.setState(1, etcdfence.Joining), c.AwaitHealthy(c.t.Context())))
		c.want(old, "SET a 1", "OK")
		c.want(joining, "GET a", "MOVED")

		stays, leaves := c.subscribe(c.Shards[0].Nodes[0], "subscribe", "news"), c.subscribe(s.Nodes[0], "subscribe", "news")
		c.ok(c.setState(1, etcdfence.Removed))
		leaves.wantNothing(5*time.Second, true)
		c.want(joining, "GET a", "MOVED")
		joining.Send("PUBLISH news lost")
		joining.Gone()
		c.wantExit(s.Nodes[0], "--shard 2")
		stays.wantNothing(10*time.Second, false)
		s.Nodes[0].Start()
		c.wantExit(s.Nodes[0], node.ErrShardRemoved.Error())
	})
}

func TestNodesThatCannotServeAShardedClusterExit(t *testing.T) {
	withSharded(t, ShardedOptions{Nodes: 1}, func(c shardedTest) {
		standalone := func(cfg *node.Config) { cfg.ClusterEnabled = false }
		extra := func(shard int, id string, port int, change func(*node.Config)) *Node {
			s := c.NewShard(100+port, func(cfg *node.Config) { cfg.Shard = shard; change(cfg) })
			n := s.Nodes[0]
			n.ID = id
			n.Start()
			return n
		}
		// A standalone database under another shard number, as earlier versions have allowed.
		clustered := false
		legacy := c.NewShard(1, func(cfg *node.Config) { cfg.ClusterEnabled = clustered })
		legacy.StartAll()
		c.ok(legacy.AwaitHealthy(c.t.Context()))
		c.want(c.dial(legacy.Nodes[0]), "SET a kept", "OK")
		c.wantRefusal(c.setState(1, etcdfence.Joining), "restart it with --cluster-enabled")

		// The topology appears without UpdateTopology's check, as if the node had registered just after it.
		running := extra(0, "running", 1, standalone)
		time.Sleep(2 * time.Second)
		c.wantRefusal(c.setState(0, etcdfence.Active), "node running of shard 0 is not in cluster mode")
		_, err := c.Admin.Etcd.Put(c.t.Context(), "/redoubt/"+Cluster+"/topology", `{"id":"x","shards":[{"number":0,"state":"active","initial":"0-16383"}]}`)
		c.ok(err)
		c.wantExit(running, "start this node with --cluster-enabled")

		c.wantExit(extra(0, "standalone", 2, standalone), "start this node with --cluster-enabled")
		c.wantExit(extra(5, "empty", 3, standalone), "start this node with --cluster-enabled")
		c.wantExit(extra(0, "reader", 4, func(cfg *node.Config) { cfg.ReaderListen = "127.0.0.1:0" }), "without --reader-listen")
		c.wantExit(extra(0, "both", 5, func(cfg *node.Config) { standalone(cfg); cfg.ClusterListen = "127.0.0.1:0" }), "without --cluster-listen")
		c.wantExit(extra(6, "s0n1", 6, func(*node.Config) {}), "s0n1 is a running node of shard 0")
		c.want(c.dial(c.Shards[0].Nodes[0]), "SET a 1", "OK")

		n := legacy.Nodes[0]
		n.Stop()
		clustered = true
		n.Start()
		c.wantExit(n, "holds a standalone database")
		clustered = false
		n.Start()
		c.ok(legacy.AwaitHealthy(c.t.Context()))
		c.want(c.dial(n), "GET a", "kept")
	})
}

// subscriber is a connection whose messages are compared as text.
type subscriber struct {
	c    shardedTest
	conn net.Conn
}

func bulks(words ...string) string {
	text := fmt.Sprintf("*%d\r\n", len(words))
	for _, w := range words {
		text += fmt.Sprintf("$%d\r\n%s\r\n", len(w), w)
	}
	return text
}

func (c shardedTest) subscribe(n *Node, command, name string) subscriber {
	c.t.Helper()
	conn, err := c.Admin.Network.DialContext(c.t.Context(), "tcp", n.Addr)
	c.ok(err)
	c.t.Cleanup(func() { conn.Close() })
	_, err = conn.Write([]byte(bulks(command, name)))
	c.ok(err)
	s := subscriber{c, conn}
	s.want("*3" + bulks(command, name)[2:] + ":1\r\n")
	return s
}

// want expects exactly these bytes next.
func (s subscriber) want(text string) {
	s.c.t.Helper()
	s.c.ok(s.conn.SetReadDeadline(time.Now().Add(20 * time.Second)))
	got := make([]byte, len(text))
	if n, err := io.ReadFull(s.conn, got); err != nil || string(got) != text {
		s.c.t.Fatalf("the subscriber got %q, %v; want %q", got[:n], err, text)
	}
}

// wantNothing expects no bytes for a while, and then a connection that is closed or not.
func (s subscriber) wantNothing(within time.Duration, closed bool) {
	s.c.t.Helper()
	s.c.ok(s.conn.SetReadDeadline(time.Now().Add(within)))
	got, err := io.ReadAll(s.conn)
	if len(got) > 0 || errors.Is(err, os.ErrDeadlineExceeded) == closed {
		s.c.t.Fatalf("the subscriber got %q, %v; want it closed: %t", got, err, closed)
	}
}

func (c shardedTest) nodes() (all []*Node) {
	for shard := range len(c.Shards) {
		all = append(all, c.Shards[shard].Nodes...)
	}
	return all
}

func TestPublishReachesEveryNodeOnceThroughPlannedChanges(t *testing.T) {
	withSharded(t, ShardedOptions{Shards: 3}, func(c shardedTest) {
		var channels, patterns []subscriber
		listening := c.nodes()[:4]
		for _, n := range listening {
			channels, patterns = append(channels, c.subscribe(n, "subscribe", "news")), append(patterns, c.subscribe(n, "psubscribe", "n*"))
		}
		round := func(publishers ...*Node) {
			c.t.Helper()
			for _, n := range publishers {
				conn := c.dial(n)
				for i := range 3 {
					c.want(conn, fmt.Sprint("PUBLISH news ", n.ID, i), ":")
				}
				for i := range 3 * len(listening) {
					text := fmt.Sprint(n.ID, i%3)
					channels[i/3].want(bulks("message", "news", text))
					patterns[i/3].want(bulks("pmessage", "n*", "news", text))
				}
			}
		}
		round(c.nodes()...)
		c.failOver(1)
		c.failOver(2)
		round(c.nodes()...)

		// The publisher does not wait for the subscribers' nodes to discover the new process.
		_, restarted := c.roles(2)
		restarted.Stop()
		time.Sleep(10 * time.Second)
		restarted.Start()
		round(restarted)
		for _, s := range append(channels, patterns...) {
			s.wantNothing(2*time.Second, false)
		}
	})
}

func TestSubscribeIsConfirmedOnceOtherShardsKnowOfIt(t *testing.T) {
	withSharded(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c shardedTest) {
		near, far := c.nodes()[0], c.nodes()[1]
		publisher := c.dial(far)
		c.Fabric.Add(fabric.Rule{From: near.ID, To: far.ID, Delay: 100 * time.Millisecond})
		for _, name := range []string{"first", "second"} {
			s := c.subscribe(near, "subscribe", name)
			c.want(publisher, "PUBLISH "+name+" hello", ":0")
			s.want(bulks("message", name, "hello"))
		}
	})
}

func TestMessageLeavesItsShardOnlyAfterTheCommit(t *testing.T) {
	withSharded(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c shardedTest) {
		s, notified := c.subscribe(c.nodes()[0], "subscribe", "news"), c.subscribe(c.nodes()[0], "psubscribe", "__key*")
		publisher := c.dial(c.nodes()[1])
		c.want(publisher, "GET a", "$-1")
		c.want(publisher, "CONFIG SET notify-keyspace-events KEA", "OK")
		heal := c.Fabric.Add(fabric.Rule{From: c.nodes()[1].ID, To: memetcd.Host, Delay: 200 * time.Millisecond})
		publisher.Send("SET a 1\r\nPUBLISH news written")
		s.wantNothing(150*time.Millisecond, false)
		heal()
		s.want(bulks("message", "news", "written"))
		notified.wantNothing(time.Second, false)
	})
}

func TestSubscribersAreClosedWhenMessagesMayBeLost(t *testing.T) {
	withSharded(t, ShardedOptions{Shards: 2}, func(c shardedTest) {
		here, _ := c.roles(0)
		primary, replica := c.roles(1)
		s, sharded := c.subscribe(here, "subscribe", "news"), c.subscribe(here, "ssubscribe", "b")
		primary.Kill()
		s.wantNothing(time.Second, true)

		// The dead node neither delays nor closes later subscribers.
		s = c.subscribe(here, "subscribe", "news")
		s.wantNothing(15*time.Second, false)
		c.want(c.dial(replica), "PUBLISH news 1", ":")
		s.want(bulks("message", "news", "1"))

		// A subscription during a partition is confirmed, and closed when the partition ends.
		heal := c.Fabric.Add(fabric.Between(here.ID, replica.ID, fabric.Hold)...)
		c.subscribe(here, "subscribe", "other").wantNothing(time.Second, false)
		s.wantNothing(time.Second, true)
		s = c.subscribe(here, "subscribe", "news")
		c.want(c.dial(replica), "PUBLISH news 2", ":")
		heal()
		s.wantNothing(10*time.Second, true)
		sharded.wantNothing(time.Second, false)
	})
}

func TestFeedCarriesOnlyWhatIsSubscribedAndIsBounded(t *testing.T) {
	withSharded(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c shardedTest) {
		near, far := c.nodes()[0], c.nodes()[1]
		s, publisher := c.subscribe(near, "subscribe", "news"), c.dial(far)
		c.want(publisher, `CONFIG SET client-output-buffer-limit "replica 64kb 0 0"`, "OK")
		flood := func(channel string) {
			defer c.Fabric.Add(fabric.Rule{From: far.ID, To: near.ID, Effect: fabric.Hold})()
			for range 200 {
				c.want(publisher, "PUBLISH "+channel+" "+strings.Repeat("x", 16<<10), ":0")
			}
		}
		flood("unheard")
		c.want(publisher, "EVAL \"return redis.call('PUBLISH', 'news', 'script')\" 0", ":0")
		s.want(bulks("message", "news", "script"))

		flood("news")
		c.ok(s.conn.SetReadDeadline(time.Now().Add(20 * time.Second)))
		if n, err := io.Copy(io.Discard, s.conn); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the subscriber has got %d bytes and is still connected", n)
		}

		time.Sleep(2 * time.Minute)
		c.want(c.dial(near), "INFO redoubt", "message_feeds:0\r\n")
	})
}

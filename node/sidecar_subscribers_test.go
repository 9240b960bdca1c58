package node

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/relay"
	"github.com/redoubtdb/redoubt/relay/cluster"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
)

// twoShards is a simulated cluster. Shard 0 has the primary a, the replica b and the channel "b". Shard 1 has the primary x and
// the replica y. A relay forwards cluster clients to shard 0, as a sidecar does.
type twoShards struct {
	simulated
	nodes map[string]*Node
	stop  map[string]func()
	relay string
}

func startTwoShards(s simulated) *twoShards {
	c := &twoShards{simulated: s, nodes: map[string]*Node{}, stop: map[string]func(){}}
	admin := s.config("admin")
	if _, err := etcdfence.OpenCluster(admin.Etcd, admin.Cluster, etcdfence.Options{}).CreateTopology(s.t.Context(), 2); err != nil {
		s.t.Fatal(err)
	}
	for i, id := range []string{"a", "b", "x", "y"} {
		cfg := s.config(id)
		cfg.Shard, cfg.ClusterEnabled = i/2, true
		c.nodes[id], c.stop[id] = beginNode(s.t, cfg)
		waitRole(s.t, c.nodes[id], []Role{RolePrimary, RoleReplica}[i%2])
	}
	for _, n := range c.nodes {
		awaitTrue(s.t, "the nodes to know each other", func() bool {
			return len(n.directory.Peers()) == 3 && (n.Role() == RoleReplica || canTakeOver(n.replicas(), ""))
		})
	}

	// Sidecars need the real network, so this one borrows the key of b, which outlives the tests.
	b := c.nodes["b"]
	ln, err := b.cfg.Network.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		s.t.Fatal(err)
	}
	cfg := b.relaying(ln, false, primaryOverChannel(b))
	cfg.Ports = func(*relay.Client) *cluster.Ports { return &cluster.Ports{Host: "app", Base: 7000} }
	cfg.FindToResume, cfg.Resumptions, cfg.NoLoops = cfg.Find, relay.NewResumptions(nil), true
	r := relay.Start(cfg)
	s.t.Cleanup(func() { r.Close() })
	c.relay = ln.Addr().String()
	return c
}

// subscribe connects through the relay.
func (c *twoShards) subscribe(commands ...string) *commandtest.Talker {
	client := dialerOf(c.nodes["y"]).Talk(c.t, c.relay)
	for _, command := range commands {
		client.Get(command)
	}
	return client
}

func (c *twoShards) failOver(from, to string) { failOver(c.t, c.nodes[from], c.nodes[to]) }

func (c *twoShards) delay(from, to string, d time.Duration) {
	c.world.Fabric.Add(fabric.Rule{From: from, To: to, Delay: d})
}

// flood publishes some MiB on x, to a channel without subscribers.
func (c *twoShards) flood(mib int) {
	client := talk(c.t, c.nodes["x"])
	for range mib * 32 {
		client.Get("PUBLISH unheard " + strings.Repeat("x", 32<<10))
	}
}

// publisher sends the messages "name:1", "name:2" and so on, until stop or until its connection is closed.
type publisher struct {
	name  string
	acked int
}

func (p *publisher) run(c *commandtest.Talker, command string, stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(2 * time.Millisecond):
		}
		fmt.Fprintf(c.Conn, "%s %s:%d\r\n", command, p.name, p.acked+1)
		if reply, err := c.R.ReadString('\n'); err != nil || reply[0] != ':' {
			return
		}
		p.acked++
	}
}

// expectAll reads the messages of publishers, and expects each once and in order.
func expectAll(t *testing.T, c *commandtest.Talker, publishers []*publisher) {
	t.Helper()
	last := map[string]int{}
	next := func(reply string) {
		words := strings.Fields(strings.Trim(reply, "[]"))
		name, text, _ := strings.Cut(words[len(words)-1], ":")
		last[name]++
		if text != strconv.Itoa(last[name]) {
			t.Fatalf("got %s instead of message %d", reply, last[name])
		}
	}
	for _, p := range publishers {
		for last[p.name] < p.acked {
			next(c.Reply())
		}
	}
	for reply := c.Get("PING"); reply != "[pong ]"; reply = c.Reply() {
		next(reply)
	}
}

func TestRelayedSubscribersMissNothingOfAnyShard(t *testing.T) {
	const ms = time.Millisecond
	for name, event := range map[string]func(*twoShards){
		"a failover":                   func(c *twoShards) { c.failOver("a", "b") },
		"there and back":               func(c *twoShards) { c.failOver("a", "b"); time.Sleep(time.Second); c.failOver("b", "a") },
		"the primary shuts down":       func(c *twoShards) { c.stop["a"]() },
		"the old primary's feed lags":  func(c *twoShards) { c.delay("x", "a", 300*ms); time.Sleep(400 * ms); c.failOver("a", "b") },
		"the new primary's feed lags":  func(c *twoShards) { c.delay("x", "b", 300*ms); time.Sleep(400 * ms); c.failOver("a", "b") },
		"a publisher's node has ended": func(c *twoShards) { c.delay("x", "b", 300*ms); c.stop["x"](); c.failOver("a", "b") },
		"the term begins late": func(c *twoShards) {
			c.failOver("a", "b")
			time.Sleep(500 * ms)
			c.delay(memetcd.Host, "a", 50*ms)
			c.failOver("b", "a")
		},
		"the next primary's own feed lags": func(c *twoShards) {
			c.failOver("a", "b")
			time.Sleep(500 * ms)
			// Only the open connection falls behind, and not that of the stream.
			heal := c.world.Fabric.Add(fabric.Rule{From: "a", To: "b", Delay: 400 * ms})
			time.Sleep(5 * ms)
			heal()
			c.failOver("b", "a")
		},
		"both shards fail over": func(c *twoShards) {
			var both sync.WaitGroup
			both.Go(func() { c.failOver("x", "y") })
			c.failOver("a", "b")
			both.Wait()
		},
		"both primaries shut down": func(c *twoShards) {
			var both sync.WaitGroup
			both.Go(c.stop["x"])
			c.stop["a"]()
			both.Wait()
		},
	} {
		for _, fed := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, feeds open %t", name, fed), func(t *testing.T) {
				simulate(t, func(t *testing.T, s simulated) {
					c := startTwoShards(s)
					global := []*commandtest.Talker{c.subscribe("SUBSCRIBE news"), c.subscribe("PSUBSCRIBE n*")}
					mixed := c.subscribe("SUBSCRIBE news", "SSUBSCRIBE b")
					if fed { // the next primary receives the channel already
						own := talk(t, c.nodes["b"])
						own.Get("SUBSCRIBE news")
						global = append(global, own)
					}

					var publishers []*publisher
					var publishing sync.WaitGroup
					stop := make(chan struct{})
					publish := func(name string, client *commandtest.Talker, command string) {
						p := &publisher{name: name}
						publishers = append(publishers, p)
						publishing.Go(func() { p.run(client, command, stop) })
					}
					publish("shard", c.subscribe(), "SPUBLISH b")
					publish("relayed", c.subscribe(), "PUBLISH news")
					for id, n := range c.nodes {
						publish(id, talk(t, n), "PUBLISH news")
					}
					time.Sleep(20 * ms)
					event(c)
					time.Sleep(500 * ms)
					close(stop)
					publishing.Wait()

					// The feeds return to their topics.
					time.Sleep(20 * time.Second)
					last := &publisher{name: "last", acked: 1}
					talk(t, c.nodes["y"]).Get("PUBLISH news last:1")
					publishers = append(publishers, last)
					expectAll(t, mixed, publishers)
					for _, client := range global {
						expectAll(t, client, publishers[1:])
					}
				})
			})
		}
	}
}

// A node keeps only its last messages, and those of other channels must not make a quiet subscriber's position too old.
func TestQuietRelayedSubscriberOutlastsOtherMessages(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		c := startTwoShards(s)
		client := c.subscribe("SUBSCRIBE news")
		c.flood(5)
		c.failOver("a", "b")
		talk(t, c.nodes["x"]).Get("PUBLISH news x:1")
		expectAll(t, client, []*publisher{{"x", 1}})
	})
}

func TestRelayedSubscriberThatMayHaveMissedAMessageIsClosed(t *testing.T) {
	hold := func(c *twoShards, to string) (heal func()) {
		return c.world.Fabric.Add(fabric.Between("x", to, fabric.Hold)...)
	}
	for name, event := range map[string]func(*twoShards){
		"the new primary cannot reach a node": func(c *twoShards) { hold(c, "b"); c.failOver("a", "b") },
		"the messages are no longer kept": func(c *twoShards) {
			hold(c, "a")
			talk(c.t, c.nodes["x"]).Get("PUBLISH news lost")
			c.flood(5)
			c.failOver("a", "b")
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s simulated) {
				c := startTwoShards(s)
				global, sharded := c.subscribe("SUBSCRIBE news"), c.subscribe("SSUBSCRIBE b")
				event(c)
				global.Gone()
				c.subscribe().Get("SPUBLISH b shard:1")
				expectAll(t, sharded, []*publisher{{"shard", 1}})
			})
		})
	}
}

// A node that has shut down waits for a new primary to fetch its messages. Its own clients must not wait with it.
func TestNodeThatOnlyResendsServesNoClient(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		c := startTwoShards(s)
		c.subscribe("SUBSCRIBE news")
		c.failOver("a", "b")
		a := c.nodes["a"]
		own := talk(t, a)
		stopped := make(chan struct{})
		go func() { defer close(stopped); c.stop["a"]() }()
		own.Gone()
		if got := s.ask(a, "PING"); got != "" {
			t.Errorf("a new client got %q", got)
		}
		select {
		case <-stopped:
			t.Error("the node has not waited")
		default:
			<-stopped
		}
	})
}

package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/data/scriptset"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// pair is a shard of two nodes with all ports, for tests of what clients see in a planned failover.
type pair struct {
	t                *testing.T
	primary, replica *Node
}

func openAllPorts(c *Config) {
	c.PrimaryListen, c.ReaderListen, c.SentinelListen = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
}

// newPair starts a pair that is reached over TCP.
func newPair(t *testing.T) *pair {
	t.Helper()
	first, second := relayed(t, openAllPorts)
	return &pair{t, first, second}
}

// eachPair runs a test under virtual time, and again over TCP, where event loops serve the connections.
func eachPair(t *testing.T, change func(*Config), test func(*testing.T, *pair)) {
	configure := func(c *Config) {
		openAllPorts(c)
		if change != nil {
			change(c)
		}
	}
	t.Run("simulated", func(t *testing.T) {
		simulate(t, func(t *testing.T, s simulated) {
			first := s.start(configure)
			test(t, &pair{t, first, s.addReplica(first, "n2", func(c *Config) { c.AZ = "b" })})
		})
	})
	t.Run("tcp", func(t *testing.T) {
		testenv.Extended(t)
		first, second := relayed(t, configure)
		test(t, &pair{t, first, second})
	})
}

// connect returns a client of any of the nodes' ports.
func (p *pair) connect(addr string) *commandtest.Talker {
	p.t.Helper()
	return dialerOf(p.primary).Talk(p.t, addr)
}

// failOver swaps the roles.
func (p *pair) failOver() {
	p.t.Helper()
	if err := p.primary.shard.RequestHandover(p.t.Context(), etcdfence.Handover{To: p.replica.cfg.NodeID}); err != nil {
		p.t.Fatal(err)
	}
	p.primary, p.replica = p.replica, p.primary
	waitRole(p.t, p.primary, RolePrimary)
	waitRole(p.t, p.replica, RoleReplica)
}

// awaitStream waits until the replica hears the primary's messages.
func (p *pair) awaitStream() {
	p.t.Helper()
	publisher, probe := talk(p.t, p.primary), talk(p.t, p.replica)
	defer probe.Conn.Close()
	probe.Get("SUBSCRIBE probe")
	heard := make(chan struct{})
	go func() { probe.R.ReadByte(); close(heard) }()
	testenv.Eventually(p.t, testenv.Patience, "the replica to hear messages", func(context.Context) error {
		publisher.Ask("PUBLISH probe x")
		select {
		case <-heard:
			return nil
		default:
			return errors.New("not yet")
		}
	})
}

// eachWay runs fn with the three addresses by which a connection follows the primary.
func (p *pair) eachWay(fn func(way string, c *commandtest.Talker)) {
	p.t.Helper()
	fn("local", p.connect(primaryPort(p.primary)))
	fn("forwarded", p.connect(primaryPort(p.replica)))
	fn("sentinel", p.connect(p.primary.Addr()))
}

// prepare runs before on a connection of each way, fails over twice, and runs after on it.
func (p *pair) prepare(before, after func(way string, c *commandtest.Talker)) {
	p.t.Helper()
	clients := map[string]*commandtest.Talker{}
	p.eachWay(func(way string, c *commandtest.Talker) { clients[way] = c; before(way, c) })
	p.failOver()
	p.failOver()
	for way, c := range clients {
		after(way, c)
	}
}

// expectReply reads the next reply.
func expectReply(t *testing.T, c *commandtest.Talker, want string) {
	t.Helper()
	if got := c.Reply(); got != want {
		t.Fatalf("reply %q, want %q", got, want)
	}
}

// awaitReply repeats a request until its reply contains want.
func awaitReply(t *testing.T, c *commandtest.Talker, request, want string) {
	t.Helper()
	testenv.Eventually(t, testenv.Patience, request+" to answer "+want, func(context.Context) error {
		if got := c.Get(request); !strings.Contains(got, want) {
			return errors.New(got)
		}
		return nil
	})
}

// Every blocking command keeps waiting on the next primary, as do the commands pipelined after it.
func TestBlockedCommandsMove(t *testing.T) {
	eachPair(t, nil, func(t *testing.T, p *pair) {
		type wait struct{ block, wake, want string }
		waits := map[*commandtest.Talker]wait{}
		for i, w := range []wait{
			{"BRPOP K 0", "RPUSH K a", "[K a]"},
			{"BLMOVE K other LEFT LEFT 600", "RPUSH K a", "a"},
			{"BLMPOP 600 1 K LEFT", "RPUSH K a", "[K [a]]"},
			{"BZPOPMIN K 600.5", "ZADD K 1 a", "[K a 1]"},
			{"XREAD BLOCK 600000 STREAMS K $", "XADD K 1-1 f v", "[[K [[1-1 [f v]]]]]"},
		} {
			p.eachWay(func(way string, c *commandtest.Talker) {
				key := func(s string) string { return strings.ReplaceAll(s, " K ", fmt.Sprint(" ", way, i, " ")) }
				c.Block(key(w.block) + "\r\nECHO next")
				waits[c] = wait{wake: key(w.wake), want: strings.ReplaceAll(w.want, "K", fmt.Sprint(way, i))}
			})
		}
		for range 2 {
			p.failOver()
			awaitReply(t, talk(t, p.primary), "INFO clients", fmt.Sprintf("blocked_clients:%d\r", len(waits)))
		}
		producer := talk(t, p.primary)
		for c, w := range waits {
			producer.Get(w.wake)
			expectReply(t, c, w.want)
			expectReply(t, c, "next")
		}
	})
}

// A moved wait carries what is left of its timeout, and then ends as usual.
func TestBlockedCommandsKeepTheirTimeout(t *testing.T) {
	eachPair(t, nil, func(t *testing.T, p *pair) {
		c, short := p.connect(primaryPort(p.primary)), p.connect(primaryPort(p.primary))
		monitor := talk(t, p.replica)
		monitor.Expect([2]string{"MONITOR", "+OK"})
		c.Block("BRPOP k 600")
		short.Send("BRPOP other 1")
		p.failOver()
		for {
			if line := monitor.Line(); strings.Contains(line, `"BRPOP" "k"`) {
				if !strings.Contains(line, `"k" "5`) {
					t.Errorf("the next primary runs %s", line)
				}
				break
			}
		}
		expectReply(t, short, "*-1")
	})
}

// An open transaction moves, and so does an open WATCH.
func TestTransactionsMove(t *testing.T) {
	eachPair(t, nil, func(t *testing.T, p *pair) {
		p.prepare(func(way string, c *commandtest.Talker) {
			c.Expect([2]string{"MULTI", "+OK"}, [2]string{"INCR " + way, "+QUEUED"})
		}, func(way string, c *commandtest.Talker) {
			c.Send("INCR " + way + "\r\nEXEC")
			expectReply(t, c, "+QUEUED")
			expectReply(t, c, "[:1 :2]")
		})
		var unaffected, watching, spoiled []*commandtest.Talker
		p.eachWay(func(_ string, c *commandtest.Talker) {
			c.Expect([2]string{"WATCH w", "+OK"})
			watching = append(watching, c)
		})
		p.eachWay(func(_ string, c *commandtest.Talker) {
			c.Expect([2]string{"WATCH unchanged", "+OK"})
			unaffected = append(unaffected, c)
		})
		p.eachWay(func(_ string, c *commandtest.Talker) {
			c.Expect([2]string{"MULTI", "+OK"}, [2]string{"INCR w", "+QUEUED"})
			c.Ask("NOSUCH")
			spoiled = append(spoiled, c)
		})
		p.failOver()
		for _, c := range unaffected {
			c.Expect([2]string{"MULTI", "+OK"}, [2]string{"INCR w", "+QUEUED"}, [2]string{"DEL w", "+QUEUED"})
			c.Send("EXEC")
			expectReply(t, c, "[:1 :1]")
		}
		for _, c := range watching {
			c.Expect([2]string{"MULTI", "+OK"}, [2]string{"INCR w", "+QUEUED"}, [2]string{"EXEC", "*-1"})
			c.Expect([2]string{"WATCH w", "+OK"}, [2]string{"MULTI", "+OK"}, [2]string{"EXEC", "*0"})
		}
		for _, c := range spoiled {
			c.Expect([2]string{"EXEC", "-EXECABORT Transaction discarded because of previous errors."}, [2]string{"EXISTS w", ":0"})
		}
	})
}

// A connection keeps its scripts and its id.
func TestScriptsAndIDMove(t *testing.T) {
	eachPair(t, nil, func(t *testing.T, p *pair) {
		source := func(way string) string { return "return redis.call('INCR', '" + way + "')" }
		p.prepare(func(way string, c *commandtest.Talker) {
			c.Expect([2]string{`EVAL "` + source(way) + `" 0`, ":1"})
		}, func(way string, c *commandtest.Talker) {
			c.Expect([2]string{"MULTI", "+OK"}, [2]string{"EVALSHA " + scriptset.Sum([]byte(source(way))) + " 0", "+QUEUED"})
			c.Send("EXEC")
			expectReply(t, c, "[:2]")
			c.Expect([2]string{"CLIENT ID", ":" + c.ID})
		})
	})
}

// A scan that spans a failover continues where it was.
func TestScansMove(t *testing.T) {
	eachPair(t, nil, func(t *testing.T, p *pair) {
		const elements = 1000
		talk(t, p.primary).Ask(fmt.Sprintf(`EVAL "for i = 1, %d do redis.call('SET', 'e' .. i, 1) redis.call('SADD', 's', 'e' .. i) end" 0`, elements))
		for _, scan := range []string{"SCAN", "SSCAN s"} {
			c, cursor, seen := p.connect(primaryPort(p.replica)), "0", map[string]bool{}
			returned := 0
			for step := 0; step == 0 || cursor != "0"; step++ {
				if step == 3 {
					p.failOver()
				}
				words := strings.Fields(strings.NewReplacer("[", "", "]", "").Replace(c.Get(scan + " " + cursor + " COUNT 100 MATCH e*")))
				cursor, returned = words[0], returned+len(words)-1
				for _, w := range words[1:] {
					seen[w] = true
				}
			}
			if len(seen) != elements || returned > elements+50 {
				t.Errorf("%s returns %d elements, %d of %d distinct ones", scan, returned, len(seen), elements)
			}
		}
	})
}

// Whether a command is forwarded does not depend on its reply.
func TestForwardingIgnoresReplies(t *testing.T) {
	eachPair(t, nil, func(t *testing.T, p *pair) {
		p.eachWay(func(way string, c *commandtest.Talker) {
			c.Expect([2]string{`EVAL "redis.call('INCR', KEYS[1]) return redis.error_reply('READONLY frozen')" 1 ` + way, "-READONLY frozen"},
				[2]string{"INCR " + way, ":2"})
		})
		silent, skipping, catching := talk(t, p.primary), talk(t, p.primary), talk(t, p.replica)
		silent.Send("CLIENT REPLY OFF")
		p.failOver()
		silent.Send(strings.Repeat("INCR silent\r\n", 10) + "CLIENT REPLY ON\r\nINCR silent")
		expectReply(t, silent, "+OK")
		expectReply(t, silent, ":11")
		skipping.Expect([2]string{"CLIENT REPLY SKIP\r\nINCR skipped\r\nINCR skipped", ":2"})
		p.failOver()
		catching.Expect([2]string{`EVAL "redis.pcall('INCR', 'caught') return 7" 0`, ":7"}, [2]string{"INCR caught", ":2"})
	})
}

// In Sentinel mode a replica answers reads. A connection is forwarded once it writes.
func TestSentinelModeReadsReplicas(t *testing.T) {
	eachPair(t, nil, func(t *testing.T, p *pair) {
		role := func(c *commandtest.Talker, want string) {
			t.Helper()
			if got := c.Get("ROLE"); !strings.HasPrefix(got, "["+want) {
				t.Errorf("the connection is at %s, want the %s", got, want)
			}
		}
		opened := talk(t, p.primary)
		opened.Expect([2]string{"SET k 1", "+OK"})
		reader := talk(t, p.replica)
		awaitReply(t, reader, "EXISTS k", ":1")
		awaitReply(t, reader, `EVAL "return redis.call('EXISTS', 'k')" 0`, ":1")
		role(reader, "slave")
		for request, want := range map[string]string{
			"SET a 1": "+OK",
			`EVAL "return redis.call('INCR', 'b')" 0`:                    ":1",
			"MULTI\r\nEVAL \"return redis.call('INCR', 'c')\" 0\r\nEXEC": "+OK +QUEUED [:1]",
		} {
			c := talk(t, p.replica)
			c.Send(request)
			for reply := range strings.FieldsSeq(want) {
				expectReply(t, c, reply)
			}
			role(c, "master")
		}

		wrote, idle := talk(t, p.replica), talk(t, p.primary)
		wrote.Ask("PING")
		p.failOver()
		role(idle, "slave") // commands about the node stay there
		for _, c := range []*commandtest.Talker{opened, idle} {
			c.Expect([2]string{"EXISTS k", ":1"})
			role(c, "master")
		}
		wrote.Expect([2]string{"INCR k", ":2"})
		p.failOver()
		wrote.Expect([2]string{"EXISTS k", ":1"})
		role(wrote, "master")
		reader.Expect([2]string{"EXISTS k", ":1"})
		role(reader, "slave")
	})
}

// A connection that cannot keep what it has is closed without a reply.
func TestUnmovableConnectionsAreClosed(t *testing.T) {
	eachPair(t, nil, func(t *testing.T, p *pair) {
		here, there := talk(t, p.primary), talk(t, p.replica)
		for user, rules := range map[string][2]string{
			"same": {"on >a", "on >a"}, "disabled": {"on >a", "off >a"}, "other": {"on >a", "on >b"}, "open": {"on nopass", "on"}, "missing": {"on >a"},
		} {
			here.Expect([2]string{"ACL SETUSER " + user + " ~* +@all " + rules[0], "+OK"})
			if rules[1] != "" {
				there.Expect([2]string{"ACL SETUSER " + user + " ~* +@all " + rules[1], "+OK"})
			}
		}
		for _, addr := range []string{primaryPort(p.primary), primaryPort(p.replica)} {
			connect := func(request string) *commandtest.Talker {
				c := p.connect(addr)
				if got := c.Get(request); strings.HasPrefix(got, "-") {
					t.Fatalf("%s: %s", request, got)
				}
				return c
			}
			same, target := connect("AUTH same a"), connect("SUBSCRIBE __redis__:invalidate")
			defer same.Expect([2]string{"INCR " + addr, ":1"})
			defer func() {
				// It may be told that everything has changed before it is closed.
				if b, err := io.ReadAll(target.R); err != nil || len(b) > 0 && b[0] != '*' {
					t.Errorf("the target of a redirection: %q, %v", b, err)
				}
			}()
			for _, request := range []string{"AUTH disabled a", "AUTH other a", "AUTH open a", "AUTH missing a", "CLIENT TRACKING ON REDIRECT " + target.ID} {
				defer connect(request).Gone()
			}
		}
		p.failOver()
	})
}

// A connection whose script is not in the log is closed, as the next primary would not know it.
func TestUnloggedScriptClosesTheConnection(t *testing.T) {
	var full atomic.Bool
	eachPair(t, func(c *Config) {
		c.RefuseWrites = func() error {
			if full.Load() {
				return errors.New("LOGFULL no room")
			}
			return nil
		}
	}, func(t *testing.T, p *pair) {
		c := p.connect(primaryPort(p.primary))
		full.Store(true)
		defer full.Store(false)
		c.Expect([2]string{`EVAL "return 1" 0`, ":1"})
		p.failOver()
		c.Gone()
	})
}

// A subscriber that stays connected receives every message once and in order, on every port.
func TestSubscribersMissNothing(t *testing.T) {
	eachPair(t, nil, func(t *testing.T, p *pair) {
		publisher := p.connect(primaryPort(p.replica))
		publisher.Expect([2]string{"CONFIG SET notify-keyspace-events E$", "+OK"})
		subscribers := map[string]*commandtest.Talker{}
		subscribe := func(way string, c *commandtest.Talker) {
			c.Get("PSUBSCRIBE n*")
			subscribers[way] = c
		}
		p.eachWay(subscribe)
		subscribe("replica", talk(t, p.replica))
		subscribe("reader", p.connect(readerPort(p.primary)))
		events := p.connect(primaryPort(p.primary))
		events.Get("SUBSCRIBE __keyevent@0__:set")
		p.awaitStream()

		sent := 0
		for range 4 {
			from, done := sent, make(chan struct{})
			var publishing sync.WaitGroup
			publishing.Go(func() {
				for stop := false; !stop; sent++ {
					select {
					case <-done:
						stop = true
					default:
					}
					fmt.Fprintf(publisher.Conn, "PUBLISH news %d\r\nSET %[1]d x\r\n", sent)
					for range 2 {
						if line, err := publisher.R.ReadString('\n'); err != nil || line[0] == '-' {
							t.Errorf("publish: %q, %v", line, err)
							return
						}
					}
				}
			})
			p.failOver()
			close(done)
			publishing.Wait()
			for i := from; i < sent; i++ {
				for way, c := range subscribers {
					if _, err := c.R.Peek(1); err != nil {
						t.Fatalf("%s: %v before message %d", way, err, i)
					}
					if got, want := c.Reply(), fmt.Sprintf("[pmessage n* news %d]", i); got != want {
						t.Fatalf("%s: %s, want %s", way, got, want)
					}
				}
				expectReply(t, events, fmt.Sprintf("[message __keyevent@0__:set %d]", i))
			}
		}
	})
}

// A node's subscribers are closed when its stream of messages has a gap.
func TestSubscribersAreClosedAfterAGap(t *testing.T) {
	eachPair(t, nil, func(t *testing.T, p *pair) {
		c, primary := talk(t, p.replica), talk(t, p.primary)
		c.Get("SUBSCRIBE news")
		p.awaitStream()
		primary.Expect([2]string{`CONFIG SET client-output-buffer-limit "replica 1000 0 0"`, "+OK"})
		primary.Ask("PUBLISH news " + strings.Repeat("x", 2000))
		c.Gone()
	})
}

// A value of notify-keyspace-events that a client has set is inherited after a restart, unless the
// configuration has changed since.
func TestNotifySettingOutlivesThePrimary(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		cfg := s.config("n1")
		n, stop := beginNode(t, cfg)
		waitRole(t, n, RolePrimary)
		talk(t, n).Expect([2]string{"CONFIG SET notify-keyspace-events Egx", "+OK"})
		stop()
		n = runNode(t, cfg)
		waitRole(t, n, RolePrimary)
		c := talk(t, n)
		awaitReply(t, c, "CONFIG GET notify-keyspace-events", " gxE]")
		m := managedParameters{e: n.engine, s: n.settings}
		n.engine.Lock()
		m.update(map[string]etcdfence.Parameter{notifyParameter: {Value: "Kl"}})
		n.engine.Unlock()
		awaitReply(t, c, "CONFIG GET notify-keyspace-events", " lK]")
	})
}

// A node that is still loading forwards clients of its primary port.
func TestLoadingNodeForwards(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		s.start(nil)
		cfg := s.config("n2")
		cfg.PrimaryListen = "127.0.0.1:0"
		s.world.Fabric.Add(fabric.Rule{From: "n2", To: mems3.Host, Effect: fabric.Hold})
		second := runNode(t, cfg)
		dialerOf(second).Whisper(t, primaryPort(second)).Expect([2]string{"INCR k", ":1"})
		if role := second.Role(); role != RoleLoading {
			t.Errorf("the node is %v", role)
		}
	})
}

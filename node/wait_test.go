package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

func TestWaitAOF(t *testing.T) {
	t.Parallel()
	n, kv := heldNode(t, nil)
	c := talk(t, n)
	for request, want := range map[string]string{
		"WAITAOF x 0 0":  "-ERR value is not an integer or out of range",
		"WAITAOF 2 0 0":  "-ERR value is out of range, value must between 0 and 1",
		"WAITAOF -1 0 0": "-ERR value is out of range, value must between 0 and 1",
		"WAITAOF 1 -1 0": "-ERR value is out of range, must be positive",
		"WAITAOF 1 0 x":  "-ERR timeout is not an integer or out of range",
		"WAITAOF 1 0 -1": "-ERR timeout is negative",
		"WAITAOF 1 0":    "-ERR wrong number of arguments for 'waitaof' command",
	} {
		if got := c.Ask(request); got != want {
			t.Errorf("%s: %q, want %q", request, got, want)
		}
	}

	kv.close()
	other := talk(t, n)
	other.Send("SET k v")
	other.Waits(1)
	for _, request := range []string{"WAITAOF 1 0 0", "WAITAOF 0 5 1", "WAIT 0 0"} {
		w := talk(t, n)
		w.Send(request)
		w.Waits(1)
		defer func() {
			want := "*2:1:0"
			if request == "WAIT 0 0" {
				want = ":0"
			}
			got := w.Line()
			if got == "*2" {
				got += w.Line() + w.Line()
			}
			if got != want {
				t.Errorf("%s after the commit: %q, want %q", request, got, want)
			}
		}()
	}
	kv.release()
}

// lag delays what a node receives from etcd.
func (s simulated) lag(id string, by time.Duration) (end func()) {
	return s.world.Fabric.Add(fabric.Rule{From: "etcd", To: id, Delay: by})
}

// stall keeps the log from a node.
func (s simulated) stall(id string) (resume func()) {
	return s.world.Fabric.Add(fabric.Rule{From: "etcd", To: id, Effect: fabric.Hold})
}

func (s simulated) handOver(from, to *Node) {
	s.t.Helper()
	if err := from.shard.RequestHandover(s.t.Context(), etcdfence.Handover{To: to.cfg.NodeID}); err != nil {
		s.t.Fatal(err)
	}
	waitRole(s.t, to, RolePrimary)
}

// expectPipeline sends requests at once. Both they and the replies are separated by "; ".
func expectPipeline(t *testing.T, c *commandtest.Talker, requests, want string) {
	t.Helper()
	c.Send(strings.ReplaceAll(requests, "; ", "\r\n"))
	var got []string
	for range strings.SplitSeq(requests, "; ") {
		got = append(got, c.Reply())
	}
	if got := strings.Join(got, "; "); got != want {
		t.Fatalf("%s: %q, want %q", requests, got, want)
	}
}

// eachProtocol runs a test on a primary and a replica, in standalone and in cluster mode.
func eachProtocol(t *testing.T, test func(t *testing.T, s simulated, primary, replica *Node)) {
	for _, cluster := range []bool{false, true} {
		t.Run(fmt.Sprint("cluster=", cluster), func(t *testing.T) {
			simulate(t, func(t *testing.T, s simulated) {
				primary := s.start(func(c *Config) { c.ClusterEnabled = cluster })
				replica := s.addReplica(primary, "n2", nil)
				time.Sleep(2 * time.Second) // the replica connects
				test(t, s, primary, replica)
			})
		})
	}
}

// The timeout is too short for the replica's registration, so its acknowledgements must count.
func TestReplicaHasTheWriteAfterWait(t *testing.T) {
	eachProtocol(t, func(t *testing.T, s simulated, primary, replica *Node) {
		defer s.lag("n2", 20*time.Millisecond)()
		w, r, n := talk(t, primary), talk(t, replica), 0
		r.Ask("READONLY")
		for range 5 {
			for requests, want := range map[string]string{
				"INCR k; WAIT 1 50":                                        ":%d; :1",
				"INCR k; PING; WAITAOF 1 1 50":                             ":%d; +PONG; [:1 :1]",
				"MULTI; INCR k; EXEC; WAIT 1 0":                            "+OK; +QUEUED; [:%d]; :1",
				`EVAL "return redis.call('incr', KEYS[1])" 1 k; WAIT 1 50`: ":%d; :1",
			} {
				n++
				expectPipeline(t, w, requests, fmt.Sprintf(want, n))
				expectPipeline(t, r, "GET k", fmt.Sprint(n))
			}
		}
	})
}

func TestWaitWithAStalledReplica(t *testing.T) {
	eachProtocol(t, func(t *testing.T, s simulated, primary, _ *Node) {
		const script = `EVAL "return redis.call('wait', 1, 0)" 0`
		c, earlier, popper := talk(t, primary), talk(t, primary), talk(t, primary)
		expectPipeline(t, earlier, "SET a 1; WAIT 1 0; WAIT 2 10", "+OK; :1; :1")
		popper.Block("BLPOP list 0")
		resume := s.stall("n2")
		defer resume()
		expectPipeline(t, c, "MULTI; WAIT 1 0; RPUSH list x; WAIT 1 0; EXEC", "+OK; +QUEUED; +QUEUED; +QUEUED; [:1 :1 :0]")
		expectPipeline(t, c, "WAIT 0 0; WAIT 1 10; WAITAOF 1 1 10; WAITAOF 1 0 0; "+script, ":0; :0; [:1 :0]; [:1 :0]; :0")
		expectPipeline(t, earlier, "WAIT 1 0; "+script, ":1; :1")
		expectPipeline(t, earlier, "SETNX a 1; WAIT 1 10", ":0; :0") // a retry relies on the write that it finds
		popper.Reply()
		expectPipeline(t, popper, "WAIT 1 10", ":0")

		for how, want := range map[string]string{"TIMEOUT": ":0", "ERROR": "-UNBLOCKED"} {
			c.Block("WAIT 1 0")
			expectPipeline(t, earlier, "CLIENT UNBLOCK "+c.ID+" "+how, ":1")
			if got := c.Reply(); !strings.HasPrefix(got, want) {
				t.Errorf("CLIENT UNBLOCK %s: %s", how, got)
			}
		}
		c.Block("WAIT 1 0")
		if resume(); c.Reply() != ":1" {
			t.Error("the replica is not counted after it has caught up")
		}
	})
}

// A replica of an older version only registers its position.
func TestWaitCountsRegisteredPositions(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		primary := s.start(nil)
		c := talk(t, primary)
		older := etcdfence.NodeInfo{ID: "older", Role: "replica", Applied: primary.committedSeq()}
		reg, err := primary.shard.Register(t.Context(), older)
		if err != nil {
			t.Fatal(err)
		}
		defer reg.Close()
		expectPipeline(t, c, "WAIT 1 0; SET k v; WAIT 1 3000", ":1; +OK; :0")
		older.Role, older.Applied = "loading", primary.committedSeq()
		reg.Update(older)
		expectPipeline(t, c, "WAIT 1 3000", ":0")
		c.Block("WAIT 1 0")
		older.Role = "replica"
		if reg.Update(older); c.Reply() != ":1" {
			t.Error("the registered position is not counted")
		}
	})
}

func TestPlannedFailoverAnswersWait(t *testing.T) {
	eachProtocol(t, func(t *testing.T, s simulated, primary, replica *Node) {
		c, timed, endless := talk(t, primary), talk(t, primary), talk(t, primary)
		timed.Block("WAIT 2 60000")
		endless.Block("WAIT 2 0")
		defer s.lag("n2", 50*time.Millisecond)()
		c.Expect([2]string{"SET k v\r\nWAIT 1 0", "+OK"})
		s.handOver(primary, replica)
		want := map[*commandtest.Talker]string{c: ":1", timed: "-UNBLOCKED", endless: "-UNBLOCKED"}
		if primary.cfg.ClusterEnabled {
			want[timed] = ":1"
		}
		for c, want := range want {
			if got := c.Reply(); !strings.HasPrefix(got, want) {
				t.Errorf("client %s: %s, want %s", c.ID, got, want)
			}
		}
	})
}

func TestWaitContinuesOnTheNextPrimary(t *testing.T) {
	simulate(t, func(t *testing.T, s simulated) {
		first := s.start(func(c *Config) { c.PrimaryListen = "127.0.0.1:0" })
		second := s.addReplica(first, "n2", nil)
		s.addReplica(first, "n3", nil)
		talkAt := func(n *Node) *commandtest.Talker { return dialerOf(n).Talk(t, primaryPort(n)) }
		endless, timed, later := talkAt(first), talkAt(second), talkAt(first)
		resume := s.stall("n3")
		defer resume()
		for _, c := range []*commandtest.Talker{endless, timed, later} {
			expectPipeline(t, c, "SET k v", "+OK")
		}
		endless.Block("WAIT 2 0")
		timed.Block("WAITAOF 1 2 2000")
		s.handOver(first, second)
		expectPipeline(t, later, "WAIT 2 500", ":1")
		if got := timed.Reply(); got != "[:1 :1]" {
			t.Errorf("at the timeout: %s", got)
		}
		if resume(); endless.Reply() != ":2" {
			t.Error("the wait has not continued")
		}
	})
}

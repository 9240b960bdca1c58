package sim

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
)

// settle is more virtual time than a request takes to be committed and answered.
const settle = 100 * time.Millisecond

// forwarding is a shard whose clients come through the primary port of one replica.
type forwarding struct {
	*Shard
	primary, via, other *Node
	metrics             map[string]*prometheus.Registry
	admissions          atomic.Int64 // how many more checks find room in the log head
	heal                func()       // ends the loss of messages that runExactlyOnce causes
}

const unlimitedAdmissions = math.MaxInt64

func (f *forwarding) admit() error {
	if f.admissions.Add(-1) < 0 {
		return errors.New("LOGFULL the log head is full")
	}
	return nil
}

func startForwarding(t *testing.T, configure func(*node.Config)) *forwarding {
	return startForwardingWith(t, Options{}, configure)
}

func startForwardingWith(t *testing.T, o Options, configure func(*node.Config)) *forwarding {
	f := &forwarding{metrics: map[string]*prometheus.Registry{}}
	f.admissions.Store(unlimitedAdmissions)
	o.Seed, o.Configure = 1, func(c *node.Config) {
		c.RefuseWrites = f.admit
		f.metrics[c.NodeID] = prometheus.NewRegistry()
		if c.Metrics = f.metrics[c.NodeID]; configure != nil {
			configure(c)
		}
	}
	f.Shard = Start(t, o)
	for _, n := range f.Nodes {
		if n.Is(node.RolePrimary) {
			f.primary = n
		} else {
			f.via, f.other = n, f.via
		}
	}
	return f
}

// connect returns a client that has sent some requests, and received their replies.
func (f *forwarding) connect(requests ...string) *commandtest.Talker {
	c := commandtest.Dialer{Dial: f.Admin.Network.DialContext, Lifetime: time.Hour}.Talk(f.t, f.via.PrimaryAddr)
	for _, request := range requests {
		reply := c.Get(request)
		if pairs, isMap := strings.CutPrefix(reply, "%"); isMap {
			for n, _ := strconv.Atoi(pairs); n > 0; n-- {
				c.Reply()
				c.Reply()
			}
		}
		if strings.HasPrefix(reply, "-") {
			f.t.Fatalf("%s: %s", request, reply)
		}
	}
	return c
}

// count returns a counter of the forwarding node. reason is "" for one without that label.
func (f *forwarding) count(name, reason string) int { return f.metric(f.via, name, reason) }

// metric is count for any node, and for gauges too.
func (f *forwarding) metric(of *Node, name, reason string) (n int) {
	families, err := f.metrics[of.ID].Gather()
	if err != nil {
		f.t.Fatal(err)
	}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if labels := m.GetLabel(); family.GetName() == name && (reason == "" || labels[len(labels)-1].GetValue() == reason) {
				n += int(m.GetCounter().GetValue() + m.GetGauge().GetValue())
			}
		}
	}
	return n
}

func (f *forwarding) expectClosed(reason string, want int) {
	f.t.Helper()
	if got := f.count("redoubt_forwarded_closed_total", reason); got != want {
		f.t.Errorf("%d connections were closed for the reason %q, want %d", got, reason, want)
	}
}

// resumedCases are pipelines that are in flight when the primary fails, each on a connection and in a database of its own.
var resumedCases = []struct{ before, during, after, want string }{
	{"", "INCR n", "GET n", ":1|1"},
	{"SET n 5", "GET n|INCR n|GET n|INCR n|GET n", "GET n", "5|:6|6|:7|7|7"},
	{"", "MULTI|INCR n|EXEC", "GET n", "+OK|+QUEUED|[:1]|1"},
	{"MULTI|INCR n", "INCR n|EXEC", "GET n", "+QUEUED|[:1 :2]|2"},
	{"MULTI|INCR n", "", "EXEC", "[:1]"},
	{"WATCH n", "", "MULTI|INCR n|EXEC|EXISTS n", "+OK|+QUEUED|[:1]|:1"},
	{"WATCH n|SET k " + valueA, "GET k|MULTI|INCR n|GETDEL k|EXEC", "GET n", valueA + "|+OK|+QUEUED|+QUEUED|[:1 " + valueA + "]|1"},
	{"", `EVAL "return redis.call('INCR', KEYS[1])" 1 n`, "GET n", ":1|1"},
	{"RPUSH q a b", "BLPOP q 0", "LLEN q", "[q a]|:1"},
	{"XADD s 1-1 f v|XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >", "XACK s g 1-1", "[[s [[1-1 [f v]]]]]|:1"},
	{"", "SELECT 15|CLIENT SETNAME app|INCR n", "GET n|CLIENT GETNAME", "+OK|+OK|:1|1|app"},
	{"AUTH app secret", "INCR n", "ACL WHOAMI", ":1|app"},
	{"", "AUTH app secret|INCR n", "ACL WHOAMI", "+OK|:1|app"},
	{"HELLO 3", "ZINCRBY z 1.5 m", "ZSCORE z m", ",1.5|,1.5"},
}

func splitRequests(s string) []string {
	return strings.FieldsFunc(s, func(r rune) bool { return r == '|' })
}

func (f *forwarding) addUser(rules ...any) {
	for _, n := range f.Nodes {
		if _, err := n.Do(f.t.Context(), append([]any{"ACL", "SETUSER", "app", "~*", "+@all"}, rules...)...); err != nil {
			f.t.Fatal(err)
		}
	}
}

// crashFor kills the primary, and lets one node succeed it.
func (f *forwarding) crashFor(next, loser *Node) {
	defer f.Fabric.Add(fabric.Rule{From: loser.ID, To: memetcd.Host, Effect: fabric.Hold})()
	f.primary.Kill()
	for deadline := time.Now().Add(recoverWithin); !next.Is(node.RolePrimary); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			f.t.Fatalf("%s does not take over", next.ID)
		}
	}
}

func TestForwardedCommandsRunExactlyOnce(t *testing.T) {
	for name, fail := range map[string]func(*forwarding){
		"crash":                          func(f *forwarding) { f.crashFor(f.other, f.via) },
		"the forwarding node takes over": func(f *forwarding) { f.crashFor(f.via, f.other) },
		"partition":                      func(f *forwarding) { f.t.Cleanup(f.Fabric.Add(fabric.Between(f.primary.ID, "", fabric.Drop)...)) },
		"second crash": func(f *forwarding) {
			f.Fabric.Add(fabric.Rule{From: f.other.ID, To: f.via.ID, Delay: settle})
			f.crashFor(f.other, f.via)
			for i := 0; i < 5000 && f.count("redoubt_forwarded_resumed_total", "") == 0; i++ {
				time.Sleep(settle / 10)
			}
			f.Fabric.Add(fabric.Rule{From: f.other.ID, To: f.via.ID, Effect: fabric.Hold})
			time.Sleep(settle)
			f.other.Kill()
		},
	} {
		for _, committed := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s,committed=%v", name, committed), func(t *testing.T) {
				bubble.Test(t, func(t *testing.T) { runExactlyOnce(t, committed, fail) })
			})
		}
	}
}

func runExactlyOnce(t *testing.T, committed bool, fail func(*forwarding)) {
	key := keytest.File(t)
	f := startForwarding(t, func(c *node.Config) { c.EncryptionKeys = []string{key} })
	f.addUser("on", ">secret")
	var clients []*commandtest.Talker
	for db, c := range resumedCases {
		clients = append(clients, f.connect(splitRequests(fmt.Sprint("SELECT ", db, "|", c.before))...))
	}
	lost := fabric.Rule{From: f.primary.ID, To: memetcd.Host, Effect: fabric.Drop}
	if committed {
		lost.To = f.via.ID
	}
	f.heal = f.Fabric.Add(lost)
	for i, c := range resumedCases {
		if c.during != "" {
			clients[i].Send(strings.ReplaceAll(c.during, "|", "\r\n"))
		}
	}
	time.Sleep(settle)
	fail(f)
	for i, c := range resumedCases {
		var got []string
		for range splitRequests(c.during) {
			got = append(got, clients[i].Reply())
		}
		for _, request := range splitRequests(c.after) {
			got = append(got, clients[i].Get(request))
		}
		if strings.Join(got, "|") != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
	f.expectClosed("", 0)
}

// Records and login proofs expire, but connections that wait for longer than that remain resumable.
func TestIdleConnectionsSurviveACrash(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startForwarding(t, nil)
		f.addUser("on", ">secret")
		idle, blocked, busy := f.connect("AUTH app secret", "INCR n"), f.connect("AUTH app secret"), f.connect()
		blocked.Send("BLPOP q 0")
		for range 30 {
			busy.Get("INCR busy")
			time.Sleep(10 * time.Second)
		}
		f.Fabric.Add(fabric.Rule{From: f.primary.ID, To: f.via.ID, Effect: fabric.Drop})
		busy.Send("RPUSH q job")
		time.Sleep(settle)
		f.crashFor(f.via, f.other)
		if got := fmt.Sprintln(busy.Reply(), blocked.Reply(), idle.Get("INCR n")); got != ":1 [q job] :2\n" {
			t.Error(got)
		}

		// The node now forwards them to itself. They also survive its planned failover.
		if err := f.Fence.RequestHandover(t.Context(), etcdfence.Handover{}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * lease)
		if idle.Expect([2]string{"INCR n", ":3"}); !f.other.Is(node.RolePrimary) {
			t.Error("there was no planned failover")
		}
	})
}

func TestUnresumableConnectionsAreClosedAndCounted(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startForwarding(t, nil)
		f.addUser("on", ">secret")
		subscriber := f.connect("SUBSCRIBE news")
		closed := []*commandtest.Talker{subscriber, f.connect("CLIENT TRACKING ON REDIRECT " + subscriber.ID), f.connect("AUTH app secret")}
		killed, impatient, patient := f.connect(), f.connect(), f.connect()
		patient.Expect([2]string{"CLIENT KILL ID " + killed.ID, ":1"})
		killed.Gone()
		f.expectClosed("", 0)

		f.addUser("resetpass", ">changed")
		f.primary.Kill()
		impatient.Send("INCR n")
		time.Sleep(settle)
		impatient.Conn.Close()
		for _, c := range closed {
			c.Gone()
		}
		time.Sleep(settle)
		patient.Expect([2]string{"EXISTS n", ":0"})

		defer f.Fabric.Add(fabric.Between("", memetcd.Host, fabric.Drop)...)()
		time.Sleep(recoverWithin)
		patient.Gone()
		for reason, want := range map[string]int{"session_state": 2, "denied": 1, "client_gone": 1, "no_primary": 1} {
			f.expectClosed(reason, want)
		}
	})
}

func TestResumptionCanBeTurnedOff(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startForwarding(t, func(c *node.Config) { c.ResumeConnections = "no" })
		c := f.connect("INCR n")
		f.primary.Kill()
		c.Gone()
		f.connect().Expect([2]string{"INCR n", ":2"})
	})
}

package engine_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/node/server"
	"github.com/redoubtdb/redoubt/relay/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// In these tests the node "self" and its peer form shard 0, and the node "far" is shard 1. The key a is in slot
// 15495, which moves; b is in slot 3300, which stays.
const (
	toPeer = " 10.0.0.2:7002"
	toFar  = " 10.0.0.3:7003"
)

// clusterNode is an engine of shard 0 with a standalone port and a cluster port, whose view the test sets.
type clusterNode struct {
	t     *testing.T
	e     *engine.Engine
	log   *enginetest.Log
	ln    server.Listeners
	view  atomic.Pointer[cluster.View]
	slots *slot.Map
}

func (n *clusterNode) View() *cluster.View { return n.view.Load() }

// loadingNode has neither data nor a view.
func loadingNode(t *testing.T) *clusterNode {
	t.Parallel()
	n := &clusterNode{t: t, slots: cluster.Unsharded()}
	var err error
	if n.ln, err = server.Listen("127.0.0.1:0", "", nil); err != nil {
		t.Fatal(err)
	}
	second, err := server.Listen("127.0.0.1:0", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	n.ln.ClusterPlain = second.Plain
	var srv *server.Server
	n.e = engine.New(engine.Config{
		Keyspace: keyspace.New(keyspace.Config{Slots: true}), Cluster: n,
		Clients: func(yield func(*engine.Session) bool) { srv.Sessions(yield) },
	})
	settings := &server.Settings{}
	settings.Init()
	settings.MaxClients.Store(100)
	settings.Engine, n.e.Limits.Reply = &n.e.Limits, settings.ReplyLimit
	srv = server.New(n.e, server.Config{Settings: settings, Listeners: n.ln, Loops: 1, Logger: slog.New(slog.DiscardHandler)})
	srv.Start()
	t.Cleanup(func() { srv.Close() })
	return n
}

func clusterPrimary(t *testing.T) *clusterNode {
	n := loadingNode(t)
	n.log = enginetest.Lead(n.e)
	n.see("self", cluster.Online, cluster.Online)
	return n
}

// see sets the view: the primary of shard 0, and the health of both shards' primaries.
func (n *clusterNode) see(primary string, own, far cluster.Health) {
	first := cluster.Node{ID: "self", Endpoint: cluster.Endpoint{IP: "10.0.0.1", Port: 7001}}
	second := cluster.Node{ID: "peer", Endpoint: cluster.Endpoint{IP: "10.0.0.2", Port: 7002}}
	if primary == "peer" {
		first, second = second, first
	}
	first.Health = own
	n.view.Store(&cluster.View{Self: "self", Slots: n.slots, Shards: []cluster.Shard{
		{Number: 0, Primary: &first, Replicas: []cluster.Node{second}},
		{Number: 1, Primary: &cluster.Node{ID: "far", Endpoint: cluster.Endpoint{IP: "10.0.0.3", Port: 7003}, Health: far}},
	}})
	n.e.Router.ViewChanged()
}

// move puts the move of a's slot to shard 1 into a phase.
func (n *clusterNode) move(phase migration.Phase) {
	n.t.Helper()
	claims := `{"slots":"0-16383","shard":0,"generation":1}`
	if phase == migration.Released {
		claims += `,{"slots":"15495","shard":1,"generation":2}`
	}
	state, err := migration.Parse(fmt.Appendf(nil,
		`{"shard":0,"claims":[%s],"moves":[{"id":"m","slots":"15495","source":0,"target":1,"generation":2,"phase":%q}]}`, claims, phase))
	if err == nil {
		err = n.e.ForceOwnership(state)
	}
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *clusterNode) client() *commandtest.Talker { return commandtest.Talk(n.t, n.ln.ClusterAddr()) }

// held sends a request on a new connection, and waits until it is held.
func (n *clusterNode) held(request string) *commandtest.Talker {
	n.t.Helper()
	c, before := n.client(), n.e.HeldRequests()
	c.Send(request)
	n.awaitHeld(before + 1)
	return c
}

func (n *clusterNode) awaitHeld(want int) {
	n.t.Helper()
	testenv.Eventually(n.t, testenv.Patience, "requests to be held", func(context.Context) error {
		if got := n.e.HeldRequests(); got != want {
			return fmt.Errorf("%d are held, want %d", got, want)
		}
		return nil
	})
}

// awaitUncommitted waits until at least so many replies wait for a commit.
func (n *clusterNode) awaitUncommitted(want int) {
	n.t.Helper()
	testenv.Eventually(n.t, testenv.Patience, "replies to wait for the log", func(context.Context) error {
		if got := n.e.Commits.Waiting(); got < want {
			return fmt.Errorf("%d wait, want %d", got, want)
		}
		return nil
	})
}

// replies checks the next replies of a client.
func replies(t *testing.T, c *commandtest.Talker, all ...string) {
	t.Helper()
	for _, want := range all {
		if got := c.Reply(); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}

// says checks whole replies: request, reply, request, reply ...
func says(t *testing.T, c *commandtest.Talker, steps ...string) {
	t.Helper()
	for i := 0; i < len(steps); i += 2 {
		if got := c.Get(steps[i]); got != steps[i+1] {
			t.Fatalf("%s: %q, want %q", steps[i], got, steps[i+1])
		}
	}
}

func TestEachPortKeepsItsMode(t *testing.T) {
	n := clusterPrimary(t)
	alone, c := commandtest.Talk(t, n.ln.Addr()), n.client()
	says(t, alone, "MSET a 1 b 2", "+OK", "CLUSTER SLOTS", "-ERR This instance has cluster support disabled", "SWAPDB 1 2", "+OK",
		`EVAL "#!lua flags=no-cluster\nreturn redis.call('mget','a','b')" 0`, "[1 2]")
	says(t, c, "MGET a b", "-CROSSSLOT Keys in request don't hash to the same slot", "GET a", "1", "ASKING", "+OK",
		"GEORADIUS a 1 1 1 km STORE a STORE b", "-CROSSSLOT Keys in request don't hash to the same slot", // Redis checks the first and writes the last
		"SORT {by}a STORE by STORE b", "-CROSSSLOT Keys in request don't hash to the same slot",
		"XREADGROUP GROUP g c GROUP STREAMS {STREAMS} STREAMS a b > >", "-CROSSSLOT Keys in request don't hash to the same slot",
		"MOVE a 3", ":1", "SELECT 3", "+OK", "COPY a {a}2 DB 4", ":1", "CLUSTER COUNTKEYSINSLOT 15495", ":1", "CLUSTER GETKEYSINSLOT 15495 9", "[a]",
		"CLUSTER SLOT-STATS ORDERBY key-count LIMIT 1", "[[:15495 [key-count :2]]]", "SWAPDB 1 2", "-ERR SWAPDB is not allowed in cluster mode",
		"CLUSTER SETSLOT 1 STABLE", "-ERR CLUSTER SETSLOT: slots are assigned and moved by `redoubt reshard`")
	for c, mode := range map[*commandtest.Talker]string{alone: "standalone", c: "cluster"} {
		if got := c.Get("HELLO"); !strings.Contains(got, "mode "+mode) {
			t.Errorf("HELLO on the %s port: %s", mode, got)
		}
	}
	for range 300 {
		c.Get("EXISTS a")
	}
	if u := n.e.Router.Usage()[15495]; u.Keys != 2 || u.Commands != 303 || u.Memory == 0 {
		t.Errorf("usage: %+v", u)
	}
}

func TestFencedSlotIsHeldThenRedirected(t *testing.T) {
	n := clusterPrimary(t)
	c, tx := n.client(), n.client()
	says(t, tx, "MULTI", "+OK", "SET a 2", "+QUEUED")
	n.move(migration.Fenced)
	read, write := n.held("GET a"), n.held("SET a 1\r\nSET b 1")
	tx.Send("EXEC")
	n.awaitHeld(3)
	says(t, c, "GET b", "$-1")

	n.log.Hold()
	n.move(migration.Released)
	n.awaitUncommitted(3) // the redirects must not leave before the release is committed
	says(t, c, "EXISTS {b}other", ":0")
	n.log.Release()
	replies(t, read, "-MOVED 15495"+toFar)
	replies(t, write, "-MOVED 15495"+toFar, "+OK")
	replies(t, tx, "-MOVED 15495"+toFar)
	says(t, tx, "EXEC", "-ERR EXEC without MULTI")
	says(t, c, "CLUSTER COUNTKEYSINSLOT 15495", ":0")
	if got := c.Get("CLUSTER NODES"); !strings.Contains(got, "connected 0-15494 15496-16383") || !strings.HasSuffix(got, "connected 15495") {
		t.Errorf("the release is missing from CLUSTER NODES:\n%s", got)
	}
	for client, want := range map[*commandtest.Talker]string{c: "non local key", commandtest.Talk(t, n.ln.Addr()): string(respreply.SlotNotServed)} {
		if got := client.Get(`EVAL "return redis.call('set','a',1)" 0`); !strings.Contains(got, want) {
			t.Errorf("an undeclared key of another shard: %s", got)
		}
	}
	if got := commandtest.Talk(t, n.ln.Addr()).Get("MSET b 1 a 1"); !strings.Contains(got, string(respreply.SlotNotServed)) {
		t.Errorf("a standalone client wrote to a slot that has left: %s", got)
	}
}

func TestAbortedMoveServesOnceCommitted(t *testing.T) {
	n := clusterPrimary(t)
	says(t, n.client(), "SET a 1", "+OK")
	n.move(migration.Fenced)
	read := n.held("GET a")
	n.log.Hold()
	n.move(migration.Aborted)
	n.awaitUncommitted(1)
	n.log.Release()
	replies(t, read, "1")
}

func TestClientsFollowASlotThatLeaves(t *testing.T) {
	n := clusterPrimary(t)
	blocked, stays, watcher, cache, subscriber, paused := n.client(), n.client(), n.client(), n.client(), n.client(), n.client()
	blocked.Block("PING\r\nBLPOP a 0\r\nECHO after")
	stays.Block("BLPOP b 0")
	says(t, watcher, "WATCH a", "+OK")
	says(t, subscriber, "SSUBSCRIBE a", "[ssubscribe a :1]", "SSUBSCRIBE b", "[ssubscribe b :2]")
	cache.Send("CLIENT REPLY SKIP\r\nHELLO 3")
	says(t, cache, "CLIENT TRACKING ON", "+OK", "GET a", "_")
	c := n.client()
	says(t, c, "CLIENT PAUSE 600000 WRITE", "+OK")
	paused.Block("SET a 1")

	n.move(migration.Fenced)
	n.move(migration.Released)
	says(t, c, "CLIENT UNPAUSE", "+OK")
	replies(t, paused, "-MOVED 15495"+toFar)
	replies(t, blocked, "+PONG", "-MOVED 15495"+toFar, "after")
	replies(t, subscriber, "[sunsubscribe a :1]")
	replies(t, cache, ">2", "invalidate", "_")
	says(t, watcher, "MULTI", "+OK", "GET b", "+QUEUED", "EXEC", "*-1")
	says(t, c, "RPUSH b x", ":1", "SPUBLISH b m", ":1", "SPUBLISH a m", "-MOVED 15495"+toFar, "SSUBSCRIBE a", "-MOVED 15495"+toFar)
	replies(t, stays, "[b x]")
}

func TestRequestsWaitForAnotherShardsPrimary(t *testing.T) {
	n := clusterPrimary(t)
	n.move(migration.Released)
	n.see("self", cluster.Online, cluster.Failed)
	c := n.held("GET a")
	n.see("self", cluster.Online, cluster.Online)
	replies(t, c, "-MOVED 15495"+toFar)

	n.e.Lock()
	n.e.Router.Settings.HoldTimeout = 1
	n.e.Unlock()
	n.see("self", cluster.Online, cluster.Failed)
	c.Send("GET b\r\nGET a")
	replies(t, c, "$-1")
	c.Gone()
	n.awaitHeld(0)
}

// A recovered shard's log can be older than what the others know.
func TestNewerClaimInTheViewOverridesTheLog(t *testing.T) {
	n := clusterPrimary(t)
	n.move(migration.Copying)
	n.slots = cluster.Unsharded()
	n.slots.Learn(slot.Claim{Slots: slot.SetOf(slot.Range{First: 15495, Last: 15495}), Shard: 1, Generation: 2})
	n.see("self", cluster.Online, cluster.Online)
	says(t, n.client(), "GET a", "-MOVED 15495"+toFar, "GET b", "$-1")
}

func TestPrimaryThatStepsDownHoldsThenRedirects(t *testing.T) {
	n := clusterPrimary(t)
	blocked := n.client()
	blocked.Block("BLPOP b 0")
	n.e.Lock()
	n.e.StopWriting()
	n.e.Unlock()
	write, script, flush := n.held("SET b 1"), n.held(`EVAL "return redis.call('set','b',1)" 1 b`), n.held("FLUSHALL")
	scripts := n.held("SCRIPT FLUSH")
	says(t, n.client(), "GET b", "$-1")
	n.log.StepDown()
	replies(t, scripts, "+OK")
	n.awaitHeld(4)
	n.see("peer", cluster.Online, cluster.Online)
	for _, c := range []*commandtest.Talker{blocked, write, script} {
		replies(t, c, "-MOVED 3300"+toPeer)
	}
	replies(t, flush, "-MOVED 0"+toPeer)
}

// A paused process finds its lease expired before it has stepped down.
func TestPrimaryWhoseLeaseHasExpiredHoldsThenRedirects(t *testing.T) {
	n := clusterPrimary(t)
	read, write, ping, alone := n.client(), n.client(), n.client(), commandtest.Talk(t, n.ln.Addr())
	n.log.Lose()
	read.Send("GET b")
	write.Send("SET b 1")
	ping.Send("PING")
	n.awaitHeld(3)
	alone.Send("GET b")
	alone.Gone()
	n.log.StepDown()
	n.see("peer", cluster.Online, cluster.Online)
	replies(t, read, "-MOVED 3300"+toPeer)
	replies(t, write, "-MOVED 3300"+toPeer)
	replies(t, ping, "+PONG")
}

func TestReplicaOfAShardWithoutSlotsRedirectsKeylessWrites(t *testing.T) {
	n := loadingNode(t)
	n.slots.Learn(slot.Claim{Slots: slot.All(), Shard: 1, Generation: 2})
	n.e.Ready()
	n.see("peer", cluster.Online, cluster.Online)
	says(t, n.client(), "FUNCTION FLUSH", "-MOVED 0"+toPeer, "FLUSHALL", "-MOVED 0"+toPeer, "SET b 1", "-MOVED 3300"+toFar)
}

func TestClusterReplica(t *testing.T) {
	n := loadingNode(t)
	slots := n.held("CLUSTER MYID")
	n.see("peer", cluster.Online, cluster.Online)
	replies(t, slots, "self")
	c := n.client()
	says(t, c, "GET b", "-MOVED 3300"+toPeer, "READONLY", "+OK")
	c.Send("DBSIZE")
	n.awaitHeld(1)
	n.e.Ready()
	replies(t, c, ":0")
	says(t, c, "GET b", "$-1", "SET b 1", "-MOVED 3300"+toPeer, "SPUBLISH b m", "-MOVED 3300"+toPeer,
		`EVAL_RO "return redis.call('exists',KEYS[1])" 1 b`, ":0", `EVAL "return redis.call('exists',KEYS[1])" 1 b`, ":0",
		`EVAL "redis.pcall('set',KEYS[1],1) return 1" 1 b`, "-MOVED 3300"+toPeer, `EVAL "redis.call('publish','c','m')" 1 b`, "-MOVED 3300"+toPeer,
		"MULTI", "+OK", `EVAL "return 1" 1 b`, "-MOVED 3300"+toPeer, "DISCARD", "+OK",
		"MULTI", "+OK", "GET b", "+QUEUED", "EXEC", "[$-1]", "READWRITE", "+OK", "GET b", "-MOVED 3300"+toPeer, "WATCH b", "-MOVED 3300"+toPeer,
		"SSUBSCRIBE b", "[ssubscribe b :1]")

	n.see("peer", cluster.Failed, cluster.Online)
	write, script := n.held("SET b 1"), n.client()
	says(t, script, "READONLY", "+OK")
	script.Send(`EVAL "return redis.call('incr',KEYS[1])" 1 {b}n`)
	n.awaitHeld(2)
	enginetest.Lead(n.e)
	replies(t, write, "+OK")
	replies(t, script, ":1")
}

// run executes a request of a session without a connection, and returns the entry that the reply waits for.
func (n *clusterNode) run(s *engine.Session, out *resp.Writer, args [][]byte) uint64 {
	n.e.Lock()
	defer n.e.Unlock()
	defer n.e.Begin(time.Now()).Answered()
	out.Truncate(0)
	ran, err := n.e.Run(s, out, args)
	if err != nil {
		n.t.Fatal(err)
	}
	return ran.Seq
}

func TestRedirectsDoNotWaitForAnEndedTerm(t *testing.T) {
	n := clusterPrimary(t)
	s, out, get := n.e.NewSession(1, engine.Peer{Cluster: true}, nil), &resp.Writer{}, bytes.Fields([]byte("GET a"))
	n.log.Hold()
	n.move(migration.Released)
	if n.run(s, out, get) == 0 {
		t.Fatalf("%q does not wait for the release", out.B)
	}
	n.log.StepDown()
	n.see("peer", cluster.Online, cluster.Online)
	if seq := n.run(s, out, get); seq != 0 || !bytes.HasPrefix(out.B, []byte("-MOVED")) {
		t.Errorf("%q waits for entry %d, want a redirect at once", out.B, seq)
	}
}

func primaryWithoutServer() *clusterNode {
	n := &clusterNode{slots: cluster.Unsharded()}
	n.e = engine.New(engine.Config{Keyspace: keyspace.New(keyspace.Config{Slots: true}), Cluster: n})
	enginetest.Lead(n.e)
	n.see("self", cluster.Online, cluster.Online)
	return n
}

func TestRoutingDoesNotAllocate(t *testing.T) {
	n := primaryWithoutServer()
	n.t = t
	for _, peer := range []engine.Peer{{}, {Cluster: true}} {
		s, out, get := n.e.NewSession(1, peer, nil), &resp.Writer{}, bytes.Fields([]byte("GET a"))
		if allocs := testing.AllocsPerRun(1000, func() { n.run(s, out, get) }); allocs > 0 || out.B[0] != '$' {
			t.Errorf("%s: %v allocations for %q", peer.Mode(), allocs, out.B)
		}
	}
}

// BenchmarkRouting is a GET on a standalone port and on a cluster port of the same node.
func BenchmarkRouting(b *testing.B) {
	n := primaryWithoutServer()
	requests := make([][][]byte, 10_000)
	for i := range requests {
		requests[i] = [][]byte{[]byte("GET"), fmt.Appendf(nil, "key:%012d", i)}
	}
	for _, peer := range []engine.Peer{{}, {Cluster: true}} {
		b.Run(peer.Mode(), func(b *testing.B) {
			s, out := n.e.NewSession(1, peer, nil), &resp.Writer{}
			n.e.Lock()
			defer n.e.Unlock()
			defer n.e.Begin(time.Now()).Answered()
			for i := 0; b.Loop(); i++ {
				out.B = out.B[:0]
				if _, err := n.e.Run(s, out, requests[i%len(requests)]); err != nil || out.B[0] != '$' {
					b.Fatalf("%s, %v", out.B, err)
				}
			}
		})
	}
}

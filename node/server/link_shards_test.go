package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/cluster"
)

// In these tests the nodes are of shard 0. The slot of the key a moves, and that of b stays.
const movedA = "-MOVED 15495 app:7001"

var appPorts = &cluster.Ports{Host: "app", Base: 7000}

// twoShards is a view in which another node leads shard 0, and shard 1 is failing over.
type twoShards struct{}

func (twoShards) View() *cluster.View {
	return &cluster.View{Self: "self", Slots: cluster.Unsharded(), Shards: []cluster.Shard{
		{Number: 0, ID: "s0", Primary: &cluster.Node{ID: "peer"}},
		{Number: 1, ID: "s1", Primary: &cluster.Node{ID: "far", Health: cluster.Failed}},
	}}
}

// leadShard makes a primary in cluster mode. It has followed the log of previous, unless that is nil.
func leadShard(t *testing.T, previous *served) *served {
	t.Helper()
	s := serveLinksOf(t, engine.Config{
		Table: command.NewTable(command.Data(), engine.Rows()), Keyspace: keyspace.New(keyspace.Config{Slots: true}), Cluster: twoShards{},
	})
	s.engine.Router.ViewChanged()
	if previous != nil {
		previous.log.Lose()
		noError(t, previous.log.Follow(s.engine))
	}
	s.log = enginetest.Lead(s.engine)
	s.engine.Lock()
	s.engine.BeginMoves(0, nil)
	s.engine.Unlock()
	if previous == nil {
		s.moveA(1)
	}
	return s
}

// moveA logs a generation of a's slot. Shard 0 owns the odd ones.
func (s *served) moveA(generation int) {
	s.t.Helper()
	next, err := migration.Parse(fmt.Appendf(nil,
		`{"shard":0,"version":%d,"claims":[{"slots":"0-16383","shard":0,"generation":1},{"slots":"15495","shard":%d,"generation":%[1]d}]}`, generation, 1-generation%2))
	noError(s.t, err)
	noError(s.t, s.engine.Moves.ChangeOwnership(s.t.Context(), new(migration.View), func(*migration.State) *migration.State { return next }))
}

// shardClient connects a sidecar's cluster client. state is that of a planned move, or nil.
func shardClient(s *served, state []byte) *handRelay {
	s.t.Helper()
	r := &handRelay{t: s.t, ports: appPorts, state: state}
	r.dial(s, nil)
	return r
}

// awaitMove returns the state with which the node sends the client to the next primary, before any further reply.
func (r *handRelay) awaitMove() []byte {
	r.t.Helper()
	for r.end == "" && r.delivered == "" {
		r.receive()
	}
	if r.state == nil {
		r.t.Fatalf("the client has not moved: it got %q, and the end %q", r.delivered, r.end)
	}
	return r.state
}

func TestShardClientSeesItsSidecarsPorts(t *testing.T) {
	t.Parallel()
	s := leadShard(t, nil)
	s.engine.Lock()
	s.engine.Router.Settings.EndpointType = cluster.ByUnknown
	s.engine.Unlock()
	r := shardClient(s, nil)
	r.send("BLPOP a 0")
	s.awaitWaiting()
	s.moveA(2)
	r.want(r.replies(), movedA)
	r.want(r.ask(`GET a;CLUSTER MYID;EVAL "return redis.call('cluster','myid')" 0`), movedA+" $2 s0 $2 s0")

	for want, got := range map[string]string{
		"not a host name":     s.judgePassed(channel.Passed{Client: "127.0.0.1:1", Ports: &cluster.Ports{Host: "a b", Base: 1}}),
		"does not lead":       s.judgePassed(channel.Passed{Client: "127.0.0.1:1", Ports: appPorts, Shard: 1}),
		"not in cluster mode": leadLinks(t).judgePassed(channel.Passed{Client: "127.0.0.1:1", Ports: appPorts}),
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got the refusal %q, want %q", got, want)
		}
	}
}

func (s *served) awaitWaiting() {
	s.t.Helper()
	r := shardClient(s, nil)
	s.awaitTrue("a client to block", func() bool { return strings.Contains(r.ask("CLIENT LIST"), "flags=b") })
}

func TestShardClientMovesInsteadOfARedirectToItsOwnPort(t *testing.T) {
	t.Parallel()
	s := leadShard(t, nil)
	blocked, writer := shardClient(s, nil), shardClient(s, nil)
	blocked.send("BLPOP b 0")
	s.awaitWaiting()
	s.log.StepDown()
	blocked.awaitMove()
	writer.send("INCR b")
	writer.awaitMove()
}

func TestStoredReplyStaysWithTheSourceOfAMove(t *testing.T) {
	t.Parallel()
	s := leadShard(t, nil)
	r := shardClient(s, nil)
	r.want(r.lose("INCR a"), ":1")
	s.moveA(2)
	r.resumeAt(leadShard(t, s))
	r.want(r.ask("INCR a"), ":1 "+movedA)
}

func TestWatchSurvivesAFailoverUnlessItsSlotHasMoved(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		key        string
		generation int // that a's slot reaches
		want       string
	}{{"a", 3, "*1 +PONG"}, {"b", 5, "*1 +PONG"}, {"a", 4, "*-1"}, {"a", 5, "*-1"}} {
		s := leadShard(t, nil)
		s.moveA(3)
		r := shardClient(s, nil)
		r.want(r.ask("WATCH "+c.key), "+OK")
		next := leadShard(t, s)
		for generation := 4; generation <= c.generation; generation++ {
			next.moveA(generation)
		}
		r.resumeAt(next)
		if got := r.ask("MULTI;PING;EXEC"); got != "+OK +QUEUED "+c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestRepeatedTransactionIsRedirectedAtExec(t *testing.T) {
	t.Parallel()
	s := leadShard(t, nil)
	crashed, moved := shardClient(s, nil), shardClient(s, nil)
	moved.send("MULTI;INCR a")
	s.awaitTrue("the command to be queued", func() bool { return strings.Contains(crashed.ask("CLIENT LIST"), "multi=1") })
	crashed.send("MULTI;INCR a")
	s.MoveOn()
	state := moved.awaitMove()
	next := leadShard(t, s)
	next.moveA(2)

	crashed.resumeAt(next)
	crashed.want(crashed.ask("EXEC"), "+OK +QUEUED "+movedA)
	crashed.want(crashed.ask("MULTI;INCR a;DISCARD"), "+OK "+movedA+" +OK")
	moved = shardClient(next, state)
	moved.want(moved.ask("INCR a;EXEC"), movedA)
}

func TestShardMessageInDoubtIsNotRedirected(t *testing.T) {
	t.Parallel()
	s := leadShard(t, nil)
	r := shardClient(s, nil)
	r.want(r.lose("SPUBLISH a hello"), ":0")
	s.moveA(2)
	r.resumeAt(leadShard(t, s))
	r.want(r.replies(), "closed: unlogged")
}

func TestShardSubscriberMovesOnlyIfItHasMissedNothing(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		request       string
		before, after []int // generations of a's slot, around the start of the next term
		continues     bool
	}{
		{"SSUBSCRIBE a", nil, nil, true},
		{"SSUBSCRIBE a", []int{2}, nil, false},
		{"SSUBSCRIBE a", nil, []int{2, 3}, false},
		{"SUBSCRIBE a", nil, nil, false},
		{"PSUBSCRIBE a", nil, nil, false},
	} {
		s := leadShard(t, leadShard(t, nil)) // its epoch is 1
		r := shardClient(s, nil)
		r.ask(c.request)
		s.MoveOn()
		state := r.awaitMove()
		next := leadShard(t, nil)
		for _, generation := range c.before {
			next.moveA(generation)
		}
		next.engine.Lock()
		next.engine.Broker.BeginTerm(1)
		next.engine.Unlock()
		for _, generation := range c.after {
			next.moveA(generation)
		}
		if end := shardClient(next, state).end; (end == "") != c.continues {
			t.Errorf("%+v: the end is %q", c, end)
		}
	}
}

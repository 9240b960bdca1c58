package server

import (
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
)

func TestLoopsFor(t *testing.T) {
	for _, c := range []struct{ ioThreads, cpus, want int }{
		{0, 1, 1}, {0, 3, 1}, {0, 4, 2}, {0, 15, 7}, {0, 96, 8}, {1, 96, 1}, {12, 2, 12}, {5000, 2, 128},
	} {
		if got := LoopsFor(c.ioThreads, c.cpus); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

// groupOf returns a group of clients that no goroutine serves, one for each request.
func groupOf(t testing.TB, s *Server, requests ...string) *group {
	g := &group{}
	for i, request := range requests {
		_, nc := net.Pipe()
		c := &conn{srv: s, nc: nc, rd: resp.NewReader(s.cfg.limits(true)), batch: &batch{w: &resp.Writer{}}}
		c.session, c.out = s.engine.NewSession(int64(i), engine.Peer{}, c), newOutput(nc, c)
		c.mem.Open(s.memory)
		t.Cleanup(c.out.close)
		for input := strings.NewReader(request + "\r\n"); input.Len() > 0; {
			if err := c.rd.Fill(input); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.parse(c.rd, c.session, nil); err != nil {
			t.Fatal(err)
		}
		g.add(c)
	}
	return g
}

// reached runs g and returns how many members it has reached.
func reached(e *engine.Engine, g *group, limit time.Duration) (n int) {
	e.Lock()
	defer e.Unlock()
	g.runLocked(e, limit)
	for n < len(g.members) && g.members[n].executed.unanswered {
		n++
	}
	return n
}

func TestGroupIsBounded(t *testing.T) {
	s := servePipes(t)
	ask(t, s.pipe(), fmt.Sprint("SETRANGE long ", enoughReplies/2, " x"))
	for _, c := range []struct {
		request string
		limit   time.Duration
		want    int
	}{{"GET short", time.Hour, 4}, {"GET short", 0, 1}, {"GET long", time.Hour, 2}} {
		g := groupOf(t, s.Server, slices.Repeat([]string{c.request}, 4)...)
		if got := reached(s.engine, g, c.limit); got != c.want {
			t.Errorf("%+v: %d members ran", c, got)
		}
	}
	for n, want := range map[int]bool{groupCommands/2 - 1: false, groupCommands / 2: true} {
		if g := groupOf(t, s.Server, slices.Repeat([]string{"GET a\r\nGET b"}, n)...); g.full() != want {
			t.Errorf("%d commands: full is %v", g.commands, !want)
		}
	}
}

// The log waits only for the rest of a pipeline that can run.
func TestPipelinesCorkTheLog(t *testing.T) {
	s := servePipes(t)
	long := strings.Repeat("INCR n\r\n", maxBatch) + "INCR n"
	for _, c := range []struct {
		name     string
		requests []string
		want     bool
	}{
		{"a pipeline with a further batch", []string{long}, true},
		{"a pipeline that has ended", []string{strings.Repeat("INCR n\r\n", 2*shortPipeline) + "GET n"}, false},
		{"a pipeline that is blocked", []string{"INCR n\r\nBLPOP list 0\r\n" + long}, false},
		{"another client's write", []string{long, "INCR n"}, false},
	} {
		if reached(s.engine, groupOf(t, s.Server, c.requests...), time.Hour); s.log.Corked.Load() != c.want {
			t.Errorf("after %s: corked is %v", c.name, !c.want)
		}
	}
}

// Each member checks the lease after the group has run, before its own reply.
func TestGroupMembersCheckTheLease(t *testing.T) {
	s := servePipes(t)
	g := groupOf(t, s.Server, "GET a", "GET b")
	reached(s.engine, g, time.Hour)
	if _, _, err := g.members[0].advance(0); err != nil {
		t.Errorf("with the lease: %v", err)
	}
	s.log.Lose()
	if _, _, err := g.members[1].advance(0); err != engine.ErrLost {
		t.Errorf("without it: %v", err)
	}
	if owed := s.engine.Commits.Owed(); owed != 0 {
		t.Errorf("%d batches are unanswered", owed)
	}
}

func (l *loop) limitGroups(limit time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.groupLimit = limit
}

// sendTogether has a new client send each request, so that one loop finds them all ready, in this order. It calls
// meanwhile before the loop sees them. It lifts the time limit of a group, which a single command can exceed with the
// race detector.
func sendTogether(t *testing.T, s *served, meanwhile func(), requests ...string) (clients []*commandtest.Talker) {
	l := s.loops[0]
	l.limitGroups(time.Hour)
	for len(clients) < len(requests) {
		if c := talk(t, s); s.conn(c).loop == l {
			clients = append(clients, c)
		}
	}
	// A loop sends released replies just before it polls, and stops there at an output that is locked.
	_, nc := net.Pipe()
	barrier := newOutput(nc, nil)
	barrier.mu.Lock()
	defer barrier.mu.Unlock()
	l.release(barrier)
	for listed := true; listed; runtime.Gosched() {
		l.sending.Lock()
		listed = len(l.sending.outputs) > 0
		l.sending.Unlock()
	}
	for i, c := range clients {
		c.Send(requests[i])
	}
	meanwhile()
	return clients
}

// eventuallyGrouped repeats a scenario until it reports the outcome of an undisturbed group. A loop is taken from its
// goroutine when the process loses its CPU for milliseconds.
func eventuallyGrouped(t *testing.T, scenario func() (got, want string)) {
	t.Helper()
	if single || runtime.GOOS != "linux" {
		return
	}
	var got, want string
	for range 50 {
		if got, want = scenario(); got == want {
			return
		}
	}
	t.Errorf("got %s, want %s", got, want)
}

// owedRow is a command that returns how many batches have run and are not answered, its own included.
func owedRow(name string, flags command.Flags) *command.Command {
	return &command.Command{Name: name, Group: "generic", Since: "1.0.0", Arity: 1, Flags: command.ReadOnly | flags,
		Handler: func(x *command.Ctx) { x.Out.SimpleString(fmt.Sprint(engine.Of(x).Commits.Owed())) }}
}

func TestReadyClientsShareTheLock(t *testing.T) {
	for _, c := range []struct{ name, requests, want string }{
		{"brief commands share it", "OWED,OWED,GET k,OWED", "+1+2$-1+4"},
		{"replies leave before a slow command runs", "OWED,OWED,SLOWOWED", "+1+2+1"},
		{"a slow command overtakes none", "INCR n,INCR n,DEL n", ":1:2:1"},
		{"a blocked member holds up none", "BZPOPMIN z 0,OWED,ZADD z 1 m", "*3+2:1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			eventuallyGrouped(t, func() (got, _ string) {
				s := serve(t, owedRow("owed", command.Fast), owedRow("slowowed", 0))
				for _, client := range sendTogether(t, s, func() {}, strings.Split(c.requests, ",")...) {
					got += client.Line()
				}
				return got, c.want
			})
		})
	}
}

// Members that a group does not reach in time take the lock themselves.
func TestLoopLimitsItsGroups(t *testing.T) {
	eventuallyGrouped(t, func() (got, want string) {
		s := serve(t, owedRow("owed", command.Fast))
		for _, client := range sendTogether(t, s, func() { s.loops[0].limitGroups(0) }, "OWED", "OWED") {
			got += client.Line()
		}
		return got, "+1+1"
	})
}

// A group that waits for the engine does not stall its loop, and is answered by the loop's next goroutine.
func TestGroupOutlastsItsDriver(t *testing.T) {
	eventuallyGrouped(t, func() (got, want string) {
		s := serve(t, owedRow("owed", command.Fast), &command.Command{
			Name: "tell", Group: "server", Since: "1.0.0", Arity: 1, Flags: command.Aside, Handler: func(x *command.Ctx) { x.Out.OK() },
		})
		s.engine.Publish()
		clients := sendTogether(t, s, s.engine.Lock, "OWED", "OWED", "TELL")
		func() {
			defer s.engine.Unlock()
			got = clients[2].Line()
		}()
		return got + clients[0].Line() + clients[1].Line(), "+OK+1+2"
	})
}

// BenchmarkLockedGET reports how long the engine is locked for a GET of one in two million keys, from clients without
// pipelines: when each takes the lock itself, and in groups.
func BenchmarkLockedGET(b *testing.B) {
	const keys = 2_000_000
	e := engine.New(engine.Config{Table: command.NewTable(command.Data(), engine.Rows())})
	settings := &Settings{Engine: &e.Limits}
	settings.Init()
	s := New(e, Config{Settings: settings})
	e.Ready()
	enginetest.Lead(e)
	e.Begin(time.Now()).Answered()
	for i, loader := 0, e.NewSession(1, engine.Peer{}, nil); i < keys; {
		args := []string{"MSET"}
		for end := i + 1000; i < end; i++ {
			args = append(args, fmt.Sprintf("key:%08d", i), strings.Repeat("v", 64))
		}
		enginetest.Run(b, e, loader, args...)
	}
	for _, size := range []int{1, 4, 16, groupCommands} {
		b.Run(fmt.Sprint("clients=", size), func(b *testing.B) {
			g := groupOf(b, s, slices.Repeat([]string{"GET key:00000000"}, groupCommands)...)
			var locked time.Duration
			for b.Loop() {
				for _, c := range g.members {
					c.args[1] = fmt.Appendf(c.args[1][:0], "key:%08d", rand.N(keys))
					c.w.B, c.marks = c.w.B[:0], c.marks[:0]
				}
				began := time.Now()
				for members := range slices.Chunk(g.members, size) {
					reached(e, &group{members: members, commands: size}, time.Hour)
				}
				locked += time.Since(began)
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(locked)/float64(b.N*groupCommands), "locked-ns/GET")
		})
	}
}

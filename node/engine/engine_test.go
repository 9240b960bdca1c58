package engine_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
)

// primary is an engine that leads, its log, and a client that is no connection.
func primary() (*engine.Engine, *enginetest.Log, *engine.Session) {
	e := engine.New(engine.Config{})
	return e, enginetest.Lead(e), client(e)
}

func client(e *engine.Engine) *engine.Session { return e.NewSession(1, engine.Peer{}, nil) }

// do is the reply to a request, flat.
func do(t *testing.T, s *engine.Session, request string) string {
	t.Helper()
	b, err := s.Do(t.Context(), strings.Fields(request)...)
	if err != nil {
		t.Fatalf("%s: %v", request, err)
	}
	return strings.TrimSpace(strings.ReplaceAll(string(b), "\r\n", " "))
}

// expect compares replies: request, reply, request, reply ...
func expect(t *testing.T, s *engine.Session, steps ...string) {
	t.Helper()
	for i := 0; i < len(steps); i += 2 {
		if got := do(t, s, steps[i]); got != steps[i+1] {
			t.Errorf("%s: %q, want %q", steps[i], got, steps[i+1])
		}
	}
}

// A client that is no connection runs commands. What would wait for a key answers at once.
func TestClientWithoutConnection(t *testing.T) {
	_, log, c := primary()
	expect(t, c, "SET k v", "+OK", "GET k", "$1 v", "SELECT 3", "+OK", "EXISTS k", ":0", "BLPOP l 0", "*-1",
		"MONITOR", "-ERR MONITOR isn't allowed for DENY BLOCKING client", "SELECT 0", "+OK", "GET k", "$1 v")
	if got := log.Units(0); len(got) != 1 || got[0] != "SET k v" {
		t.Errorf("the log has %q", got)
	}
}

// A transaction is one unit of the log, and EXEC fails when a watched key has changed.
func TestTransactions(t *testing.T) {
	e, log, c := primary()
	expect(t, c, "MULTI", "+OK", "SET a 1", "+QUEUED", "INCR a", "+QUEUED", "EXEC", "*2 +OK :2")
	if got := log.Units(0); len(got) != 1 || got[0] != "SET a 1; SET a 2" && got[0] != "SET a 1; INCR a" && got[0] != "SET a 1; INCRBY a 1" {
		t.Errorf("the log has %q", got)
	}
	expect(t, c, "WATCH a", "+OK")
	expect(t, client(e), "SET a x", "+OK")
	expect(t, c, "MULTI", "+OK", "SET b 1", "+QUEUED", "EXEC", "*-1", "EXISTS b", ":0")
}

// A replica applies whole entries, answers reads of clients that accept them, and no writes.
func TestReplica(t *testing.T) {
	_, log, c := primary()
	expect(t, c, "MULTI", "+OK", "SET a 1", "+QUEUED", "LPUSH l x", "+QUEUED", "EXEC", "*2 +OK :1")
	replica := engine.New(engine.Config{})
	r := client(replica)
	expect(t, r, "GET a", "-LOADING Redis is loading the dataset in memory")
	replica.Ready()
	if err := log.Follow(replica); err != nil {
		t.Fatal(err)
	}
	if got := do(t, r, "GET a"); !strings.HasPrefix(got, "-READONLY You can't read") {
		t.Errorf("a read without READONLY: %q", got)
	}
	expect(t, r, "READONLY", "+OK", "GET a", "$1 1", "LLEN l", ":1", "SET a 2", "-READONLY You can't write against a read only replica.")
}

// PING is answered once there has been a primary, and from then on.
func TestPingOfANewNode(t *testing.T) {
	const loading = "-LOADING Redis is loading the dataset in memory"
	e := engine.New(engine.Config{})
	c := client(e)
	expect(t, c, "PING", loading)
	e.Ready()
	expect(t, c, "PING", loading, "MULTI", "+OK", "PING", loading, "EXEC", "-EXECABORT Transaction discarded because of previous errors.")
	e.MetPrimary()
	expect(t, c, "PING", "+PONG")

	again := engine.New(engine.Config{})
	again.MetPrimary() // and it loads
	expect(t, client(again), "PING", "+PONG", "GET k", loading, "MULTI", "+OK", "PING", "+QUEUED", "GET k", loading)
}

// Replies that depend on a write leave when it is committed, and never if the term ends first:
// then the data is dropped.
func TestRepliesOfUncommittedWrites(t *testing.T) {
	e, log, writer := primary()
	expect(t, writer, "SET k old", "+OK", "SET other v", "+OK")
	reader := client(e)
	expect(t, reader, "READONLY", "+OK", "MULTI", "+OK", "GET other", "+QUEUED")
	log.Hold()
	asked := map[string]chan error{}
	for _, request := range []string{"SET k new", "GET k", "DBSIZE"} {
		// Each has run before the next is asked.
		before := e.Commits.Waiting()
		asked[request] = make(chan error, 1)
		go func() {
			_, err := client(e).Do(t.Context(), strings.Fields(request)...)
			asked[request] <- err
		}()
		for e.Commits.Waiting() == before {
			time.Sleep(time.Millisecond)
		}
	}
	expect(t, client(e), "GET other", "$1 v")
	if log.StepDown() {
		t.Error("data that was not committed is kept")
	}
	for request, answer := range asked {
		if err := <-answer; !errors.Is(err, engine.ErrLost) {
			t.Errorf("%s: %v", request, err)
		}
	}
	expect(t, client(e), "GET k", "-LOADING Redis is loading the dataset in memory")
	expect(t, reader, "EXEC", "-EXECABORT Transaction discarded because of: LOADING Redis is loading the dataset in memory")
}

// A primary whose lease has ended answers nothing, not even what it had read before it knew.
func TestNobodyIsAnsweredWithoutALease(t *testing.T) {
	_, log, c := primary()
	expect(t, c, "SET k v", "+OK")
	log.Lose()
	if b, err := c.Do(t.Context(), "GET", "k"); !errors.Is(err, engine.ErrLost) {
		t.Errorf("GET answers %q, %v", b, err)
	}
}

// callRow is a command that runs others inside of its unit, and then goes on with what it had.
func callRow(inside ...string) *command.Command {
	return &command.Command{Name: "around", Group: "test", Since: "1.0.0", Arity: -2, Flags: command.Write, Reply: command.ReplyShort, Handler: func(x *command.Ctx) {
		e, s := engine.Of(x), engine.SessionOf(x)
		x.Out.Array(1 + len(inside))
		for _, request := range inside {
			words := strings.Fields(request)
			args := make([][]byte, len(words))
			for i, w := range words {
				args[i] = []byte(w)
			}
			cmd, err := e.Table().Lookup(args)
			if err != nil {
				x.Error(command.Error(err.Error()))
				return
			}
			e.Call(s, x.Out, cmd, args)
		}
		x.Out.Bulk(x.Args[1])
		x.KS.DB(x.DB).SetString([]byte("where"), []byte("here"))
	}}
}

// A command that runs others keeps its reply, arguments and database, and all of them are one
// unit.
func TestCommandInsideOfAnother(t *testing.T) {
	table := command.NewTable(command.Data(), engine.Rows(), []*command.Command{callRow("SET a 1", "SELECT 5", "SET b 2", "MULTI", "SET c 3", "EXEC")})
	e := engine.New(engine.Config{Table: table})
	log, c := enginetest.Lead(e), client(e)
	expect(t, c, "AROUND own", "*7 +OK +OK +OK +OK +OK *0 $3 own", "EXISTS b where", ":1", "SELECT 0", "+OK", "EXISTS a where", ":2")
	if got := log.Units(0); len(got) != 1 || got[0] != "SET a 1; SET b 2; SET c 3" {
		t.Errorf("the log has %q", got)
	}
}

// Who will not wait is told that the engine is busy, and takes it as soon as it is free.
func TestBusy(t *testing.T) {
	e, _, _ := primary()
	e.Lock()
	for range 3 {
		if e.LockWithin(time.Millisecond) {
			t.Fatal("two have the engine")
		}
	}
	taken := make(chan bool)
	go func() { taken <- e.LockWithin(time.Minute) }()
	e.Unlock()
	if !<-taken {
		t.Fatal("the engine was free and not taken")
	}
	e.Unlock()
	for range 100 { // places that were left are given back
		if !e.LockWithin(time.Minute) {
			t.Fatal("nobody gives the engine back")
		}
		e.Unlock()
	}
}

// A command under way that can stop does so when somebody must have the engine; one that begins
// meanwhile, too.
func TestInterrupt(t *testing.T) {
	started := make(chan struct{}, 2)
	slow := &command.Command{Name: "slow", Group: "test", Since: "1.0.0", Arity: 1, Handler: func(x *command.Ctx) {
		ctx, done := engine.Of(x).Interruptible()
		defer done()
		started <- struct{}{}
		<-ctx.Done()
		x.Error("ERR interrupted")
	}}
	e := engine.New(engine.Config{Table: command.NewTable(command.Data(), engine.Rows(), []*command.Command{slow})})
	enginetest.Lead(e)
	answers := make(chan string, 2)
	for range 2 {
		go func() {
			b, _ := client(e).Do(t.Context(), "SLOW")
			answers <- string(b)
		}()
	}
	<-started
	e.Interrupt()
	e.Unlock()
	e.Interrupt() // the second may have begun since
	e.Unlock()
	for range 2 {
		select {
		case got := <-answers:
			if !strings.Contains(got, "interrupted") {
				t.Errorf("got %q", got)
			}
		case <-started:
			e.Interrupt()
			e.Unlock()
		}
	}
}

// Writes that are admitted are logged, though the log had no room when their batch began.
func TestRoomDuringBatch(t *testing.T) {
	e, log, c := primary()
	log.Refuse(errors.New("ERR full"))
	e.Lock()
	b := e.Begin(time.Now())
	log.Refuse(nil)
	out := enginetest.Run(t, e, c, "SET", "k", "v")
	b.End(c)
	e.Unlock()
	b.Answered()
	if out != "+OK\r\n" || len(log.Units(0)) != 1 {
		t.Errorf("%q, and the log has %q", out, log.Units(0))
	}
}

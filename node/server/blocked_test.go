package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/node/engine/enginetest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Invariant 1: what a blocked client is served leaves only once the pop is committed,
// and so does what it is told when its time has passed, if that depends on a write.
func TestServedRepliesWaitForTheirCommit(t *testing.T) {
	n := serve(t)
	log := n.log
	writer, waiter, late := talk(t, n), talk(t, n), talk(t, n)
	writer.Ask("RPUSH last x")
	waiter.Block("BLPOP k 0")
	log.Hold()
	writer.Send("RPUSH k a")
	writer.Waits(1)
	waiter.Waits(1)
	writer.Send("LPOP last")
	writer.Waits(2)
	late.Send("BLPOP last 0.01")
	late.Waits(1)
	log.Release()
	if got := waiter.Reply(); got != "[k a]" {
		t.Errorf("served: %q", got)
	}
	if got := late.Reply(); got != "*-1" {
		t.Errorf("after its time: %q", got)
	}
	if got := writer.Reply() + writer.Reply(); got != ":1x" {
		t.Errorf("writer: %q", got)
	}
}

// Invariant 10: a served pop that was not committed is not served, and the element is
// there for the next primary to serve.
func TestServedPopsAreDroppedWithTheTerm(t *testing.T) {
	n := serve(t)
	log := n.log
	writer, waiter, other := talk(t, n), talk(t, n), talk(t, n)
	waiter.Block("BLPOP k 0")
	other.Block("BLPOP elsewhere 0")
	log.Hold()
	writer.Send("RPUSH k a")
	waiter.Waits(1)
	if log.StepDown() {
		t.Error("the data is kept")
	}
	if got, err := waiter.R.ReadString('\n'); !errors.Is(err, io.EOF) {
		t.Errorf("the served client got %q, %v", got, err)
	}
	if got := other.Line(); got != unblocked {
		t.Errorf("the waiting client got %q", got)
	}
	if got, err := other.R.ReadString('\n'); !errors.Is(err, io.EOF) {
		t.Errorf("and then %q, %v", got, err)
	}
	log.Release()
}

// CLIENT LIST looks at clients while they find out that they were served; for the race detector.
func TestLookAtServedClients(t *testing.T) {
	n := serve(t)
	writer, waiter, looker := talk(t, n), talk(t, n), talk(t, n)
	for range 100 {
		waiter.Block("BLPOP k 0")
		looker.Send(strings.Repeat("CLIENT LIST\r\n", 20) + "PING")
		writer.Ask("RPUSH k a")
		if got := waiter.Reply(); got != "[k a]" {
			t.Fatalf("served %q", got)
		}
		for range 21 {
			looker.Reply()
		}
	}
}

// A pop that was served is a unit of its own, right behind the write that woke it.
func TestServedPopsInTheLog(t *testing.T) {
	n := serve(t)
	w, a, b := talk(t, n), talk(t, n), talk(t, n)
	w.Ask("RPUSH seed x") // so that there is a committed seq to count from
	a.Block("BLMOVE k l LEFT RIGHT 0")
	b.Block("BLMPOP 0 2 other l LEFT COUNT 5")
	from := n.log.Committed() + 1
	w.Send("MULTI\r\nRPUSH k 1 2\r\nSET s v\r\nEXEC\r\nSET after v")
	if got := a.Reply() + b.Reply(); got != "1[l [1]]" {
		t.Errorf("served %q", got)
	}
	for range 5 {
		w.Reply()
	}
	want := []string{"RPUSH k 1 2; SET s v", "LMOVE k l LEFT RIGHT", "LPOP l", "SET after v"}
	if got := n.log.Units(from); !slices.Equal(got, want) {
		t.Errorf("the log has %q, want %q", got, want)
	}
}

// Whoever leaves is not served, whether it closes its connection or is killed, also
// with commands or bytes that are none behind the one that blocks.
func TestBlockedClientsThatLeave(t *testing.T) {
	n := serve(t)
	w := talk(t, n)
	for i, more := range []string{"", "\r\nPING", "\r\nPING\r\nPIN", "\r\n*x\r\nrest"} {
		c := talk(t, n)
		c.Block("BLPOP k 0" + more)
		c.Send("more") // what comes while it waits is read, and waits
		if i == 0 {
			if got := w.Ask("CLIENT KILL ID " + c.ID); got != ":1" {
				t.Fatal(got)
			}
		} else {
			c.Conn.Close()
		}
		n.blocked(0)
	}
	w.Ask("RPUSH k a")
	if got := w.Get("LRANGE k 0 -1"); got != "[a]" {
		t.Errorf("k is %s", got)
	}
	if got := n.engine.Commits.Owed(); got != 0 {
		t.Errorf("%d answers are still owed", got)
	}
}

// Commands behind one that blocks run once it is served, those that were read with it
// and those that came later.
func TestPipelineBehindABlockedCommand(t *testing.T) {
	n := serve(t)
	w, c := talk(t, n), talk(t, n)
	c.Block("PING\r\nBLPOP k 0\r\nSET x 1\r\nRPUSH m \"a b\"\r\nBLPOP nokey m 0")
	c.Send("GET x\r\n*x")
	if got := c.Reply(); got != "+PONG" {
		t.Fatal(got)
	}
	if got := w.Get("EXISTS x m"); got != ":0" {
		t.Fatalf("what is behind a blocked command ran: %s", got)
	}
	w.Ask("RPUSH k a")
	var got []string
	for range 6 {
		got = append(got, c.Reply())
	}
	want := []string{"[k a]", "+OK", ":1", "[m a b]", "1", "-ERR Protocol error: invalid multibulk length"}
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	if b, err := io.ReadAll(c.R); len(b) > 0 || err != nil {
		t.Errorf("then %q, %v", b, err)
	}
}

// CLIENT REPLY holds for what is served, too.
func TestBlockedAndSilent(t *testing.T) {
	n := serve(t)
	w, c := talk(t, n), talk(t, n)
	c.Block("CLIENT REPLY SKIP\r\nBLPOP k 0\r\nPING")
	w.Ask("RPUSH k a")
	if got := c.Reply(); got != "+PONG" {
		t.Errorf("%q", got)
	}
	if got := w.Get("LLEN k"); got != ":0" {
		t.Errorf("k has %s elements", got)
	}
}

func TestBlockedClientsAreShown(t *testing.T) {
	// A client counts the batch that it had last, however large other tests have left it. Two collections empty the pool.
	runtime.GC()
	runtime.GC()
	n := serve(t)
	w, c := talk(t, n), talk(t, n)
	if got := n.view().Blocked; got != 0 {
		t.Errorf("%d blocked", got)
	}
	before := n.conn(c).mem.Size()
	c.Block("BLPOP " + strings.Repeat("k", 3000) + " 0")
	if got := n.view().Blocked; got != 1 {
		t.Errorf("%d blocked", got)
	}
	testenv.Eventually(t, testenv.Patience, "its memory to be counted", func(context.Context) error {
		if now := n.conn(c).mem.Size(); now < before+6000 {
			return fmt.Errorf("%d bytes, %d before", now, before)
		}
		return nil
	})
	w.Send("CLIENT LIST ID " + c.ID)
	w.Line()
	if got := w.Line(); !strings.Contains(got, " flags=b ") || !strings.Contains(got, " cmd=blpop ") {
		t.Errorf("%q", got)
	}
	w.Line()
	if got := w.Ask("CLIENT UNBLOCK " + c.ID); got != ":1" {
		t.Errorf("unblock: %s", got)
	}
	if got := c.Reply(); got != "*-1" {
		t.Errorf("unblocked: %s", got)
	}
}

// Many clients wait, time out, leave and are served at once; each element goes to
// exactly one of them.
func TestManyBlockedClients(t *testing.T) {
	n := serve(t)
	const clients, each = 12, 30
	got := make(chan string, clients*each*2)
	ended := make(chan struct{}, clients)
	for i := range clients {
		c := talk(t, n)
		go func() {
			defer func() { ended <- struct{}{} }()
			for range each {
				timeout := []string{"0", "0.001", "0.005"}[i%3]
				fmt.Fprintf(c.Conn, "BLPOP a b %s\r\n", timeout)
				for {
					l, err := c.R.ReadString('\n')
					if err != nil {
						return
					}
					if l = strings.TrimSpace(l); l == "*-1" {
						fmt.Fprintf(c.Conn, "BLPOP b a %s\r\n", timeout)
						continue
					}
					for range 4 {
						l, _ = c.R.ReadString('\n')
					}
					got <- strings.TrimSpace(l)
					break
				}
			}
		}()
	}
	w := talk(t, n)
	for i := range clients * each {
		w.Ask(fmt.Sprintf("RPUSH %s %d", []string{"a", "b"}[i%2], i))
	}
	for range clients {
		<-ended
	}
	close(got)
	seen := map[string]bool{}
	for e := range got {
		if seen[e] {
			t.Errorf("%s was served twice", e)
		}
		seen[e] = true
	}
	if len(seen) != clients*each {
		t.Errorf("%d elements were served, want %d", len(seen), clients*each)
	}
}

// unblocked is what those are told who wait on a node that becomes another.
const unblocked = "-UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)"

// waitListRow is the row of waitList.
func waitListRow() *command.Command {
	return &command.Command{Name: "waitlist", Group: "list", Since: "1.0.0", Arity: -3, Flags: command.ReadOnly | command.Blocking,
		KeySpecs: []command.KeySpec{command.Key(1, command.KeyRO)}, Handler: waitList}
}

// waitList is a blocking command that only reads, as XREAD is: it answers the length of
// a list as soon as there is one, or with ANY tells also that the key became another.
func waitList(x *command.Ctx) {
	until, ok := x.TimeoutMillis(2)
	if !ok {
		return
	}
	ref, found := x.LookupRead(x.Args[1])
	anyChange := len(x.Args) > 3
	switch {
	case found && ref.List() != nil:
		x.Out.Int(int64(ref.List().Len()))
	case found && anyChange:
		x.WrongType()
	case !x.Block(command.Wait{Keys: x.Args[1:2], Type: keyspace.TypeList, Until: until, AnyChange: anyChange,
		Args: append(x.Args[:3:3], []byte("AGAIN"))}):
		x.Out.NullArray()
	}
}

// A command may ask to hear of any change of its keys, and to be run again with other
// arguments.
func TestAnyChangeWakes(t *testing.T) {
	var again string // the last argument with which it was run
	row := waitListRow()
	row.Handler = func(x *command.Ctx) { again = string(x.Args[len(x.Args)-1]); waitList(x) }
	n := serve(t, row)
	w, c, d := talk(t, n), talk(t, n), talk(t, n)
	d.Block("WAITLIST k 0")
	c.Block("WAITLIST k 0 ANY")
	w.Ask("SET other v")
	w.Ask("MULTI")
	w.Ask("SET k v")
	w.Ask("DEL k")
	w.Send("EXEC") // at its end k is as it was, and c waits on
	w.Reply()
	w.Ask("SET k v")
	if got := c.Reply(); !strings.HasPrefix(got, "-WRONGTYPE") {
		t.Errorf("told %s", got)
	}
	w.Ask("DEL k")
	w.Ask("RPUSH k x")
	if got := d.Reply(); got != ":1" || again != "AGAIN" {
		t.Errorf("served %s, run again with %s", got, again)
	}
}

// A wait is one call, counted when it ends, however it does.
func TestWaitsAreCountedWhenTheyEnd(t *testing.T) {
	n := serve(t)
	w, c := talk(t, n), talk(t, n)
	numbers := func() (calls, failed, told uint64) {
		c := n.calls("blpop")
		return c.Calls, c.Failed, n.view().Errors["UNBLOCKED"]
	}
	check := func(what string, wantCalls, wantFailed, wantTold uint64) {
		t.Helper()
		if calls, failed, told := numbers(); calls != wantCalls || failed != wantFailed || told != wantTold {
			t.Errorf("%s: %d calls, %d failed, %d told UNBLOCKED; want %d, %d, %d", what, calls, failed, told, wantCalls, wantFailed, wantTold)
		}
	}
	c.Block("BLPOP k 0")
	check("waiting", 0, 0, 0)
	w.Ask("CLIENT UNBLOCK " + c.ID + " ERROR")
	c.Reply()
	check("unblocked with an error", 1, 1, 1)
	c.Block("BLPOP k 0")
	w.Ask("CLIENT UNBLOCK " + c.ID)
	c.Reply()
	check("unblocked", 2, 1, 1)
	c.Get("BLPOP k 0.01")
	check("timed out", 3, 1, 1)
	c.Block("BLPOP k 0")
	w.Ask("RPUSH k a")
	c.Reply()
	check("served", 4, 1, 1)
}

// Readers wait on replicas, too, are served from what is committed, and wait on when
// the replica becomes the primary. A primary that becomes a replica unblocks them.
func TestReadersWaitOnReplicas(t *testing.T) {
	first, second := serve(t, waitListRow()), serveReplica(t, waitListRow())
	follow := func() {
		t.Helper()
		if err := first.log.Follow(second.engine); err != nil {
			t.Fatal(err)
		}
	}
	w, onPrimary, a, b := talk(t, first), talk(t, first), talk(t, second), talk(t, second)
	for _, c := range []*commandtest.Talker{a, b} {
		if got := c.Ask("WAITLIST k 0"); !strings.HasPrefix(got, "-READONLY You can't read") {
			t.Errorf("without READONLY: %s", got)
		}
		c.Ask("READONLY")
	}
	a.Block("WAITLIST k 0")
	b.Block("WAITLIST l 0")
	onPrimary.Block("WAITLIST l 0")
	w.Ask("RPUSH k x y")
	follow()
	if got := a.Reply(); got != ":2" {
		t.Errorf("served on the replica: %s", got)
	}
	if got := a.Get("WAITLIST nokey 10"); got != "*-1" {
		t.Errorf("timed out on the replica: %s", got)
	}
	if !first.log.StepDown() {
		t.Error("the data is dropped")
	}
	if got := onPrimary.Line(); got != unblocked {
		t.Errorf("on the primary that was: %s", got)
	}
	enginetest.Lead(second.engine)
	a.Ask("RPUSH l x")
	if got := b.Reply(); got != ":1" {
		t.Errorf("on the primary that is: %s", got)
	}
}

package server

import (
	"bufio"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/poller"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/flow"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// pair is a TCP connection's two ends on 127.0.0.1.
func pair(t *testing.T) (server, client net.Conn) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	accepted := make(chan net.Conn, 1)
	go func() {
		c, err := ln.Accept()
		if err == nil {
			accepted <- c
		}
		close(accepted)
	}()
	client, err = net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	server = <-accepted
	t.Cleanup(func() { server.Close(); client.Close() })
	client.SetDeadline(time.Now().Add(testenv.Patience))
	return server, client
}

// tally is an outputOwner that counts what it is told.
type tally struct {
	limit OutputLimit
	held  *flow.Account // may be nil
	left  atomic.Int64
}

func (c *tally) outputLimit() OutputLimit { return c.limit }
func (c *tally) account() *flow.Account   { return c.held }
func (c *tally) sent(bytes int)           { c.left.Add(int64(bytes)) }
func (c *tally) alone()                   {}

// replies sends lines through o, each waiting for its seq.
func replies(t *testing.T, o *output, g *engine.Commits, gen uint64, lines string, seqs ...uint64) {
	t.Helper()
	var b []byte
	var marks []mark
	for i, l := range strings.Fields(lines) {
		b = append(b, l+"\n"...)
		marks = append(marks, mark{end: len(b), seq: seqs[i]})
	}
	if err := o.send(b, marks, g, gen); err != nil {
		t.Fatal(err)
	}
}

func expect(t *testing.T, r *bufio.Reader, lines ...string) {
	t.Helper()
	for _, want := range lines {
		got, err := r.ReadString('\n')
		if err != nil || strings.TrimSpace(got) != want {
			t.Fatalf("got %q (%v), want %q", got, err, want)
		}
	}
}

// Invariant 1: a reply leaves only after the write it depends on is committed,
// replies keep their order, and what does not wait is not delayed.
func TestRepliesWaitForTheirCommit(t *testing.T) {
	server, client := pair(t)
	g := &engine.Commits{}
	gen := g.Begin(10)
	var told tally
	o := newOutput(server, &told)
	defer o.close()
	r := bufio.NewReader(client)

	replies(t, o, g, gen, "free1 wait12 behind12 wait13", 0, 12, 0, 13)
	expect(t, r, "free1")
	if got := told.left.Load(); got != int64(len("free1\n")) {
		t.Fatalf("%d bytes left before the commit", got)
	}
	g.Commit(11)
	if _, n := o.size(); n != 3 {
		t.Fatalf("%d replies held after an earlier commit, want 3", n)
	}
	g.Commit(12)
	expect(t, r, "wait12", "behind12")
	g.Commit(13)
	expect(t, r, "wait13")

	// Committed before it is registered: not held for ever.
	replies(t, o, g, gen, "late13 free2", 13, 0)
	expect(t, r, "late13", "free2")
	if n := g.Waiting(); n != 0 {
		t.Fatalf("%d registrations left", n)
	}
}

func TestCommitReleasesInAnyOrderOfRegistration(t *testing.T) {
	g := &engine.Commits{}
	gen := g.Begin(0)
	var readers []*bufio.Reader
	seqs := []uint64{5, 3, 9, 3, 4}
	for _, seq := range seqs {
		server, client := pair(t)
		o := newOutput(server, &tally{})
		defer o.close()
		replies(t, o, g, gen, "x", seq)
		readers = append(readers, bufio.NewReader(client))
	}
	g.Commit(4)
	for i, seq := range seqs {
		if seq <= 4 {
			expect(t, readers[i], "x")
		}
	}
	if n := g.Waiting(); n != 2 {
		t.Fatalf("%d wait after commit 4, want those for 5 and 9", n)
	}
	g.Commit(9)
	expect(t, readers[0], "x")
	expect(t, readers[2], "x")
}

// Invariant 10: whoever waits for a write that was not committed is cut when
// the term ends, and nobody of an older term is let through by a later one
// that reaches the same seq.
func TestEndOfTermCutsWhoWaits(t *testing.T) {
	g := &engine.Commits{}
	old := g.Begin(10)
	server, client := pair(t)
	waiting := newOutput(server, &tally{})
	defer waiting.close()
	replies(t, waiting, g, old, "lost", 12)

	server2, client2 := pair(t)
	late := newOutput(server2, &tally{})
	defer late.close()

	g.Commit(11)
	gen := g.Begin(11)
	if _, err := bufio.NewReader(client).ReadString('\n'); !errors.Is(err, io.EOF) {
		t.Fatalf("the client of the ended term got %v, want EOF", err)
	}
	g.Commit(12) // another primary's entry 12, or this node's in a later term
	replies(t, late, g, old, "lost", 12)
	if got, err := bufio.NewReader(client2).ReadString('\n'); !errors.Is(err, io.EOF) {
		t.Fatalf("a reply of the ended term left: %q %v", got, err)
	}
	server3, client3 := pair(t)
	o := newOutput(server3, &tally{})
	defer o.close()
	replies(t, o, g, gen, "fine", 12)
	expect(t, bufio.NewReader(client3), "fine")
}

func TestHeldRepliesAreBounded(t *testing.T) {
	server, client := pair(t)
	g := &engine.Commits{}
	gen := g.Begin(0)
	o := newOutput(server, &tally{})
	defer o.close()
	replies(t, o, g, gen, "0123456789", 1)
	done := make(chan error)
	go func() { done <- o.waitCommits(5) }()
	g.Commit(1)
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	expect(t, bufio.NewReader(client), "0123456789")
}

func TestOutputLimits(t *testing.T) {
	for _, c := range []struct {
		name  string
		limit OutputLimit
		sizes []int
		cut   bool
	}{
		{"none", OutputLimit{}, []int{100, 100}, false},
		{"below hard", OutputLimit{Hard: 300}, []int{100, 100}, false},
		{"above hard", OutputLimit{Hard: 150}, []int{100, 100}, true},
		{"above soft, not for long", OutputLimit{Soft: 50, SoftFor: time.Hour}, []int{100, 100}, false},
		{"above soft for too long", OutputLimit{Soft: 50, SoftFor: -1}, []int{100, 100}, true},
	} {
		server, _ := pair(t)
		g := &engine.Commits{}
		gen := g.Begin(0)
		o := newOutput(server, &tally{limit: c.limit})
		var err error
		for i, n := range c.sizes {
			if e := o.send(make([]byte, n), []mark{{end: n, seq: uint64(i + 1)}}, g, gen); e != nil {
				err = e
			}
		}
		if errors.Is(err, errOutputLimit) != c.cut {
			t.Errorf("%s: %v", c.name, err)
		}
		o.close()
	}
}

// The time that a large reply may take under a soft limit is not a deadline for
// what is sent after it.
func TestSoftLimitForgetsWhatWasSent(t *testing.T) {
	const softFor = recheckEvery / 10 // no periodic check comes in between
	limit := OutputLimit{Soft: 10, SoftFor: softFor}
	bubble.Test(t, func(t *testing.T) {
		server, client := net.Pipe()
		g := &engine.Commits{}
		gen := g.Begin(0)
		held, direct := newOutput(server, &tally{limit: limit}), newOutput(takesAll{}, &tally{limit: limit})
		defer held.close()
		defer direct.close()
		r := bufio.NewReader(client)
		for _, reply := range []string{"longer_than_ten_bytes", "longer_than_ten_again", "short"} {
			replies(t, direct, g, gen, reply, 0)
			replies(t, held, g, gen, reply, 0)
			expect(t, r, reply)
			time.Sleep(2 * softFor)
		}
	})
}

// A large reply that waits is not copied, and what is held counts until it has
// left.
func TestHeldRepliesCount(t *testing.T) {
	server, client := pair(t)
	g := &engine.Commits{}
	gen := g.Begin(0)
	told := tally{held: new(flow.Account)}
	told.held.Open(flow.NewBudget(func() int64 { return 0 }, func() {}))
	o := newOutput(server, &told)
	defer o.close()
	large := make([]byte, maxBatchReply+1)
	if err := o.send(large, []mark{{end: len(large), seq: 1}}, g, gen); err != nil {
		t.Fatal(err)
	}
	if &o.held[0].b[0] != &large[0] {
		t.Error("a large reply was copied")
	}
	replies(t, o, g, gen, "small", 2)
	if got, want := told.held.Size(), int64(len(large)+len("small\n")+2*heldMemory); got != want {
		t.Errorf("%d bytes are held, want %d", got, want)
	}
	g.Commit(2)
	if _, err := io.CopyN(io.Discard, client, int64(len(large)+len("small\n"))); err != nil {
		t.Fatal(err)
	}
	if err := o.wait(); err != nil {
		t.Fatal(err)
	}
	if got := told.held.Size(); got != 0 {
		t.Errorf("%d bytes are held after all was sent", got)
	}
}

// A listener that is sent a message of each of many clients in one turn of its loop keeps the room for them.
func TestMessagesOfOneTurnAllocateNothing(t *testing.T) {
	p, err := poller.New()
	if errors.Is(err, errors.ErrUnsupported) {
		return // no loops here
	}
	if err != nil {
		t.Fatal(err)
	}
	defer p.Release()
	l, g, message := &loop{poller: p}, &engine.Commits{}, []byte("message\n")
	o := newOutput(takesAll{}, &tally{})
	o.loop = l
	turn := func() {
		for range 64 {
			o.push(message, 0, g, 0)
		}
		l.send()
	}
	turn()
	if n := testing.AllocsPerRun(100, turn); n > 0 {
		t.Errorf("%v allocations a turn", n)
	}
	if got, want := o.owner.(*tally).left.Load(), int64(102*64*len(message)); got != want {
		t.Errorf("%d bytes were sent, want %d", got, want)
	}
}

// takesAll is a client that never has to be waited for.
type takesAll struct{ nobody }

func (takesAll) WriteNow(b []byte) (int, error) { return len(b), nil }

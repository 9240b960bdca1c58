package server

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// Invariant 1, on the whole node: a write's reply waits for its commit, and so
// does a read that saw it; a read that did not see it answers at once.
func TestReadsOfUncommittedKeysWait(t *testing.T) {
	n := serve(t)
	log := n.log
	writer, reader, other := talk(t, n), talk(t, n), talk(t, n)
	writer.Ask("SET k old")
	writer.Ask("SET unrelated 1")

	log.Hold()
	writer.Send("SET k new")
	writer.Waits(1)
	reader.Send("GET k")
	reader.Waits(1)
	reader.Send("PING") // replies of one connection keep their order
	reader.Waits(2)
	if got := other.Ask("GET unrelated"); got != "$1" {
		t.Fatalf("read of a committed key: %q", got)
	}
	other.Line()
	for _, whole := range []string{"DBSIZE", "SCAN 0", "KEYS *", "RANDOMKEY"} {
		c := talk(t, n)
		c.Send(whole)
		c.Waits(1)
	}
	for _, noChange := range []string{"SETNX k other", "HGET k f", "STRLEN k", "EXISTS unrelated k"} {
		c := talk(t, n)
		c.Send(noChange)
		c.Waits(1)
	}
	log.Release()
	if got := writer.Line(); got != "+OK" {
		t.Fatalf("write: %q", got)
	}
	if got := reader.Line() + reader.Line() + reader.Line(); got != "$3new+PONG" {
		t.Fatalf("read after the commit: %q", got)
	}
}

// Invariant 6: a transaction is one unit of one entry.
func TestTransactionIsOneUnit(t *testing.T) {
	n := serve(t)
	c := talk(t, n)
	for _, l := range []string{"MULTI", "SET a 1", "HSET h f 1", "INCR a"} {
		c.Ask(l)
	}
	if got := c.Get("EXEC"); got != "[+OK :1 :2]" {
		t.Fatalf("EXEC: %s", got)
	}
	if units := n.log.Units(0); len(units) != 1 || strings.Count(units[0], ";") != 2 {
		t.Fatalf("the transaction is in the log as %q", units)
	}
}

func TestClientReply(t *testing.T) {
	n := serve(t)
	c := talk(t, n)
	c.Send("CLIENT REPLY SKIP\r\nSET a 1\r\nGET a")
	if got := c.Line() + c.Line(); got != "$11" {
		t.Fatalf("after SKIP: %q", got)
	}
	c.Send("CLIENT REPLY OFF\r\nSET a 2\r\nGET a\r\nCLIENT REPLY ON\r\nGET a")
	if got := c.Line() + c.Line() + c.Line(); got != "+OK$12" {
		t.Fatalf("after OFF and ON: %q", got)
	}
}

func TestClientKill(t *testing.T) {
	n := serve(t)
	a, b := talk(t, n), talk(t, n)
	if got := a.Ask("CLIENT KILL ID " + b.ID); got != ":1" {
		t.Fatalf("kill: %q", got)
	}
	if got := a.Ask("CLIENT KILL ID " + b.ID); got != ":0" {
		t.Fatalf("kill again: %q", got)
	}
	if _, err := b.R.ReadString('\n'); !errors.Is(err, io.EOF) {
		t.Fatalf("the killed client got %v", err)
	}
	if got := a.Ask("CLIENT KILL TYPE normal SKIPME no"); got != ":1" {
		t.Fatalf("kill of itself: %q", got)
	}
	if _, err := a.R.ReadString('\n'); !errors.Is(err, io.EOF) {
		t.Fatalf("the client that killed itself got %v", err)
	}
}

// A client that was killed is gone for others before its goroutine has cleaned up.
func TestKilledClientIsNotListed(t *testing.T) {
	n := serve(t)
	a, b := talk(t, n), talk(t, n)
	killed := n.conn(b)
	if got := strings.Count(a.Get("CLIENT LIST"), " addr="); got != 2 {
		t.Fatalf("%d clients, want 2", got)
	}
	n.mu.Lock() // it cannot be cleaned up after
	first, second := killed.out.end(net.ErrClosed), killed.out.end(net.ErrClosed)
	gone := killed.Gone()
	n.mu.Unlock()
	if !first || second || !gone {
		t.Errorf("ended %v and again %v, gone %v", first, second, gone)
	}
	if got := a.Listed(); !strings.Contains(got, "id="+a.ID+" ") {
		t.Errorf("who is left is not listed: %q", got)
	}
	if got := b.Listed(); got != "" {
		t.Errorf("the killed client is listed: %q", got)
	}
}

func TestQuitAndProtocolErrorsClose(t *testing.T) {
	n := serve(t)
	for line, want := range map[string]string{
		"PING\r\nQUIT\r\nPING":    "+PONG\r\n+OK\r\n",
		"PING\r\nPOST / HTTP/1.1": "+PONG\r\n",
		"PING\r\n*x":              "+PONG\r\n-ERR Protocol error: invalid multibulk length\r\n",
		// What is left unread is no reason to reset the connection.
		"QUIT\r\n" + strings.Repeat("x", 60_000): "+OK\r\n",
	} {
		c := talk(t, n)
		c.Send(line)
		if b, err := io.ReadAll(c.R); string(b) != want || err != nil {
			t.Errorf("%.30q: %q, %v", line, b, err)
		}
	}
}

func TestMaxClients(t *testing.T) {
	n := serve(t)
	n.settings.MaxClients.Store(1)
	talk(t, n)
	nc, err := net.Dial("tcp", n.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	nc.SetDeadline(time.Now().Add(testenv.Patience))
	b, err := io.ReadAll(nc)
	if string(b) != "-ERR max number of clients reached\r\n" {
		t.Fatalf("%q, %v", b, err)
	}
}

package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A client that has closed its connection by itself, and waits for the engine to
// forget it, is no reason to evict others.
func TestNobodyGoesForWhoIsLeaving(t *testing.T) {
	n := serve(t)
	n.settings.ClientShare.Store(4 << 20)
	leaving, stays := talk(t, n), talk(t, n)
	send := func(c *commandtest.Talker, size int) {
		if _, err := fmt.Fprintf(c.Conn, "*2\r\n$4\r\nECHO\r\n$%d\r\n%s", size, strings.Repeat("x", size-1)); err != nil {
			t.Fatal(err)
		}
	}
	held := func(what string, c *conn, atLeast int64) {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, what, func(context.Context) error {
			if bytes := c.mem.Size(); bytes < atLeast {
				return fmt.Errorf("it holds %d bytes", bytes)
			}
			return nil
		})
	}
	leaving.Ask("WATCH k") // the engine has something to forget
	left, other := n.conn(leaving), n.conn(stays)
	n.engine.Lock()
	send(leaving, 3_000_000)
	held("the first to hold what it sent", left, 3_000_000)
	leaving.Conn.Close()
	testenv.Eventually(t, testenv.Patience, "the first to leave", func(context.Context) error {
		if got := n.Clients(); got != 1 {
			return fmt.Errorf("%d connections", got)
		}
		return nil
	})
	send(stays, 1_500_000)
	held("the second to hold what it sent", other, 1_500_000)
	n.engine.Unlock()
	stays.Send("x")
	if got := stays.Line(); got != "$1500000" {
		t.Errorf("the client that stayed got %.40q", got)
	}
	if got := n.Evicted(); got != 0 {
		t.Errorf("%d were evicted", got)
	}
}

// Making a reply is bounded like the reply: LCS needs a table of the product of
// both lengths, CLIENT LIST is as long as the names that clients give themselves.
func TestMakingOfRepliesIsBounded(t *testing.T) {
	runtime.GC() // twice empties the pool of batches, whose buffers from earlier tests would count for each client
	runtime.GC()
	n := serve(t)
	n.settings.ClientShare.Store(4 << 20)
	c := talk(t, n)
	c.Ask("SET k " + strings.Repeat("k", 1000))
	if got := c.Ask("LCS k k LEN"); !strings.HasPrefix(got, "-ERR Insufficient memory") {
		t.Errorf("LCS with a table of 4 MB: %q", got)
	}
	c.Ask("SET k " + strings.Repeat("k", 500))
	if got := c.Ask("LCS k k LEN"); got != ":500" {
		t.Errorf("LCS with a table of 1 MB: %q", got)
	}
	for range 13 {
		named := talk(t, n)
		for _, what := range []string{"SETNAME ", "SETINFO LIB-NAME ", "SETINFO LIB-VER "} {
			if got := named.Ask("CLIENT " + what + strings.Repeat("n", 60_000)); got != "+OK" {
				t.Fatal(got)
			}
		}
	}
	c.Send("CLIENT LIST")
	if b, err := io.ReadAll(c.R); len(b) > 0 || err != nil && !isReset(err) {
		t.Errorf("CLIENT LIST of 2.3 MB: %d bytes (%v), want the connection closed", len(b), err)
	}
}

// Past maxmemory-clients those go that hold most, what they hold being what
// they sent, and nobody else notices.
func TestEvictionOfWhoHoldsMost(t *testing.T) {
	n := serve(t)
	n.settings.ClientShare.Store(8 << 20)
	small, pinned := talk(t, n), talk(t, n)
	pinned.Ask("CLIENT NO-EVICT ON")
	half := "*2\r\n$4\r\nECHO\r\n$2000000\r\n" + strings.Repeat("x", 1_500_000)
	send := func(c *commandtest.Talker, s string) {
		if _, err := io.WriteString(c.Conn, s); err != nil {
			t.Fatal(err)
		}
	}
	send(pinned, half)
	var others []*commandtest.Talker
	for range 8 {
		others = append(others, talk(t, n))
		if _, err := io.WriteString(others[len(others)-1].Conn, half); err != nil && !isReset(err) {
			t.Fatal(err)
		}
	}
	testenv.Eventually(t, testenv.Patience, "clients to be evicted", func(context.Context) error {
		if live := n.Memory(); live > 8<<20 || n.Evicted() == 0 {
			return fmt.Errorf("%d bytes are held, %d were evicted", live, n.Evicted())
		}
		return nil
	})
	send(pinned, strings.Repeat("x", 500_000)+"\r\n")
	if got := pinned.Line(); got != "$2000000" {
		t.Errorf("the client that must not be evicted got %.80q", got)
	}
	if got := small.Ask("PING"); got != "+PONG" {
		t.Errorf("a small client got %q", got)
	}
	for _, c := range others {
		c.Conn.Close()
	}
	pinned.Conn.Close()
	testenv.Eventually(t, testenv.Patience, "memory to be given back", func(context.Context) error {
		if held := n.Memory(); held > 100<<10 {
			return fmt.Errorf("mem_clients_normal is %d", held)
		}
		return nil
	})
	if evicted := n.Evicted(); evicted < 1 || evicted > 8 {
		t.Errorf("evicted_clients is %d", evicted)
	}
}

// Reply buffers are pooled. If each client that has used a large one still counted it, a few hundred idle or
// waiting clients would reach maxmemory-clients.
func TestWaitingClientsCountNoReplyBuffer(t *testing.T) {
	const valueSize = 100_000
	for name, wait := range map[string]struct {
		prepare func(*served)
		command string
	}{
		"idle":     {func(*served) {}, ""},
		"blocked":  {func(*served) {}, "BLPOP jobs 0\r\n"},
		"paused":   {func(n *served) { talk(n.t, n).Ask("CLIENT PAUSE 100000 WRITE") }, "SET k v\r\n"},
		"full log": {func(n *served) { n.log.Filled.Store(true) }, "SET k v\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			n := serve(t)
			client := talk(t, n)
			client.Ask(fmt.Sprint("SETRANGE large ", valueSize-1, " x"))
			c := n.conn(client)
			wait.prepare(n)
			if _, err := io.WriteString(client.Conn, "GET large\r\n"+wait.command); err != nil {
				t.Fatal(err)
			}
			if header, value := client.Line(), client.Line(); len(value) != valueSize {
				t.Fatalf("got %q and %d bytes", header, len(value))
			}
			var size int64
			testenv.Eventually(t, testenv.Patience, "the client waits", func(context.Context) error {
				parked := c.parked.Load()
				if size = c.mem.Size(); wait.command == "" && parked || size < valueSize {
					return nil
				}
				return fmt.Errorf("it counts %d bytes", size)
			})
			if size >= valueSize {
				t.Errorf("the client counts %d bytes", size)
			}
		})
	}
}

// What sessions hold counts, however it came there.
func TestSessionMemoryCounts(t *testing.T) {
	n := serve(t)
	for _, c := range []struct {
		name    string
		fill    []string
		replies int
		atLeast int64
		clear   string
	}{
		{"empty arguments of a queued command", []string{"MULTI", "MGET" + strings.Repeat(` ""`, 10_000)}, 2, 240_000, "DISCARD"},
		{"queued commands", slices.Concat([]string{"MULTI"}, slices.Repeat([]string{"GET a"}, 3_000)), 3001, 300_000, "RESET"},
		{"watched keys", []string{"WATCH" + manyKeys(2_000)}, 1, 400_000, "UNWATCH"},
		{"a name", []string{"CLIENT SETNAME " + strings.Repeat("n", 60_000)}, 1, 60_000, "RESET"},
	} {
		talker := talk(t, n)
		size := func() int64 { bytes := n.conn(talker).mem.Size(); return bytes }
		before := size()
		for _, l := range c.fill {
			talker.Send(l)
		}
		for range c.replies {
			if got := talker.Line(); got[0] == '-' {
				t.Fatalf("%s: %q", c.name, got)
			}
		}
		if grown := size() - before; grown < c.atLeast {
			t.Errorf("%s: counted as %d bytes, want at least %d", c.name, grown, c.atLeast)
		}
		talker.Ask(c.clear)
		testenv.Eventually(t, testenv.Patience, c.name+" to count no more", func(context.Context) error {
			talker.Ask("PING")
			if left := size() - before; left > 150<<10 { // the read buffer and the chunk may be larger now
				return fmt.Errorf("%d bytes more than before", left)
			}
			return nil
		})
	}
}

func manyKeys(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, " %d", i)
	}
	return b.String()
}

// A transaction of many short arguments is refused when it would take more than
// client-query-buffer-limit, although it has few bytes.
func TestTransactionMemoryIsBounded(t *testing.T) {
	n := serve(t)
	c := talk(t, n)
	n.engine.Limits.Query.Store(1 << 20)
	c.Ask("MULTI")
	line := "MGET" + strings.Repeat(` ""`, 10_000)
	for range 10 {
		if got := c.Ask(line); got != "+QUEUED" {
			t.Fatalf("queueing: %q", got)
		}
	}
	if got := c.Ask("EXEC"); !strings.HasPrefix(got, "-EXECABORT") {
		t.Fatalf("EXEC of 2.4 MB of arguments: %.80q", got)
	}
}

// A short request cannot make the server build a reply of any size: the client
// is closed, or its writes are rolled back.
func TestReplyIsBounded(t *testing.T) {
	n := serve(t)
	n.settings.ClientShare.Store(4 << 20)
	c := talk(t, n)
	c.Ask("SET big " + strings.Repeat("b", 60_000))
	c.Ask("HSET h f " + strings.Repeat("b", 60_000))
	for _, script := range [][]string{
		{"MGET" + strings.Repeat(" big", 1000)},
		{"HRANDFIELD h -9000000000000000000 WITHVALUES", "HRANDFIELD h -4000000000000000000"},
		{"MULTI", "MGET" + strings.Repeat(" big", 1000), "EXEC"},
	} {
		greedy := talk(t, n)
		for _, l := range script {
			greedy.Send(l)
		}
		b, err := io.ReadAll(greedy.R)
		if len(b) > 1<<10 || err != nil && !isReset(err) {
			t.Errorf("%.40q: got %d bytes (%v), want the connection closed", script[0], len(b), err)
		}
	}
	wantPrefix(t, lastReply(c, "MULTI;SET written 1;MGET"+strings.Repeat(" big", 1000)+";SET written 2;EXEC"), "-EXECABORT")
	wantPrefix(t, c.Ask("EXISTS written"), ":0")
	if executed, logged := n.view().Executed, n.log.Committed(); executed != logged {
		t.Errorf("executed up to %d, logged up to %d", executed, logged)
	}
	if cut := n.Stats.OutputLimitCuts.Load(); cut != 3 {
		t.Errorf("client_output_buffer_limit_disconnections is %d, want 3", cut)
	}
}

func isReset(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && !op.Timeout()
}

package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestSlowCommandLeavesTheLoop: what needs no data is answered while somebody's command takes its time, whoever is
// served by the same loop, also when nobody had anything to say before.
func TestSlowCommandLeavesTheLoop(t *testing.T) {
	t.Run("after others", func(t *testing.T) { slowCommand(t, false) })
	t.Run("after silence", func(t *testing.T) { slowCommand(t, true) })
}

func slowCommand(t *testing.T, silence bool) {
	begun, end := make(chan struct{}), make(chan struct{})
	s := serve(t, &command.Command{Name: "stall", Group: "generic", Since: "1.0.0", Arity: 1, Flags: command.ReadOnly, Handler: func(x *command.Ctx) {
		close(begun)
		<-end
		x.Out.OK()
	}}, &command.Command{Name: "tell", Group: "server", Since: "1.0.0", Arity: 1, Flags: command.Aside, Handler: func(x *command.Ctx) { x.Out.OK() }})
	slow, _, other := talk(t, s), talk(t, s), talk(t, s) // on the same loop
	for range 2 * paceMemory {                           // from now on nothing that takes long is expected of it
		slow.Ask("PING")
	}
	s.engine.Publish() // for those who ask meanwhile
	if silence && len(s.loops) > 0 {
		testenv.Eventually(t, testenv.Patience, "nobody to look after the loops", func(context.Context) error {
			if !s.watcher.resting.Load() {
				return errors.New("somebody does")
			}
			return nil
		})
	}
	slow.Send("STALL")
	<-begun
	for range 3 {
		if got := other.Ask("TELL"); got != "+OK" {
			t.Errorf("TELL meanwhile: %s", got)
		}
	}
	close(end)
	if got := slow.Line(); got != "+OK" {
		t.Errorf("the slow command: %s", got)
	}
	if got := slow.Ask("PING") + other.Ask("DBSIZE"); got != "+PONG:0" {
		t.Errorf("after it: %s", got)
	}
}

// TestSilentClients: one that has been silent for long has no large buffer, and is cut after `timeout`, but not while
// it waits for a key or listens.
func TestSilentClients(t *testing.T) {
	s := serve(t)
	s.settings.Timeout.Store(4)
	busy, blocked, listens := talk(t, s), talk(t, s), talk(t, s)
	for range 4 { // the buffer grows when it is full
		busy.Send("SET k " + string(bytes.Repeat([]byte("x"), 8<<10)))
		busy.Line()
	}
	c := s.conn(busy)
	if c.bufferSize.Load() <= smallBuffer {
		t.Fatalf("the buffer has %d bytes", c.bufferSize.Load())
	}
	blocked.Send("BLPOP list 0")
	listens.Ask("SUBSCRIBE channel")
	s.blocked(1)
	testenv.Eventually(t, testenv.Patience, "the silent client's buffer to go", func(context.Context) error {
		if n := c.bufferSize.Load(); n > smallBuffer {
			return fmt.Errorf("it has %d bytes", n)
		}
		return nil
	})
	busy.Gone()
	pusher := talk(t, s)
	if got := pusher.Ask("RPUSH list 1"); got != ":1" {
		t.Errorf("RPUSH: %s", got)
	}
	if got := blocked.Reply(); got != "[list 1]" {
		t.Errorf("BLPOP: %s", got)
	}
	if got := pusher.Ask("PUBLISH channel message"); got != ":1" {
		t.Errorf("PUBLISH: %s", got)
	}
}

// TestAllKindsOfClients has clients do at once what makes loops leave them to goroutines and take them back. Each must
// be answered as if it were alone.
func TestAllKindsOfClients(t *testing.T) {
	s := serve(t)
	clients, steps := 40, 30
	if testing.Short() {
		clients, steps = 20, 20
	}
	var wg sync.WaitGroup
	for i := range clients {
		wg.Go(func() { mixedClient(t, s.addr, rand.New(rand.NewPCG(1, uint64(i))), strconv.Itoa(i), steps) })
	}
	wg.Wait()
}

func mixedClient(t *testing.T, addr string, r *rand.Rand, name string, steps int) {
	counter, count := "counter"+name, 0
	c := commandtest.Dial(t, addr)
	defer func() { c.Close() }()
	ask := func(want string, args ...string) bool {
		got := string(c.Do(args...))
		if got != want {
			t.Errorf("client %s: %.60q: %.60q, want %.60q", name, args, got, want)
		}
		return got == want
	}
	for range steps {
		ok := true
		switch r.IntN(7) {
		case 0:
			count++
			ok = ask(fmt.Sprintf(":%d\r\n", count), "INCR", counter)
		case 1: // a pipeline
			n := 1 + r.IntN(300)
			for range n {
				c.Send([]byte("INCR"), []byte(counter))
			}
			c.Flush()
			for range n {
				count++
				if got := string(c.Receive()); got != fmt.Sprintf(":%d\r\n", count) {
					t.Errorf("client %s: INCR number %d: %q", name, count, got)
					return
				}
			}
		case 2: // what the connection does not take at once
			v := string(bytes.Repeat([]byte(name), 1+r.IntN(1<<20)/len(name)))
			ok = ask("+OK\r\n", "SET", "value"+name, v) && ask(fmt.Sprintf("$%d\r\n%s\r\n", len(v), v), "GET", "value"+name)
		case 3: // somebody else ends the waiting
			other := commandtest.Dial(t, addr)
			c.Send([]byte("BLPOP"), []byte("list"+name), []byte("0"))
			c.Flush()
			other.Do("RPUSH", "list"+name, "x")
			other.Close()
			want := fmt.Sprintf("*2\r\n$%d\r\nlist%s\r\n$1\r\nx\r\n", len("list"+name), name)
			if got := string(c.Receive()); got != want {
				t.Errorf("client %s: BLPOP: %q", name, got)
				return
			}
		case 4:
			ok = ask("*-1\r\n", "BLPOP", "nothing", "0.001")
		case 5:
			ok = ask("$1\r\n1\r\n", "EVAL", "for i = 1, 10000 do end return ARGV[1]", "0", "1")
		case 6:
			c.Close()
			c = commandtest.Dial(t, addr)
		}
		if !ok {
			return
		}
	}
}

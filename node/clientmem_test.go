package node

import (
	"context"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A pipeline of slow commands does not keep the others waiting for all of it.
func TestOthersRunBetweenSlowCommands(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	slow, other := talk(t, n), talk(t, n)
	const commands = 40
	other.Block("BLPOP started 0\r\nGET done") // the GET becomes runnable once the pipeline is running
	slow.Send("RPUSH started x\r\nSET done 0" + strings.Repeat("\r\nDEBUG SLEEP 0.05\r\nINCR done", commands))
	expectReply(t, other, "[started x]")
	if reply := other.Reply(); reply != "$-1" {
		if done, err := strconv.Atoi(reply); err != nil || done > commands/2 {
			t.Errorf("another client waited for %s of %d slow commands", reply, commands)
		}
	}
}

// What waits to be committed is bounded to one command, however many
// connections write at once; and a client that is closed while it waits for room
// is gone.
func TestQueueIsBounded(t *testing.T) {
	n, kv := heldNode(t, func(c *Config) { c.HeadLimit = 512 << 20; c.MaxMemoryClients = "0" })
	kv.close()
	const size = 700_000
	set := fmt.Sprintf("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%s\r\n", size, strings.Repeat("v", size))
	write := func(c *commandtest.Talker) {
		if _, err := io.WriteString(c.Conn, set); err != nil {
			t.Error(err)
		}
	}
	queue := func(above int64) {
		t.Helper()
		testenv.Eventually(t, testenv.Patience, "the queue to fill", func(context.Context) error {
			n.engine.Lock()
			defer n.engine.Unlock()
			got := n.leading.Load().appender.QueuedBytes()
			if got > maxQueue+size+100 {
				t.Fatalf("%d bytes wait to be committed, want at most %d and one command", got, maxQueue)
			}
			if got <= above {
				return fmt.Errorf("%d bytes", got)
			}
			return nil
		})
	}
	const fit = maxQueue / size // so many are within the bound, one more is not
	first := talk(t, n)
	for range fit {
		write(first)
	}
	queue(fit * size)
	// Those that follow all see room for one more, and wait for their turn.
	const writers = 8
	n.engine.Lock()
	read := n.server.Stats.NetInput.Load()
	for range writers {
		nc, err := net.Dial("tcp", n.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer nc.Close()
		write(&commandtest.Talker{Conn: nc})
	}
	testenv.Eventually(t, testenv.Patience, "all to have arrived", func(context.Context) error {
		if got := n.server.Stats.NetInput.Load() - read; got < writers*size {
			return fmt.Errorf("%d bytes", got)
		}
		return nil
	})
	n.engine.Unlock()
	queue(maxQueue)
	for range 100 { // in turn with those that wait for the lock
		queue(maxQueue)
	}
	if err := n.Close(); err != nil { // it waits for all clients to be gone
		t.Error(err)
	}
}

package server

import (
	"context"
	"fmt"
	"testing"
	"unsafe"

	"github.com/redoubtdb/redoubt/internal/net/poller"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A loop's idle client keeps neither reader nor room for replies, and goes on as it was. Half a command stays.
func TestIdleClientsGiveBack(t *testing.T) {
	s := serve(t)
	idle, half := talk(t, s), talk(t, s)
	idle.Expect([2]string{"SELECT 1", "+OK"}, [2]string{"SET k v", "+OK"})
	half.Send("*2\r\n$4\r\nECHO")
	if c := s.conn(idle); len(s.loops) > 0 {
		testenv.Eventually(t, testenv.Patience, "memory to be given back", func(context.Context) error {
			bytes := c.mem.Size()
			c.out.mu.Lock()
			defer c.out.mu.Unlock()
			if bytes > connMemory || c.out.held != nil {
				return fmt.Errorf("%d bytes, room for %d replies", bytes, cap(c.out.held))
			}
			return nil
		})
	}
	if got := idle.Get("GET k") + half.Get("$1\r\nw"); got != "vw" {
		t.Error(got)
	}
}

// What an idle client of a loop keeps stays within what is counted for it, with room for its address and its
// places in the tables of server and poller.
func TestIdleClientsAreSmall(t *testing.T) {
	const beside = 128
	size := unsafe.Sizeof(conn{}) + unsafe.Sizeof(output{}) + unsafe.Sizeof(engine.Session{}) + unsafe.Sizeof(poller.Conn{})
	if size+beside > connMemory {
		t.Errorf("an idle connection's structures have %d bytes", size)
	}
}

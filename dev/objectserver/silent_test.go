package objectserver

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memnet"
)

// TestCloseWaitsForRequestsOnly: a connection that was opened and not used is none.
func TestCloseWaitsForRequestsOnly(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		network := fabric.New(1)
		defer network.Close()
		stack := new(memnet.Network).Stack(network.Host("test"))
		s, err := Start(t.Context(), Config{Dir: t.TempDir(), Addr: "127.0.0.1:0", AccessKey: testKey, SecretKey: testSecret, listen: stack.Listen})
		if err != nil {
			t.Fatal(err)
		}
		for range 10 {
			c, err := stack.DialContext(t.Context(), "tcp", s.addr.String())
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
		}
		synctest.Wait() // until the server has accepted them
		began := time.Now()
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		// The clock is virtual: it advances only while net/http polls for closed connections.
		if waited := time.Since(began); waited > closeGrace/100 {
			t.Errorf("Close waited for %v", waited)
		}
	})
}

package server

import (
	"net"
	"testing"
)

// If the client sent anything after its eviction, the reset would discard what the node's socket still holds.
func TestJobInTheSocketIsStillOwed(t *testing.T) {
	const job, filler = 300_000, 16 << 20
	s := serve(t)
	if single {
		t.Skip("the node asks only the sockets of its loops")
	}
	s.defaultShare(64 << 20)
	other := talk(t, s)
	other.Get(eachElement(1, job, "redis.call('RPUSH', 'q', v)"))
	other.Get(eachElement(1, filler, "redis.call('SET', 'k', v)"))

	worker := talk(t, s)
	noError(t, worker.Conn.(*net.TCPConn).SetReadBuffer(4<<10))
	worker.Send("LPOP q\r\nGET k")
	s.awaitTrue("the filler to wait for the worker", func() bool {
		_, held := s.LargestBuffers()
		return held > filler/2
	})
	s.awaitTrue("the worker to count as owed its job", func() bool {
		_, holders, _ := s.evictor.survey()
		for _, h := range holders {
			if h.Wrote && h.Owed > filler/2 {
				return true
			}
		}
		return false
	})
}

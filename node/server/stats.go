package server

import (
	"sync/atomic"
	"time"
)

// Stats count connections and their bytes.
type Stats struct {
	Connections     atomic.Uint64
	Rejected        atomic.Uint64
	OutputLimitCuts atomic.Uint64 // connections closed by client-output-buffer-limit
	QueryLimitCuts  atomic.Uint64 // and by client-query-buffer-limit
	TLSFailures     atomic.Uint64 // handshakes that failed
	NetInput        atomic.Uint64
	NetOutput       atomic.Uint64
	Reads, Writes   atomic.Uint64 // from and to sockets

	// countedAhead are connections that turned out to be probes. A counter must not fall, so the next ones take their places.
	countedAhead atomic.Uint64
}

func (s *Stats) countConnection() {
	for n := s.countedAhead.Load(); n > 0; n = s.countedAhead.Load() {
		if s.countedAhead.CompareAndSwap(n, n-1) {
			return
		}
	}
	s.Connections.Add(1)
}

// Reset zeroes what CONFIG RESETSTAT zeroes.
func (s *Stats) Reset() {
	for _, n := range []*atomic.Uint64{&s.Connections, &s.countedAhead, &s.Rejected, &s.OutputLimitCuts, &s.QueryLimitCuts, &s.NetInput, &s.NetOutput, &s.Reads, &s.Writes} {
		n.Store(0)
	}
}

// Memory is what all connections take, in bytes.
func (s *Server) Memory() int64 { return s.memory.Total() }

// Waiting is how many clients, or keys with blocked clients, wait for maxmemory-clients.
func (s *Server) Waiting() int { return s.memory.Waiting() }

// DroppedWrites is how many connections were closed at a limit while the reply to a write was unsent.
func (s *Server) DroppedWrites() uint64 { return s.evictor.droppedWrites.Load() }

// SinceDroppedWrite is how long ago the last of those was closed; 0 if none was.
func (s *Server) SinceDroppedWrite() time.Duration {
	if last := s.evictor.lastDrop.Load(); last != nil {
		return time.Since(*last)
	}
	return 0
}

// LargestBuffers are the largest of any connection, in bytes.
func (s *Server) LargestBuffers() (input, output int64) {
	s.each(func(c *conn) {
		held, _ := c.out.size()
		input, output = max(input, c.bufferSize.Load()), max(output, held+c.mem.Making())
	})
	return input, output
}

// Evicted is how many clients were cut because all took too much memory.
func (s *Server) Evicted() uint64 { return s.evictor.evicted.Load() }

// Failures counts the connections that were refused, failed their handshake, or were closed at a limit.
func (s *Server) Failures() uint64 {
	return s.Stats.Rejected.Load() + s.Stats.TLSFailures.Load() + s.Stats.OutputLimitCuts.Load() + s.Stats.QueryLimitCuts.Load() + s.Evicted()
}

package server

import (
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/flow"
)

// Settings are what CONFIG SET changes of serving clients. They are read without a lock.
type Settings struct {
	MaxClients   atomic.Int64
	Timeout      atomic.Int64 // seconds, 0: none
	TCPKeepAlive atomic.Int64 // seconds
	ClientShare  atomic.Int64 // maxmemory-clients: bytes, or if negative percent of maxmemory
	Protected    atomic.Bool  // protected-mode
	Output       atomic.Pointer[OutputLimits]

	ResumeConnections atomic.Bool // resume-connections
	SidecarRelays     atomic.Bool // sidecar-relays

	Memory      int64          // bytes that the process may use
	ClientFiles int64          // the largest maxclients that the limit on open files has room for
	Engine      *engine.Limits // those of commands
}

// Init sets what Redis begins with.
func (s *Settings) Init() {
	s.TCPKeepAlive.Store(300)
	s.Output.Store(&defaultOutputLimits)
}

// leastClientMemory is the least that maxmemory-clients bounds clients to, as in Redis:
// below it no client could say that it is to be more.
const leastClientMemory = 128 << 10

// ClientMemory is maxmemory-clients in bytes; 0: no limit. A share is one of maxmemory.
// While that has no limit it is one of the machine's memory, where Redis would not limit
// clients at all.
func (s *Settings) ClientMemory() int64 {
	n := s.ClientShare.Load()
	if n == 0 {
		return 0
	}
	if n < 0 {
		whole := s.Engine.Memory.Load()
		if whole == 0 {
			whole = s.Memory
		}
		n = int64(float64(whole) / 100 * float64(-n))
	}
	return max(n, leastClientMemory)
}

// DefaultClientShare is the default of maxmemory-clients.
func (s *Settings) DefaultClientShare() int64 { return s.Memory / 10 }

func (s *Settings) hasDefaultShare() bool {
	share := s.ClientShare.Load()
	return share > 0 && share == s.DefaultClientShare()
}

// replyBounds implements engine.Limits.Replies. By default, a reply can return the largest request. A limit that an
// operator has chosen allows half as much, because a reply is there twice while it grows.
func (s *Settings) replyBounds() engine.ReplyBounds {
	// framing is what a reply may have in addition to the value that a request has stored.
	const framing = 1 << 20
	all := s.ClientMemory()
	b := engine.ReplyBounds{Hard: s.outputLimit(ClassNormal).Hard, Largest: all / 2}
	if s.hasDefaultShare() {
		b.Largest, b.Reads = all+min(framing, all/8), true
	}
	return b
}

// requestBounds implements engine.Limits.Requests. A queue of short commands takes over twice their size, so by
// default it gets more room than one request.
func (s *Settings) requestBounds() engine.RequestBounds {
	all := s.ClientMemory()
	if s.hasDefaultShare() {
		return engine.RequestBounds{Largest: all, Memory: all + all/2}
	}
	return engine.RequestBounds{Largest: all, Memory: all}
}

// lonePatience is flow.Pressure.Lone. A limit that an operator has chosen is enforced sooner.
func (s *Settings) lonePatience() time.Duration {
	if s.hasDefaultShare() {
		return flow.LonePatience
	}
	return flow.Patience
}

// ReplyLimit is how long a reply may be to which replyBounds do not apply, such as a search's; 0: as long as it
// will. What passes the hard client-output-buffer-limit is never sent, so it
// need not be made, and while a reply grows it is there twice.
func (s *Settings) ReplyLimit() int {
	limit := s.ClientMemory() / 2
	if hard := s.outputLimit(ClassNormal).Hard; hard > 0 && (limit == 0 || hard < limit) {
		limit = hard
	}
	return int(limit)
}

func (s *Settings) outputLimit(class ClientClass) OutputLimit { return s.Output.Load()[class] }

// limits are those of what the reader of a connection takes. maxmemory-clients bounds only an evictable client.
func (s *Settings) limits(evictable bool) resp.Limits {
	l := resp.Limits{Bulk: int(s.Engine.Bulk.Load()), QueryBuffer: int(s.Engine.Query.Load())}
	if evictable {
		l.Request = int(s.requestBounds().Largest)
	}
	return l
}

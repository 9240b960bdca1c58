package member

import (
	"sync"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
	"google.golang.org/grpc"
)

// drainTime is how long requests may take to finish when the member stops. Watches never finish.
const drainTime = 500 * time.Millisecond

// clientServers are the gRPC servers of a member's client ports.
type clientServers struct {
	mu  sync.Mutex
	all []*grpc.Server
}

// add is embed.Config.ServiceRegister.
func (c *clientServers) add(s *grpc.Server) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all = append(c.all, s)
}

// stop closes the clients' streams before the database: etcd panics if it authorizes a lease renewal after that.
func (c *clientServers) stop(e *embed.Etcd) {
	go e.Close() // sends clients to other members; it ends with this process
	select {
	case <-e.Server.StopNotify():
		return
	case <-time.After(drainTime):
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.all {
		s.Stop()
	}
	e.Server.Stop()
}

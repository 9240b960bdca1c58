package sentinel

import "time"

// patience is how long a client is kept waiting for the next primary: more than a failover takes
// when the death is known, and less than libraries wait for a sentinel.
const patience = time.Second

// awaitPrimary is the View that a client who looks for the primary is answered from. While the next one is
// expected it waits: some libraries give up when no sentinel has an address, and node-redis
// tries the address of a primary that has died until somebody listens there again.
func (s *Server) awaitPrimary() View {
	enough := time.NewTimer(patience)
	defer enough.Stop()
	for {
		s.mu.Lock()
		news := s.news
		s.mu.Unlock()
		v := s.cfg.Cluster.View()
		if v.Primary == nil && !v.Vacant || v.Primary != nil && !s.cfg.Cluster.Died(v.Primary) {
			return v
		}
		v.Primary = nil
		select {
		case <-news:
		case <-enough.C:
			return v
		case <-s.ctx.Done():
			return v
		}
	}
}

package memetcd

import (
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

type lease struct {
	ttl     int64 // seconds
	expires time.Time
	timer   *time.Timer
}

func (l *lease) renew() {
	ttl := time.Duration(l.ttl) * time.Second
	l.expires = time.Now().Add(ttl)
	l.timer.Reset(ttl)
}

func (s *Server) addLease(id, ttl int64) *lease {
	l := &lease{ttl: ttl}
	l.timer = time.AfterFunc(time.Hour, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		// A renewal, a stop or a restore may have come first.
		if s.leases[id] == l && !s.stopped && !time.Now().Before(l.expires) {
			s.removeLease(id)
		}
	})
	l.renew()
	s.leases[id] = l
	return l
}

// removeLease deletes a lease and, in one revision, its keys.
func (s *Server) removeLease(id int64) {
	s.leases[id].timer.Stop()
	delete(s.leases, id)
	s.removeKeysOf(id)
}

func (s *Server) removeKeysOf(id int64) {
	for _, key := range s.keysOf(id) {
		s.store.remove(span{key: key})
	}
	s.commit()
}

func (s *Server) keysOf(lease int64) (keys [][]byte) {
	for _, kv := range s.store.kvs {
		if kv.Lease == lease {
			keys = append(keys, export(kv).Key)
		}
	}
	return keys
}

func (s *Server) grant(r *pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
	s.lastLease++
	l := s.addLease(s.lastLease, max(r.TTL, 1))
	return &pb.LeaseGrantResponse{Header: s.header(), ID: s.lastLease, TTL: l.ttl}, nil
}

func (s *Server) revoke(r *pb.LeaseRevokeRequest) (*pb.LeaseRevokeResponse, error) {
	if s.leases[r.ID] == nil {
		return nil, rpctypes.ErrGRPCLeaseNotFound
	}
	s.removeLease(r.ID)
	return &pb.LeaseRevokeResponse{Header: s.header()}, nil
}

// keepAlive answers with TTL 0 for a lease that does not exist.
func (s *Server) keepAlive(r *pb.LeaseKeepAliveRequest) (*pb.LeaseKeepAliveResponse, error) {
	resp := &pb.LeaseKeepAliveResponse{Header: s.header(), ID: r.ID}
	if l := s.leases[r.ID]; l != nil {
		l.renew()
		resp.TTL = l.ttl
	}
	return resp, nil
}

// timeToLive answers with TTL -1 for a lease that does not exist.
func (s *Server) timeToLive(r *pb.LeaseTimeToLiveRequest) (*pb.LeaseTimeToLiveResponse, error) {
	resp := &pb.LeaseTimeToLiveResponse{Header: s.header(), ID: r.ID, TTL: -1}
	if l := s.leases[r.ID]; l != nil {
		resp.TTL, resp.GrantedTTL = int64(time.Until(l.expires).Seconds()), l.ttl
		if r.Keys {
			resp.Keys = s.keysOf(r.ID)
		}
	}
	return resp, nil
}

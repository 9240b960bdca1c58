// Package memetcd is an etcd in memory, behind clientv3's KV, Lease, Watcher and Maintenance interfaces.
// It has revisions, transactions, leases, compaction and watches, and can be stopped, backed up and
// restored. Package fabric decides when requests, answers and events arrive. One conformance suite runs
// against it and against a real etcd.
//
// It models the cluster as one linearizable store: there are no members, no authentication and no quota.
// A lease expires exactly at its TTL, the earliest moment that etcd allows. Methods that Redoubt does not
// use, such as Defragment, panic.
package memetcd

import (
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/api/v3/version"
)

// Host is the name of a server made by New.
const Host = "etcd"

// memberID is that of the only member.
const memberID = 1

// Server is an etcd cluster. It is safe for concurrent use and owns no goroutine.
type Server struct {
	host string

	mu        sync.Mutex
	store     *store
	leases    map[int64]*lease
	lastLease int64 // survives a restore, since etcd derives ids from the clock
	raftTerm  uint64
	stopped   bool
	watches   map[*watch]struct{}
	usage     Usage
}

// New returns an empty, running server. Stop releases its timers.
func New() *Server { return NewAt(Host) }

// NewAt is New with another name than Host.
func NewAt(host string) *Server {
	return &Server{host: host, store: newStore(), leases: map[int64]*lease{}, raftTerm: 1, watches: map[*watch]struct{}{}}
}

// Host is the server's name in the rules of a fabric.
func (s *Server) Host() string { return s.host }

// Stop takes the cluster down until Start. Requests fail, leases do not expire, and watches are silent.
func (s *Server) Stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stop()
}

func (s *Server) stop() {
	s.stopped = true
	for _, l := range s.leases {
		l.timer.Stop()
	}
}

// LoseQuorum is Stop, except that the members keep running and so cancel the watches that require a leader.
func (s *Server) LoseQuorum() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stop()
	for w := range s.watches {
		if w.requiresLeader {
			s.cancelWatch(w, 0, rpctypes.ErrNoLeader.Error())
		}
	}
}

// Start elects a leader, which begins a new raft term and gives every lease its full TTL again. Watches
// resume at the revision that they had reached, as etcd's client resumes them.
func (s *Server) Start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped = false
	s.raftTerm++
	for _, l := range s.leases {
		l.renew()
	}
	for w := range s.watches {
		s.catchUp(w)
	}
}

// Backup is a copy of a server's disks.
type Backup struct {
	store    *store
	ttls     map[int64]int64 // by lease
	raftTerm uint64
}

// Backup copies the keys, their history and the leases.
func (s *Server) Backup() Backup {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := Backup{store: s.store.clone(), ttls: map[int64]int64{}, raftTerm: s.raftTerm}
	for id, l := range s.leases {
		b.ttls[id] = l.ttl
	}
	return b
}

// Restore stops the server and replaces its state, so that its revision may go back. Start runs it again.
func (s *Server) Restore(b Backup) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.store, s.raftTerm = b.store.clone(), b.raftTerm
	s.stop()
	clear(s.leases)
	for id, ttl := range b.ttls {
		s.addLease(id, ttl).timer.Stop()
	}
}

func (s *Server) header() *pb.ResponseHeader {
	return &pb.ResponseHeader{ClusterId: 1, MemberId: memberID, Revision: s.store.rev, RaftTerm: s.raftTerm}
}

func (s *Server) status(*pb.StatusRequest) (*pb.StatusResponse, error) {
	size := s.store.size()
	return &pb.StatusResponse{
		Header: s.header(), Version: version.Version, Leader: memberID, RaftTerm: s.raftTerm, DbSize: size, DbSizeInUse: size,
	}, nil
}

func (s *Server) compact(r *pb.CompactionRequest) (*pb.CompactionResponse, error) {
	if err := s.store.compact(r.Revision); err != nil {
		return nil, err
	}
	return &pb.CompactionResponse{Header: s.header()}, nil
}

// commit ends a write and tells the watches.
func (s *Server) commit() {
	if events := s.store.commit(); len(events) > 0 {
		for w := range s.watches {
			s.notify(w, events)
		}
	}
}

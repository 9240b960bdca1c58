package memetcd

import (
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// State is an etcd as an immutable value, for enumerations that continue from one state in several ways. It runs a
// Server's transactions, but has no history and no clock: a lease lasts until it is revoked. The zero State is empty.
type State struct {
	rev    int64
	kvs    []*mvccpb.KeyValue
	leases []int64 // sorted
}

func (st State) server() *Server {
	s := &Server{store: &store{rev: st.rev, compacted: st.rev, kvs: slices.Clone(st.kvs)}, leases: map[int64]*lease{}}
	for _, id := range st.leases {
		s.leases[id] = &lease{}
	}
	return s
}

// Txn returns the state after a transaction.
func (st State) Txn(r *pb.TxnRequest) (State, *pb.TxnResponse, error) {
	s := st.server()
	resp, err := s.txn(r)
	return State{s.store.rev, s.store.kvs, st.leases}, resp, err
}

// Grant returns the state with a lease.
func (st State) Grant(id int64) State {
	if i, found := slices.BinarySearch(st.leases, id); !found {
		st.leases = slices.Insert(slices.Clone(st.leases), i, id)
	}
	return st
}

// Revoke returns the state without a lease and its keys.
func (st State) Revoke(id int64) State {
	s := st.server()
	s.removeKeysOf(id)
	return State{s.store.rev, s.store.kvs, slices.DeleteFunc(slices.Clone(st.leases), func(l int64) bool { return l == id })}
}

// Get returns a key, which the caller must not change; nil if it is absent.
func (st State) Get(key string) *mvccpb.KeyValue {
	if from, to := (span{key: []byte(key)}).find(st.kvs); from < to {
		return st.kvs[from]
	}
	return nil
}

// String is the same for two states exactly if they are equal.
func (st State) String() string {
	b := fmt.Appendln(nil, st.rev, st.leases)
	for _, kv := range st.kvs {
		b = fmt.Appendf(b, "%s %d %d %d %d %d:%s\n", kv.Key, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease, len(kv.Value), kv.Value)
	}
	return string(b)
}

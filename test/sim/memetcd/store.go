package memetcd

import (
	"bytes"
	"slices"
	"sort"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// store is the keys and their history. Its key-value pairs and events never change, so copies share them.
type store struct {
	rev       int64
	compacted int64
	kvs       []*mvccpb.KeyValue // the current ones, by key
	history   []*mvccpb.Event    // from revision compacted on, each with its PrevKv
	pending   int                // events at the end of history that belong to the write in progress
}

func newStore() *store { return &store{rev: 1, compacted: -1} }

func (s *store) clone() *store {
	return &store{rev: s.rev, compacted: s.compacted, kvs: slices.Clone(s.kvs), history: slices.Clone(s.history)}
}

// span is a range of keys as etcd's requests give it: without an end it is one key, and the end "\x00" is open.
type span struct{ key, end []byte }

func (r span) contains(key []byte) bool {
	if len(r.end) == 0 {
		return bytes.Equal(key, r.key)
	}
	return bytes.Compare(key, r.key) >= 0 && (string(r.end) == "\x00" || bytes.Compare(key, r.end) < 0)
}

// find returns the bounds of a span in kvs, which is sorted by key.
func (r span) find(kvs []*mvccpb.KeyValue) (from, to int) {
	from = sort.Search(len(kvs), func(i int) bool { return bytes.Compare(kvs[i].Key, r.key) >= 0 })
	return from, from + sort.Search(len(kvs)-from, func(i int) bool { return !r.contains(kvs[from+i].Key) })
}

// current returns the pairs of a span. The slice is valid until the next write.
func (s *store) current(r span) []*mvccpb.KeyValue {
	from, to := r.find(s.kvs)
	return s.kvs[from:to]
}

// checkRevision reports whether a revision can be read; 0 is the current one.
func (s *store) checkRevision(rev int64) error {
	switch {
	case rev > s.rev:
		return rpctypes.ErrGRPCFutureRev
	case rev > 0 && rev < s.compacted:
		return rpctypes.ErrGRPCCompacted
	}
	return nil
}

// at returns a copy of the pairs of a span as of a revision, by undoing the later events; 0 is the current one.
func (s *store) at(r span, rev int64) []*mvccpb.KeyValue {
	kvs := slices.Clone(s.current(r))
	if rev <= 0 {
		return kvs
	}
	for _, e := range slices.Backward(s.since(rev + 1)) {
		if !r.contains(e.Kv.Key) {
			continue
		}
		from, to := span{key: e.Kv.Key}.find(kvs)
		if kvs = slices.Delete(kvs, from, to); e.PrevKv != nil {
			kvs = slices.Insert(kvs, from, e.PrevKv)
		}
	}
	return kvs
}

// since returns the events from a revision on.
func (s *store) since(rev int64) []*mvccpb.Event {
	return s.history[sort.Search(len(s.history), func(i int) bool { return s.history[i].Kv.ModRevision >= rev }):]
}

// put writes a key at the next revision and returns what it replaced.
func (s *store) put(key, value []byte, lease int64) (prev *mvccpb.KeyValue) {
	kv := &mvccpb.KeyValue{Key: key, Value: value, Lease: lease, CreateRevision: s.rev + 1, ModRevision: s.rev + 1, Version: 1}
	from, to := span{key: key}.find(s.kvs)
	if from < to {
		prev = s.kvs[from]
		kv.CreateRevision, kv.Version = prev.CreateRevision, prev.Version+1
	}
	s.kvs = slices.Replace(s.kvs, from, to, kv)
	s.record(&mvccpb.Event{Type: mvccpb.PUT, Kv: kv, PrevKv: prev})
	return prev
}

// remove deletes a span at the next revision and returns what it held.
func (s *store) remove(r span) []*mvccpb.KeyValue {
	from, to := r.find(s.kvs)
	removed := slices.Clone(s.kvs[from:to])
	s.kvs = slices.Delete(s.kvs, from, to)
	for _, kv := range removed {
		s.record(&mvccpb.Event{Type: mvccpb.DELETE, Kv: &mvccpb.KeyValue{Key: kv.Key, ModRevision: s.rev + 1}, PrevKv: kv})
	}
	return removed
}

func (s *store) record(e *mvccpb.Event) {
	s.history = append(s.history, e)
	s.pending++
}

// commit makes the pending writes one revision, if there are any, and returns their events.
func (s *store) commit() []*mvccpb.Event {
	events := s.history[len(s.history)-s.pending:]
	if s.pending > 0 {
		s.rev, s.pending = s.rev+1, 0
	}
	return events
}

func (s *store) compact(rev int64) error {
	switch {
	case rev <= s.compacted:
		return rpctypes.ErrGRPCCompacted
	case rev > s.rev:
		return rpctypes.ErrGRPCFutureRev
	}
	s.compacted, s.history = rev, slices.Clone(s.since(rev))
	return nil
}

// size is the bytes of the current keys and values.
func (s *store) size() (n int64) {
	for _, kv := range s.kvs {
		n += int64(len(kv.Key) + len(kv.Value))
	}
	return n
}

// export copies a pair for a client, which may change it.
func export(kv *mvccpb.KeyValue) *mvccpb.KeyValue {
	if kv == nil {
		return nil
	}
	return &mvccpb.KeyValue{
		Key: bytes.Clone(kv.Key), Value: bytes.Clone(kv.Value), Lease: kv.Lease,
		CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision, Version: kv.Version,
	}
}

package etcdembed

import (
	"errors"
	"math"
	"reflect"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// compactEvery lets the raft log exceed its limits by a few MiB at full speed.
const compactEvery = 200 * time.Millisecond

// logLimits bound the applied raft entries that a member keeps in memory, in bytes.
type logLimits struct {
	// always is kept by every member, so that a new leader can serve followers that are slightly behind.
	always int
	// lagging is the most that a leader keeps for a follower. One that needs more gets a copy of the database.
	lagging int
}

var defaultLogLimits = logLimits{always: 16 << 20, lagging: 128 << 20}

// Start starts a member whose raft log in memory is bounded by bytes.
//
// etcd itself only counts entries, which range from a few bytes to 1 MiB. It also stops compacting while it sends its
// database to a follower, and for 30 s afterwards.
func Start(c *embed.Config) (*embed.Etcd, error) { return start(c, defaultLogLimits) }

func start(c *embed.Config, limits logLimits) (*embed.Etcd, error) {
	e, err := embed.StartEtcd(c)
	if err != nil {
		return nil, err
	}
	log, err := raftLogOf(e.Server)
	if err != nil {
		e.Close()
		return nil, err
	}
	e.Server.GoAttach(func() { log.bound(limits, e.Server.StoppingNotify()) })
	return e, nil
}

// raftLog is a member's raft log in memory. Both parts are safe for concurrent use.
type raftLog struct {
	node    raft.Node
	storage *raft.MemoryStorage
}

// raftLogOf reads two private fields, which never change once the server exists. etcd has no setting or hook for this.
func raftLogOf(s *etcdserver.EtcdServer) (raftLog, error) {
	r := reflect.ValueOf(s).Elem().FieldByName("r")
	node, hasNode := privateField[raft.Node](r, "Node")
	storage, hasStorage := privateField[*raft.MemoryStorage](r, "raftStorage")
	if !hasNode || !hasStorage {
		return raftLog{}, errors.New("this build's version of etcd does not expose its raft log")
	}
	return raftLog{node: node, storage: storage}, nil
}

func privateField[T any](of reflect.Value, name string) (value T, ok bool) {
	if of.Kind() != reflect.Struct {
		return value, false
	}
	field := of.FieldByName(name)
	if !field.IsValid() || field.Type() != reflect.TypeFor[T]() {
		return value, false
	}
	return *(*T)(field.Addr().UnsafePointer()), true
}

func (l raftLog) bound(limits logLimits, stop <-chan struct{}) {
	ticker := time.NewTicker(compactEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			// It fails only if etcd has compacted or replaced the log meanwhile.
			_ = l.compact(limits)
		case <-stop:
			return
		}
	}
}

// compact drops the entries beyond the limits from memory. The log on disk is not affected.
func (l raftLog) compact(limits logLimits) error {
	status := l.node.Status()
	first, err := l.storage.FirstIndex()
	if err != nil || status.Applied < first {
		return err
	}

	// Raft may still read or replace the entries after Applied.
	entries, err := l.storage.Entries(first, status.Applied+1, math.MaxUint64)
	if err != nil {
		return err
	}
	drop := limits.dropThrough(entries, neededByFollowers(status))

	// A follower continues from the snapshot's index, so the log must have all later entries. etcd advances that index
	// every 100 entries.
	snapshot, err := l.storage.Snapshot()
	if err != nil {
		return err
	}
	drop = min(drop, snapshot.GetMetadata().GetIndex())
	if drop < first {
		return nil
	}
	return l.storage.Compact(drop)
}

// neededByFollowers returns the first index that a leader may still have to send, for each member.
func neededByFollowers(status raft.Status) (needed []uint64) {
	for _, p := range status.Progress {
		switch p.State {
		case tracker.StateReplicate:
			needed = append(needed, p.Match+1) // messages in flight can be lost
		case tracker.StateSnapshot:
			needed = append(needed, p.PendingSnapshot+1)
		case tracker.StateProbe:
			needed = append(needed, p.Next)
		}
	}
	return needed
}

// dropThrough returns the index of the last entry to drop, or 0.
func (limits logLimits) dropThrough(entries []*raftpb.Entry, needed []uint64) uint64 {
	keep := firstWithin(entries, limits.always)
	oldest := firstWithin(entries, limits.lagging)
	for _, index := range needed {
		// A part of what a follower needs is of no use to it.
		if index >= oldest {
			keep = min(keep, index)
		}
	}
	return max(keep, 1) - 1
}

// firstWithin returns the index from which the entries fit into size bytes.
func firstWithin(entries []*raftpb.Entry, size int) (index uint64) {
	for i := len(entries) - 1; i >= 0; i-- {
		index = entries[i].GetIndex()
		size -= len(entries[i].GetData())
		if size < 0 {
			return index + 1
		}
	}
	return index
}

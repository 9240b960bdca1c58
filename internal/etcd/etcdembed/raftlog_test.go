package etcdembed

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// fixedStatus is a raft node of which only the status is read.
type fixedStatus struct {
	raft.Node
	status raft.Status
}

func (n fixedStatus) Status() raft.Status { return n.status }

func TestCompact(t *testing.T) {
	replicating := func(match uint64) tracker.Progress {
		return tracker.Progress{State: tracker.StateReplicate, Match: match, Next: 101}
	}
	// The log has the entries 1 to 100, and the limits are 10 and 50 entries of 100 bytes.
	limits := logLimits{always: 1000, lagging: 5000}
	for name, c := range map[string]struct {
		size              int
		applied, snapshot uint64
		followers         []tracker.Progress
		first             uint64
	}{
		"small entries":             {10, 100, 100, nil, 1},
		"large entries":             {100, 100, 100, nil, 91},
		"an entry above the limit":  {6000, 100, 100, nil, 101},
		"entries after a snapshot":  {100, 100, 40, nil, 41},
		"no snapshot":               {100, 100, 0, nil, 1},
		"entries yet to be applied": {100, 60, 100, nil, 51},
		"a stopped node":            {100, 0, 100, nil, 1},
		"current followers":         {100, 100, 100, []tracker.Progress{replicating(100), replicating(99)}, 91},
		"a lagging follower":        {100, 100, 100, []tracker.Progress{replicating(100), replicating(50)}, 51},
		"one is too far behind":     {100, 100, 100, []tracker.Progress{replicating(49), replicating(70)}, 71},
		"a snapshot on its way":     {100, 100, 100, []tracker.Progress{{State: tracker.StateSnapshot, Match: 2, PendingSnapshot: 60}}, 61},
		"a snapshot that is stuck":  {100, 100, 100, []tracker.Progress{{State: tracker.StateSnapshot, Match: 2, PendingSnapshot: 30}}, 91},
		"a snapshot that arrived":   {100, 100, 100, []tracker.Progress{{State: tracker.StateProbe, Match: 2, Next: 61}}, 61},
	} {
		t.Run(name, func(t *testing.T) {
			storage := raft.NewMemoryStorage()
			for i := range uint64(100) {
				if err := storage.Append([]*raftpb.Entry{{Index: new(i + 1), Term: new(uint64(1)), Data: make([]byte, c.size)}}); err != nil {
					t.Fatal(err)
				}
			}
			if c.snapshot > 0 {
				if _, err := storage.CreateSnapshot(c.snapshot, nil, nil); err != nil {
					t.Fatal(err)
				}
			}
			status := raft.Status{BasicStatus: raft.BasicStatus{Applied: c.applied}, Progress: map[uint64]tracker.Progress{}}
			for id, p := range c.followers {
				status.Progress[uint64(id)] = p
			}

			log := raftLog{node: fixedStatus{status: status}, storage: storage}
			if err := log.compact(limits); err != nil {
				t.Fatal(err)
			}
			if first, _ := storage.FirstIndex(); first != c.first {
				t.Errorf("the log starts at %d, want %d", first, c.first)
			}
		})
	}
}

// This also fails if a new version of etcd has renamed the fields that raftLogOf reads.
func TestAMemberDropsLargeEntries(t *testing.T) {
	const puts, size = 400, 1 << 10
	c := Config(t.TempDir(), slog.New(slog.DiscardHandler))
	c.InitialCluster = c.InitialClusterFromName(c.Name)
	c.ListenPeerUrls, c.ListenClientUrls = nil, nil
	c.UnsafeNoFsync = true
	e, err := start(c, logLimits{always: 10 * size, lagging: 20 * size})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	if err := AwaitReady(t.Context(), e); err != nil {
		t.Fatal(err)
	}
	for i := range puts {
		put := &pb.PutRequest{Key: fmt.Append(nil, i), Value: []byte(strings.Repeat("v", size))}
		if _, err := e.Server.Put(t.Context(), put); err != nil {
			t.Fatal(err)
		}
	}

	// By its own count, etcd would keep them all. Only the 101 since its last snapshot have to stay.
	log, err := raftLogOf(e.Server)
	if err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(testenv.Patience); ; time.Sleep(10 * time.Millisecond) {
		first, _ := log.storage.FirstIndex()
		last, _ := log.storage.LastIndex()
		if last+1-first <= 101 {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("the entries %d to %d are still in memory", first, last)
		}
	}
}

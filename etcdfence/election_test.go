package etcdfence

import (
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/redoubtdb/redoubt/wal"
)

// The files election_*_test.go enumerate the interleavings of the election and the lease on three nodes. The
// decisions and the transactions are the real ones, and package memetcd executes the transactions. The goroutines,
// the clocks, the network and the bucket are a model. It has no restore of etcd, no standby and no older version.

// electionBudget is how often each may happen. Without a limit, time passes, any node stalls between two steps, and
// etcd revokes the leader's lease. Also, each new primary opens its epoch, and signs the end of its term.
type electionBudget struct {
	campaigns   [3]uint8 // by node
	reads       uint8    // a replica catches up, some time before its campaign
	renewals    uint8
	newLeases   uint8 // as after an election in etcd
	writes      uint8 // attempts to append
	segments    uint8 // each is uploaded and trimmed
	delays      uint8 // a request and its response take any time or are lost, and the sender may give up; at most 2
	fills       uint8 // etcd is out of space for any time
	stops       uint8 // a node resigns or crashes, with or without an agent
	suspensions uint8
}

type electionSetup struct {
	electionBudget
	slower    [3]int // by how many percent each node's clocks run slower than the fastest
	noPrimary bool   // at the start
	weaken    func(kind requestKind, txn *pb.TxnRequest, applied wal.Position)
}

// Node a is the first primary. The candidates differ in their clocks.
var (
	onlyB, aAndB, bAndC, allThree = [3]uint8{0, 1, 0}, [3]uint8{1, 1, 0}, [3]uint8{0, 1, 1}, [3]uint8{1, 1, 1}

	documentedDrift = [3]int{10, 0, 10}
)

// electionCases have a budget for -short, and a larger one.
var electionCases = map[string]struct {
	short, long electionBudget
	noPrimary   bool
}{
	"a new shard": {
		short:     electionBudget{campaigns: allThree},
		long:      electionBudget{campaigns: allThree, renewals: 1},
		noPrimary: true,
	},
	"a new shard in a full etcd": {
		short:     electionBudget{campaigns: aAndB, renewals: 1, fills: 1, segments: 1},
		long:      electionBudget{campaigns: aAndB, renewals: 1, fills: 1, segments: 1, delays: 1},
		noPrimary: true,
	},
	"two candidates": {
		short: electionBudget{campaigns: bAndC, delays: 1},
		long:  electionBudget{campaigns: bAndC, renewals: 1, delays: 1},
	},
	"late renewals": {
		short: electionBudget{campaigns: onlyB, reads: 1, renewals: 2, delays: 1},
		long:  electionBudget{campaigns: onlyB, reads: 1, renewals: 3, delays: 2},
	},
	"a suspended primary": {
		short: electionBudget{campaigns: onlyB, renewals: 1, suspensions: 2},
		long:  electionBudget{campaigns: onlyB, reads: 1, renewals: 2, suspensions: 2, delays: 1},
	},
	"a replaced lease": {
		short: electionBudget{campaigns: onlyB, renewals: 1, newLeases: 1, delays: 1},
		long:  electionBudget{campaigns: onlyB, renewals: 2, newLeases: 2, delays: 1, stops: 1},
	},
	"a full etcd": {
		short: electionBudget{campaigns: onlyB, reads: 1, renewals: 2, fills: 1},
		long:  electionBudget{campaigns: onlyB, reads: 1, renewals: 3, fills: 1, delays: 1},
	},
	"a full etcd and two candidates": {
		short: electionBudget{campaigns: bAndC, renewals: 1, fills: 1},
		long:  electionBudget{campaigns: bAndC, reads: 1, renewals: 2, fills: 2},
	},
	"crashes and signatures": {
		short: electionBudget{campaigns: aAndB, stops: 1},
		long:  electionBudget{campaigns: aAndB, stops: 2, delays: 1},
	},
	"uploads and trims": {
		short: electionBudget{campaigns: onlyB, writes: 2, segments: 2, delays: 1},
		long:  electionBudget{campaigns: onlyB, writes: 2, segments: 2, delays: 2},
	},
}

func shortElection(name string) electionSetup {
	c := electionCases[name]
	return electionSetup{electionBudget: c.short, noPrimary: c.noPrimary, slower: documentedDrift}
}

// In every interleaving, a primary has stopped serving before its successor is elected, and the successor has the
// whole log and a higher epoch. etcd accepts no append or trim of a deposed primary, every committed entry is in
// etcd or in the bucket, and no node takes etcd for damaged. Each candidate becomes the primary in some interleaving.
func TestElectionInterleavings(t *testing.T) {
	for name, c := range electionCases {
		t.Run(name, func(t *testing.T) {
			setup := shortElection(name)
			if !testing.Short() {
				setup.electionBudget = c.long
			}
			states, err := exploreElection(t, setup)
			if err != nil {
				t.Error(err)
			}
			t.Logf("%d states", states)
		})
	}
}

const splitBrain = "still serves after its successor was elected"

func expectElectionToFail(t *testing.T, setup electionSetup, damage string) {
	t.Helper()
	states, err := exploreElection(t, setup)
	if err == nil || !strings.Contains(err.Error(), damage) {
		t.Fatalf("got %v, want %q", err, damage)
	}
	t.Logf("found in %d states: %v", states, err)
}

func TestElectionNeedsBoundedDrift(t *testing.T) {
	setup := shortElection("late renewals")
	setup.slower[0]++
	expectElectionToFail(t, setup, splitBrain)
}

// The enumeration fails if a transaction does not compare one of these keys. A vote's comparison of renewed is not
// among them: here a node campaigns only once the leader key is gone, and a later primary serves only after an append.
func TestElectionNeedsItsComparisons(t *testing.T) {
	const nextEntry = "the next entry"
	for _, c := range []struct {
		kind               requestKind
		key, setup, damage string
	}{
		{voteKind, "leader", "a new shard in a full etcd", "two terms have one epoch"},
		{voteKind, "sealed", "a new shard in a full etcd", "without the whole log"},
		{voteKind, nextEntry, "a new shard in a full etcd", "without the whole log"},
		{renewalKind, "leader", "a full etcd", splitBrain},
		{signatureKind, "leader", "two candidates", splitBrain},
		{signatureKind, "renewed", "two candidates", splitBrain},
		{appendKind, "leader", "uploads and trims", "append of a deposed primary"},
		{appendKind, "sealed", "uploads and trims", "does not continue the log"},
		{appendKind, nextEntry, "uploads and trims", "does not continue the log"},
		{trimKind, "leader", "uploads and trims", "trim of a deposed primary"},
	} {
		t.Run(c.kind.String()+" without "+c.key, func(t *testing.T) {
			setup := shortElection(c.setup)
			setup.weaken = func(kind requestKind, txn *pb.TxnRequest, applied wal.Position) {
				key := modelKeys.shard + c.key
				if c.key == nextEntry {
					key = modelKeys.entry(applied.Seq + 1)
				}
				if kind == c.kind {
					dropComparisons(txn, key)
				}
			}
			expectElectionToFail(t, setup, c.damage)
		})
	}
}

func dropComparisons(txn *pb.TxnRequest, key string) {
	txn.Compare = slices.DeleteFunc(txn.Compare, func(c *pb.Compare) bool { return string(c.Key) == key })
	for _, op := range slices.Concat(txn.Success, txn.Failure) {
		if nested := op.GetRequestTxn(); nested != nil {
			dropComparisons(nested, key)
		}
	}
}

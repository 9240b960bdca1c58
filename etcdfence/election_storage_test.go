package etcdfence

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	simworld "github.com/redoubtdb/redoubt/test/sim/world"
	"github.com/redoubtdb/redoubt/wal"
)

// This file is the storage of the election's enumeration, and the checks of each change to it.

// electionStorage is etcd, the bucket, and the history that the checks need.
type electionStorage struct {
	etcd     *memetcd.State
	full     bool   // etcd is out of space
	uploaded uint64 // the bucket has the entries up to here

	log         [10]wal.Position // all that was ever committed, by seq
	tail        uint64
	epoch       int64 // of the last successful vote
	leaderLease int64 // 0: there is no leader key
	violation   string
}

type requestKind uint8

const (
	voteKind requestKind = iota
	renewalKind
	appendKind
	trimKind
	signatureKind
	requestKinds
)

func (k requestKind) String() string {
	return [...]string{"vote", "renewal", "append", "trim", "signature"}[k]
}

// electionRequest is a transaction, and what its sender was at the time.
type electionRequest struct {
	txn     *pb.TxnRequest
	kind    requestKind
	applied wal.Position
	epoch   int64
}

type electionResponse struct {
	txn *pb.TxnResponse
	err error
}

// hasPut reports whether a full etcd refuses a transaction. It looks at both branches.
func hasPut(r *pb.TxnRequest) bool {
	return slices.ContainsFunc(slices.Concat(r.Success, r.Failure), func(op *pb.RequestOp) bool { return op.GetRequestPut() != nil })
}

func (m *election) setEtcd(s *electionStorage, etcd memetcd.State) {
	s.etcd, s.leaderLease = m.etcds.of(etcd.String(), &etcd), etcd.Get(modelKeys.leader).GetLease()
}

// execute runs a request in etcd.
func (m *election) execute(s *electionStorage, r *electionRequest) electionResponse {
	if s.full && hasPut(r.txn) {
		return electionResponse{err: rpctypes.ErrGRPCNoSpace}
	}
	etcd, resp, err := s.etcd.Txn(r.txn)
	if err != nil {
		return electionResponse{err: err}
	}
	if resp.Succeeded {
		if err := s.record(r, etcd); err != nil {
			s.violation = err.Error()
		}
	}
	m.setEtcd(s, etcd)
	return electionResponse{txn: m.txnResponses.of(m.encode(resp), resp)}
}

// record checks a successful request, after which etcd has a new state, and adds it to the history.
func (s *electionStorage) record(r *electionRequest, etcd memetcd.State) error {
	if (r.kind == appendKind || r.kind == trimKind) && r.epoch != s.epoch {
		return fmt.Errorf("etcd accepted the %v of a deposed primary", r.kind)
	}
	switch r.kind {
	case voteKind:
		epoch := etcd.Get(modelKeys.leader).CreateRevision
		if epoch <= s.epoch {
			return errors.New("two terms have one epoch")
		}
		if s.epoch = epoch; r.applied != s.log[s.tail] {
			return errors.New("a node was elected without the whole log")
		}
	case appendKind:
		if r.applied != s.log[s.tail] {
			return errors.New("an entry was stored that does not continue the log")
		}
		s.tail++
		s.log[s.tail] = entryAfter(r.applied, r.epoch).Position()
	case trimKind:
		sealed, err := parseSealed(etcd.Get(modelKeys.sealed))
		if err != nil {
			return err
		}
		for seq := uint64(1); seq <= s.tail; seq++ {
			switch trimmed := etcd.Get(modelKeys.entry(seq)) == nil; {
			case trimmed && seq > s.uploaded:
				return fmt.Errorf("entry %d is neither in etcd nor in the bucket", seq)
			case trimmed != (seq <= sealed.Seq):
				return fmt.Errorf("the head does not start after the sealed pointer %d", sealed.Seq)
			}
		}
	}
	return nil
}

func entryAfter(p wal.Position, epoch int64) *wal.Entry {
	if p.Epoch != epoch {
		return p.Next(wal.KindEpochOpened, epoch, 0, nil)
	}
	return p.Next(wal.KindEffects, epoch, 0, nil)
}

// sealerAwaitsUpload runs the real Sealer up to its first trim, and reports whether the segment was in the bucket
// by then. The model's primaries upload and trim in the same order.
func sealerAwaitsUpload(t *testing.T) (awaits bool) {
	bubble.Test(t, func(t *testing.T) {
		bucket := s3segments.NewShard(simworld.New(t, 1).Process("primary", "model").Store, 0)
		head := probedHead{entryAfter(wal.Position{}, 1), func() {
			segments, err := bucket.List(t.Context())
			if err != nil {
				t.Error(err)
			}
			awaits = len(segments) > 0
		}}
		sealer := s3segments.NewSealer(s3segments.SealerConfig{Shard: bucket, Head: head, Epoch: 1})
		sealer.Committed(head.entry.Position(), 1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := sealer.Run(ctx); !errors.Is(err, wal.ErrFenced) {
			t.Fatalf("the sealer did not trim: %v", err)
		}
	})
	return awaits
}

// probedHead has one entry, and ends the term at the first trim.
type probedHead struct {
	entry  *wal.Entry
	onTrim func()
}

func (h probedHead) ReadHead(_ context.Context, _, _ uint64, fn func(*wal.Entry, int) error) error {
	return fn(h.entry, 1)
}

func (h probedHead) Trim(context.Context, wal.Position, string, time.Time) error {
	h.onTrim()
	return wal.ErrFenced
}

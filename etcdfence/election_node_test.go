package etcdfence

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/redoubtdb/redoubt/wal"
)

// This file is a node of the election's enumeration. For each step, its state is loaded into a real Shard and Term.

const electionTTL = 2 * time.Second

// electionNow is what every clock reads. Time passes by moving a node's instants back, as far as zero, which is a
// whole lease ago. So the number of states is finite although time is not bounded.
var electionNow = instant{electionTTL, electionTTL}

type electorRole uint8

const (
	roleReplica electorRole = iota
	roleCandidate
	rolePrimary
	roleSigning // its term or campaign has ended
)

// elector is the state of a node.
type elector struct {
	id      string
	applied wal.Position
	before  predecessor
	electorTerm
	violation string
}

// electorTerm lasts from a campaign to the signature.
type electorTerm struct {
	role    electorRole
	pending [requestKinds]*electionRequest
	sealed  sealedAt
	lease   lease
	leaving clientv3.LeaseID
	renewal renewal

	// Of a candidate.
	wakes  time.Duration // when its wait ends
	judged int64

	// Of a primary.
	epoch                          int64
	deadline, kept, written, asked instant
	identity                       string
	appendFrom, trimFrom           sealedAt     // the pointer that the pending request compares
	segment                        wal.Position // the end of the one being sealed
}

// serves reports whether the node answers clients. It is a primary only while Term.Valid says so.
func (n *elector) serves() bool { return n.role == rolePrimary && n.applied.Epoch == n.epoch }

func (n *elector) stepDown() {
	n.electorTerm = electorTerm{role: roleSigning, lease: lease{id: n.lease.id}, leaving: n.leaving, renewal: n.renewal}
}

// scriptedKV is the model's connection to etcd. A function of the product that writes is called twice: first to
// capture its request, and then with the response.
type scriptedKV struct {
	pb.KVClient
	etcd     *electionStorage  // answers reads
	full     bool              // puts are refused at once
	response *electionResponse // to the next write
	captured *pb.TxnRequest
}

// errCaptured is permanent, so the caller returns instead of retrying.
var errCaptured = rpctypes.ErrGRPCPermissionDenied

func (kv *scriptedKV) Txn(_ context.Context, r *pb.TxnRequest, _ ...grpc.CallOption) (*pb.TxnResponse, error) {
	switch resp := kv.response; {
	case !slices.ContainsFunc(r.Success, func(op *pb.RequestOp) bool { return op.GetRequestRange() == nil }):
		_, read, err := kv.etcd.etcd.Txn(r)
		return read, err
	case kv.full && hasPut(r):
		return nil, rpctypes.ErrGRPCNoSpace
	case resp != nil:
		kv.response = nil
		return resp.txn, resp.err
	}
	kv.captured = r
	return nil, errCaptured
}

func newElectionShard(kv *scriptedKV) *Shard {
	cli := clientv3.NewCtxClient(context.Background())
	cli.KV = clientv3.NewKVFromKVClient(kv, cli)
	var now time.Time
	s := Open(cli, "model", 0, Options{LeaseTTL: electionTTL, Now: func() time.Time { return now }})
	now = now.Add(electionNow.mono)
	return s
}

// inShard runs one step of a node.
func (m *election) inShard(n *elector, step func(*elector)) {
	m.kv, m.shard.before, m.shard.followed = scriptedKV{}, n.before, nil
	step(n)
	n.before = m.shard.before
	n.before.asOf = 0 // a node's reads do not overtake each other here
}

// inTerm runs one step of a primary, which steps down if that has ended its term.
func (m *election) inTerm(n *elector, step func(*Term)) {
	t := &Term{
		s: m.shard, epoch: n.epoch, createRev: n.epoch, lease: n.lease, renewal: n.renewal, deadline: newDeadline(n.deadline),
		lost: make(chan struct{}), window: window{tail: n.applied, identity: n.identity, sealed: n.sealed},
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	defer t.cancel()
	t.keeper = keeper{t: t, lease: n.lease, leaving: n.leaving, kept: n.kept, written: n.written}
	step(t)
	n.applied, n.identity, n.sealed = t.tail, t.identity, t.sealed
	n.kept, n.written, n.leaving = t.keeper.kept, t.keeper.written, t.keeper.leaving
	if at := t.deadline.at.Load(); at != nil {
		n.deadline = *at
	}
	if n.segment.Seq <= n.sealed.Seq && n.pending[trimKind] == nil {
		n.segment = wal.Position{}
	}
	if !t.Valid() || t.Err() != nil {
		n.expect(t.Err(), ErrLeaseLost, wal.ErrFenced)
		n.stepDown()
	}
}

// expect allows only some errors. Nothing in the model damages etcd, so no node may conclude that.
func (n *elector) expect(err error, allowed ...error) {
	if err != nil && !slices.ContainsFunc(allowed, func(a error) bool { return errors.Is(err, a) }) {
		n.violation = fmt.Sprintf("%s failed without cause: %v", n.id, err)
	}
}

// age lets time pass on a node's two clocks.
func (m *election) age(n *elector, by instant) {
	for _, mono := range []*time.Duration{&m.shard.before.met, &m.shard.before.vacant, &n.wakes} {
		*mono = max(0, *mono-by.mono)
	}
	for _, i := range []*instant{&n.lease.sent, &n.deadline, &n.kept, &n.written, &n.asked} {
		*i = instant{max(0, i.mono-by.mono), max(0, i.wall-by.wall)}
	}
	if n.wakes <= electionNow.mono {
		n.wakes = 0
	}
	if n.role == rolePrimary {
		m.inTerm(n, func(*Term) {})
	}
}

type discardingHandler struct{}

func (discardingHandler) Entry(*wal.Entry) error { return nil }
func (discardingHandler) Leader(*Leader)         {}
func (discardingHandler) CaughtUp(uint64)        {}

// follow catches up with the log. A lagging watch needs no step of its own: it shows what an earlier read would
// have shown, and makes the node wait longer.
func (m *election) follow(n *elector, s *electionStorage) {
	m.kv.etcd = s
	f := &follower{s: m.shard, h: discardingHandler{}, pos: n.applied, pages: m.shard.newPager()}
	_, err := f.Sync(m.ctx)
	if errors.Is(err, ErrTrimmed) {
		f.pos = s.log[s.uploaded]
		_, err = f.Sync(m.ctx)
	}
	n.expect(err)
	n.applied = f.pos
}

// campaign is Shard.Campaign up to its wait, on a node that has seen that there is no leader.
func (m *election) campaign(n *elector, s *electionStorage) {
	m.follow(n, s)
	b, wait, err := m.shard.planCampaign(m.ctx, n.applied)
	if n.expect(err); err != nil {
		return
	}
	n.role, n.sealed, n.judged = roleCandidate, *b.sealed, b.renewed
	if wait > 0 {
		n.wakes = electionNow.mono + wait
	}
}

// crash restarts a node. With s, its agent first reads that storage, and sends a signature for the dead process.
func (m *election) crash(n *elector, s *electionStorage) {
	*n = elector{id: n.id}
	if m.kv.etcd = s; s != nil {
		_ = m.shard.RevokeLeader(m.ctx, n.id) // errCaptured
		m.capture(n, signatureKind)
	}
	m.shard.before = predecessor{}
}

// nextAppend puts a primary's next entry in flight.
func nextAppend(t *Term) (appendRequest, clientv3.Op) {
	e := entryAfter(t.tail, t.epoch)
	value := wal.Encode(nil, e)
	t.add(e.Position(), 1, wal.Identity(value))
	r, _ := t.request(e.Seq, false)
	return r, t.s.k.appendTxn(r, t.createRev, clientv3.OpPut(t.s.k.entry(e.Seq), string(value)), "")
}

func (m *election) trim(n *elector, t *Term) error {
	return t.Trim(m.ctx, Sealed{Seq: n.segment.Seq, Epoch: n.segment.Epoch, Chain: n.segment.Chain})
}

// send makes a request pending. The errors that it ignores are errCaptured.
func (m *election) send(n *elector, kind requestKind, full bool) {
	switch kind {
	case voteKind:
		_, _ = m.shard.main.Do(m.ctx, m.shard.campaignTxn(Candidate{NodeID: n.id}, n.lease, n.applied, n.sealed, n.judged))
	case renewalKind:
		m.kv.full, n.asked = full, electionNow
		m.inTerm(n, func(t *Term) { _, _ = t.keeper.writeRenewal(m.ctx) })
	case appendKind:
		n.appendFrom = n.sealed
		m.inTerm(n, func(t *Term) {
			_, txn := nextAppend(t)
			_, _ = m.shard.main.Do(m.ctx, txn)
		})
	case trimKind:
		n.trimFrom = n.sealed
		m.inTerm(n, func(t *Term) { _ = m.trim(n, t) })
	case signatureKind:
		leases := (&keeper{lease: n.lease, leaving: n.leaving}).leases()
		_ = m.shard.endTerm(m.ctx, leases[0], n.renewal)
		if n.leaving = 0; len(leases) == 1 {
			n.electorTerm = electorTerm{}
		}
	}
	if m.capture(n, kind); n.pending[kind] == nil {
		m.t.Fatalf("%+v has sent no %v", n, kind)
	}
}

func (m *election) capture(n *elector, kind requestKind) {
	if txn := m.kv.captured; txn != nil {
		if m.weaken != nil {
			m.weaken(kind, txn, n.applied)
		}
		r := electionRequest{m.txnRequests.of(m.encode(txn), txn), kind, n.applied, n.epoch}
		n.pending[kind] = m.requests.of(r, &r)
	}
}

// receive takes the outcome of a pending request. A candidate reads s after an error.
func (m *election) receive(n *elector, kind requestKind, resp *electionResponse, s *electionStorage) {
	n.pending[kind], m.kv.response, m.kv.etcd = nil, resp, s
	switch kind {
	case voteKind:
		m.countVote(n, resp)
	case renewalKind:
		m.inTerm(n, func(t *Term) {
			record, err := t.keeper.writeRenewal(m.ctx)
			record.sent = m.shard.countFrom(n.asked)
			// The worst case is a former etcd leader, which confirms the keep-alive even of a revoked lease.
			_ = t.keeper.settle(answer{sent: record.sent}, nil, record, err) // returns err
		})
		n.asked = instant{}
	case appendKind:
		m.inTerm(n, func(t *Term) {
			if r, _ := nextAppend(t); resp.err == nil {
				r.sealed = n.appendFrom
				_, err := t.answered(m.ctx, r, (*clientv3.TxnResponse)(resp.txn))
				n.expect(err, wal.ErrFenced)
			}
		})
		n.appendFrom = sealedAt{}
	case trimKind:
		m.inTerm(n, func(t *Term) {
			if resp.err == nil {
				t.sealed = n.trimFrom
				n.expect(m.trim(n, t), wal.ErrFenced, rpctypes.Error(errCaptured))
				t.adopt(n.sealed)
			}
		})
		n.trimFrom = sealedAt{}
	}
}

// countVote is one turn of the loop in Shard.elect.
func (m *election) countVote(n *elector, resp *electionResponse) {
	var b ballot
	err := rpctypes.Error(resp.err)
	if err == nil {
		b, err = m.shard.ballotOf((*clientv3.TxnResponse)(resp.txn), 0)
	} else if !permanent(err) {
		b, err = m.shard.readBallot(m.ctx, n.applied)
	}
	switch {
	case err != nil:
	case b.elects(n.lease):
		n.deadline, err = m.shard.firstDeadline(b, n.applied, n.lease, electionNow)
		n.role, n.epoch, n.kept, n.written = rolePrimary, b.leader.Epoch, n.lease.sent, n.lease.sent
		n.judged, n.lease.sent = 0, instant{}
	default:
		n.judged, err = m.shard.mayVoteAgain(b, n.applied, n.judged)
	}
	switch {
	case err == nil:
		n.sealed = *b.sealed
	case refused(err):
		n.electorTerm = electorTerm{}
	default:
		n.expect(err, ErrLeaseLost, rpctypes.ErrLeaseNotFound)
		n.stepDown()
	}
}

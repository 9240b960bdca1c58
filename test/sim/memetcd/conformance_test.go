package memetcd

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestConformance runs one suite against this package and against a real etcd. Both must give the same
// answers, down to the revisions.
func TestConformance(t *testing.T) {
	seed, rounds := testenv.Seed(t, 1), testenv.Rounds(t, 400)
	var got []string
	bubble.Test(t, func(t *testing.T) {
		f, s := fabric.New(seed), New()
		defer f.Close()
		defer s.Stop()
		cli := s.Client(f.Host("client"))
		defer cli.Close()
		got = runSuite(t, cli, seed, rounds, func() (restore func()) {
			s.Stop()
			b := s.Backup()
			s.Start()
			return func() { s.Restore(b); s.Start() }
		})
	})

	etcd := stores.StartEtcd(t, 1, stores.EtcdOptions{})
	whileDown := func(do func()) {
		etcd.Kill(0)
		do()
		etcd.Restart(0)
		etcd.WaitReady(0)
	}
	want := runSuite(t, etcd.Client(t), seed, rounds, func() (restore func()) {
		var saved string
		whileDown(func() { saved = etcd.SaveData() })
		return func() { whileDown(func() { etcd.PutBack(saved) }) }
	})

	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("REDOUBT_TEST_SEED=%d, answer %d:\n got: %s\nwant: %s", seed, i, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		t.Errorf("%d answers, want %d", len(got), len(want))
	}
}

// suite records what an etcd answers.
type suite struct {
	t       *testing.T
	ctx     context.Context
	cli     *clientv3.Client
	leases  map[int64]int // numbered in the order of their grants, because ids differ
	answers []string
}

// runSuite returns the answers. backup restarts the server and copies its disks.
func runSuite(t *testing.T, cli *clientv3.Client, seed uint64, rounds int, backup func() (restore func())) []string {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	s := &suite{t: t, ctx: ctx, cli: cli, leases: map[int64]int{}}
	s.errors()
	s.leasesAndKeys()
	s.randomRequests(rand.New(rand.NewPCG(seed, 0)), rounds)
	s.watches()
	s.compaction()
	s.restore(backup)
	return s.answers
}

func (s *suite) note(what ...any) { s.answers = append(s.answers, fmt.Sprintln(what...)) }

func (s *suite) pairs(kvs ...*mvccpb.KeyValue) (text string) {
	for _, kv := range kvs {
		if kv != nil {
			text += fmt.Sprintf("{%s=%s created %d modified %d version %d lease %d}", kv.Key, kv.Value, kv.CreateRevision, kv.ModRevision, kv.Version, s.leases[kv.Lease])
		}
	}
	return text
}

func (s *suite) txnText(r *pb.TxnResponse) string {
	text := fmt.Sprint("succeeded: ", r.Succeeded)
	for _, op := range r.Responses {
		switch r := op.Response.(type) {
		case *pb.ResponseOp_ResponseRange:
			text += fmt.Sprint(" get ", r.ResponseRange.Count, r.ResponseRange.More, s.pairs(r.ResponseRange.Kvs...))
		case *pb.ResponseOp_ResponsePut:
			text += " put " + s.pairs(r.ResponsePut.PrevKv)
		case *pb.ResponseOp_ResponseDeleteRange:
			text += fmt.Sprint(" delete ", r.ResponseDeleteRange.Deleted, s.pairs(r.ResponseDeleteRange.PrevKvs...))
		case *pb.ResponseOp_ResponseTxn:
			text += " (" + s.txnText(r.ResponseTxn) + ")"
		}
	}
	return text
}

// do records the answer to an operation and returns its revision.
func (s *suite) do(op clientv3.Op) (rev int64) {
	r, err := s.cli.Do(s.ctx, op)
	var text string
	switch {
	case err != nil:
	case op.IsGet():
		rev, text = r.Get().Header.Revision, fmt.Sprint(r.Get().Count, r.Get().More, s.pairs(r.Get().Kvs...))
	case op.IsPut():
		rev, text = r.Put().Header.Revision, s.pairs(r.Put().PrevKv)
	case op.IsDelete():
		rev, text = r.Del().Header.Revision, fmt.Sprint(r.Del().Deleted, s.pairs(r.Del().PrevKvs...))
	default:
		rev, text = r.Txn().Header.Revision, s.txnText((*pb.TxnResponse)(r.Txn()))
	}
	s.note(string(op.KeyBytes()), "revision", rev, text, err)
	return rev
}

func (s *suite) all() (rev int64) { return s.do(clientv3.OpGet("", clientv3.WithPrefix())) }

func (s *suite) grant(ttl int64) clientv3.LeaseID {
	r, err := s.cli.Grant(s.ctx, ttl)
	if err != nil {
		s.t.Fatal(err)
	}
	s.leases[int64(r.ID)] = len(s.leases) + 1
	s.note("granted", r.TTL, r.Revision)
	return r.ID
}

// receive records so many events. How they are grouped into responses may differ.
func (s *suite) receive(ch clientv3.WatchChan, events int) {
	for events > 0 {
		r, ok := <-ch
		if !ok || r.Err() != nil {
			s.t.Fatalf("the watch ended %d events early: %v", events, r.Err())
		}
		for _, e := range r.Events {
			s.note("event", e.Type, s.pairs(e.Kv), s.pairs(e.PrevKv))
			events--
		}
	}
}

func txn(ops ...clientv3.Op) clientv3.Op { return clientv3.OpTxn(nil, ops, nil) }

func (s *suite) errors() {
	put := clientv3.OpPut("k", "v")
	gets := make([]clientv3.Op, maxTxnOps+1)
	for i := range gets {
		gets[i] = clientv3.OpGet("k")
	}
	for _, op := range []clientv3.Op{
		clientv3.OpPut("", "v"),
		clientv3.OpPut("k", "", clientv3.WithIgnoreValue()),
		clientv3.OpPut("k", strings.Repeat("v", maxRequestBytes+1)),
		txn(put, clientv3.OpPut("other", "v", clientv3.WithLease(12345))),
		txn(put, put),
		txn(put, clientv3.OpDelete("a", clientv3.WithRange("z"))),
		txn(put, clientv3.OpGet("k", clientv3.WithRev(100))),
		txn(gets...),
		txn(gets[1:]...),
		txn(put, txn(gets[2:]...)),
	} {
		s.do(op)
	}
	s.all()
}

func (s *suite) leasesAndKeys() {
	first, second := s.grant(600), s.grant(600)
	for _, key := range []string{"lease/a", "lease/b", "lease/moved", "lease/detached"} {
		s.do(clientv3.OpPut(key, "v", clientv3.WithLease(first)))
	}
	s.do(clientv3.OpPut("lease/a", "w", clientv3.WithIgnoreLease()))
	s.do(clientv3.OpPut("lease/detached", "w"))
	s.do(clientv3.OpTxn([]clientv3.Cmp{clientv3.Compare(clientv3.LeaseValue("lease/moved"), "=", first)},
		[]clientv3.Op{clientv3.OpPut("lease/moved", "", clientv3.WithIgnoreValue(), clientv3.WithLease(second))}, nil))
	for range 2 {
		kept, err := s.cli.KeepAliveOnce(s.ctx, first)
		s.note("kept", err == nil && kept.TTL == 600, err)
		left, err := s.cli.TimeToLive(s.ctx, first, clientv3.WithAttachedKeys())
		if err != nil {
			s.t.Fatal(err)
		}
		s.note("left", left.TTL > 0, left.GrantedTTL, len(left.Keys))
		_, err = s.cli.Revoke(s.ctx, first)
		s.note("revoked", err)
		s.all()
	}

	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	renewals, err := s.cli.KeepAlive(ctx, second)
	if err != nil {
		s.t.Fatal(err)
	}
	s.note("kept in the background", (<-renewals).TTL)

	began := time.Now()
	rev := s.do(clientv3.OpPut("lease/expires", "v", clientv3.WithLease(s.grant(5))))
	s.receive(s.cli.Watch(ctx, "lease/expires", clientv3.WithRev(rev+1)), 1)
	s.note("expired early:", time.Since(began) < 5*time.Second)
}

// randomRequests sends transactions and single operations on a few keys, and then replays their events.
func (s *suite) randomRequests(r *rand.Rand, rounds int) {
	first := s.all()
	g := generator{Rand: r, first: first, rev: first}
	for range rounds {
		g.unwritten = r.Perm(randomKeys)
		g.rev = max(g.rev, s.do(g.op(0)))
	}
	last := s.do(clientv3.OpPut("r/end", ""))
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	for resp := range s.cli.Watch(ctx, "r/", clientv3.WithPrefix(), clientv3.WithRev(first+1), clientv3.WithPrevKV()) {
		for _, e := range resp.Events {
			if s.note("event", e.Type, s.pairs(e.Kv), s.pairs(e.PrevKv)); e.Kv.ModRevision == last {
				return
			}
		}
	}
	s.t.Fatal("the watch ended")
}

const randomKeys = 8

type generator struct {
	*rand.Rand
	first, rev int64
	unwritten  []int // keys that the request may still write
}

func randomKey(i int) string { return fmt.Sprint("r/", i) }

func (g *generator) key() string     { return randomKey(g.IntN(randomKeys)) }
func (g *generator) value() string   { return fmt.Sprint(g.IntN(3)) }
func (g *generator) revision() int64 { return max(g.first, g.rev-g.Int64N(12)) }

// some picks each option with a probability of a third.
func (g *generator) some(options ...clientv3.OpOption) (picked []clientv3.OpOption) {
	for _, o := range options {
		if g.IntN(3) == 0 {
			picked = append(picked, o)
		}
	}
	return picked
}

func (g *generator) op(depth int) clientv3.Op {
	switch n := g.IntN(10); {
	case n < 4 && depth < 2:
		return clientv3.OpTxn(g.comparisons(), g.ops(depth+1), g.ops(depth+1))
	case n == 4 && depth == 0:
		return clientv3.OpDelete(g.key(), g.some(clientv3.WithRange(g.key()), clientv3.WithPrevKV())...)
	case n < 8 && len(g.unwritten) > 0:
		key := randomKey(g.unwritten[0])
		g.unwritten = g.unwritten[1:]
		if g.IntN(4) == 0 {
			return clientv3.OpDelete(key, g.some(clientv3.WithPrevKV())...)
		}
		return clientv3.OpPut(key, g.value(), g.some(clientv3.WithPrevKV())...)
	}
	// Only these two orders have no ties within a page.
	order := []clientv3.OpOption{clientv3.WithSort(clientv3.SortByKey, clientv3.SortDescend), clientv3.WithSort(clientv3.SortByModRevision, clientv3.SortAscend)}
	return clientv3.OpGet(g.key(), append(g.some(
		clientv3.WithLimit(2), clientv3.WithRev(g.revision()), clientv3.WithKeysOnly(), clientv3.WithMinModRev(g.revision()), order[g.IntN(2)],
	), []clientv3.OpOption{clientv3.WithRange(g.key()), clientv3.WithFromKey(), clientv3.WithFromKey(), clientv3.WithCountOnly()}[g.IntN(4)])...)
}

func (g *generator) ops(depth int) (ops []clientv3.Op) {
	for range g.IntN(4) {
		ops = append(ops, g.op(depth))
	}
	return ops
}

func (g *generator) comparisons() (all []clientv3.Cmp) {
	for range g.IntN(3) {
		result := []string{"=", "!=", "<", ">"}[g.IntN(4)]
		c := []clientv3.Cmp{
			clientv3.Compare(clientv3.Value(g.key()), result, g.value()),
			clientv3.Compare(clientv3.Version(g.key()), result, g.IntN(3)),
			clientv3.Compare(clientv3.CreateRevision(g.key()), result, 0),
			clientv3.Compare(clientv3.ModRevision(g.key()), result, g.revision()),
		}[g.IntN(4)]
		if g.IntN(4) == 0 {
			c = c.WithRange(g.key())
		}
		all = append(all, c)
	}
	return all
}

func (s *suite) watches() {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	rev := s.do(clientv3.OpPut("w/a", "before"))
	live := s.cli.Watch(ctx, "w/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	created := <-live
	s.note("created", created.Created, created.Header.Revision)
	future := s.cli.Watch(ctx, "w/a", clientv3.WithRev(rev+2))
	deletes := s.cli.Watch(ctx, "w/", clientv3.WithPrefix(), clientv3.WithFilterPut())
	s.do(clientv3.OpPut("w/a", "1"))
	s.do(txn(clientv3.OpPut("w/b", "2"), clientv3.OpPut("w/a", "2")))
	s.do(clientv3.OpDelete("w/", clientv3.WithPrefix()))
	s.do(clientv3.OpPut("elsewhere", ""))
	s.receive(live, 5)
	s.receive(future, 2)
	s.receive(deletes, 2)
	if err := s.cli.RequestProgress(ctx); err != nil {
		s.t.Fatal(err)
	}
	progress := <-live
	s.note("progress", progress.IsProgressNotify(), progress.Header.Revision)
	cancel()
	for range live {
	}
}

func (s *suite) compaction() {
	s.do(clientv3.OpPut("c", "1"))
	rev := s.do(clientv3.OpPut("c", "2"))
	s.do(clientv3.OpPut("c", "3"))
	for _, at := range []int64{rev + 2, rev, rev, rev - 1} {
		_, err := s.cli.Compact(s.ctx, at, clientv3.WithCompactPhysical())
		s.note("compact", at, err)
	}
	s.do(clientv3.OpGet("c", clientv3.WithRev(rev-1)))
	s.do(clientv3.OpGet("c", clientv3.WithRev(rev)))
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	s.receive(s.cli.Watch(ctx, "c", clientv3.WithRev(rev)), 2)
	for r := range s.cli.Watch(ctx, "c", clientv3.WithRev(rev-1)) {
		s.note("watch", r.Canceled, r.CompactRevision, r.Err())
	}
}

// restore goes back to a backup. An open watch stays silent until the revision is where it had been.
func (s *suite) restore(backup func() (restore func())) {
	raftTerm := func() uint64 {
		status, err := s.cli.Status(s.ctx, append(s.cli.Endpoints(), "")[0])
		if err != nil {
			s.t.Fatal(err)
		}
		s.note("status", status.Header.Revision, status.Leader == status.Header.MemberId, status.DbSizeInUse > 0)
		return status.RaftTerm
	}
	old := s.grant(600)
	s.do(clientv3.OpPut("b/kept", "1", clientv3.WithLease(old)))
	before := raftTerm()
	restore := backup()
	rev := s.all()
	s.note("a restart begins a raft term:", raftTerm() > before)

	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	watch := s.cli.Watch(ctx, "b/", clientv3.WithPrefix(), clientv3.WithRev(rev+1))
	lost := s.grant(600)
	s.do(clientv3.OpPut("b/lost", "1", clientv3.WithLease(lost)))
	s.do(clientv3.OpPut("b/kept", "2"))
	s.receive(watch, 2)

	restore()
	s.all()
	for _, id := range []clientv3.LeaseID{old, lost} {
		_, err := s.cli.KeepAliveOnce(s.ctx, id)
		s.note("kept", err)
	}
	for i := range 3 {
		s.do(clientv3.OpPut("b/new", fmt.Sprint(i)))
	}
	s.receive(watch, 1)
}

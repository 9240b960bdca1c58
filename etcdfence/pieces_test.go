package etcdfence

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
	format "github.com/redoubtdb/redoubt/wal/level"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

var errStoreDown = errors.New("object storage is down")

// outageSpill is an object store that fails, or hangs, until the test lets it work.
type outageSpill struct {
	memorySpill
	known, hangs atomic.Bool
	uploads      atomic.Int64
}

func (o *outageSpill) Unavailable() bool { return o.known.Load() }

func (o *outageSpill) Spill(ctx context.Context, e *wal.Entry) (wal.Ref, error) {
	if o.uploads.Add(1); o.hangs.Load() {
		<-ctx.Done()
		return wal.Ref{}, ctx.Err()
	}
	return o.memorySpill.Spill(ctx, e)
}

// outage is a shard with a primary, whose object store is down.
type outage struct {
	*env
	store  *outageSpill
	faults *faults
	s      *Shard
	term   *Term
}

// bigPayload takes bigPieces pieces.
var bigPayload = incompressible(1000)

const bigPieces = 6

func newOutage(t *testing.T, headLimit int64) *outage {
	o := &outage{env: newEnv(t), store: &outageSpill{memorySpill: memorySpill{objects: map[string][]byte{}, fail: errStoreDown}}}
	o.opts.Spill, o.opts.MaxInline, o.opts.HeadLimit = o.store, 400, headLimit
	o.init(Sealed{})
	o.faults = newFaults(t, o.cli)
	o.s = o.openWith(o.faults.cli)
	o.s.tune.spillStall = time.Hour
	o.term = o.campaign(o.s, "a", wal.Position{})
	return o
}

func nextInPieces(term *Term, payload string) *wal.Entry {
	e := next(term, payload)
	e.Level = format.Pieces
	return e
}

func (o *outage) appendBig() wal.Position {
	o.Helper()
	o.ok(o.term.Append(o.ctx(), nextInPieces(o.term, bigPayload)))
	return o.term.Tail()
}

func (o *outage) wantPieces(want int64) {
	o.Helper()
	resp, err := o.cli.Get(o.ctx(), o.s.k.pieces, clientv3.WithPrefix(), clientv3.WithCountOnly())
	o.ok(err)
	if resp.Count != want {
		o.Fatalf("etcd holds %d pieces, want %d", resp.Count, want)
	}
}

// wantCounted compares etcd's bytes with the count of a term and of a new reader.
func (o *outage) wantCounted(term *Term) {
	o.Helper()
	measured, err := o.open().HeadBytes(o.ctx())
	o.ok(err)
	if want := o.storedBytes(o.s); term.HeadBytes() != want || measured != want {
		o.Fatalf("etcd holds %d bytes, the term counts %d, a reader %d", want, term.HeadBytes(), measured)
	}
}

// before calls fn ahead of the n-th request of a kind, counted from 1.
func (o *outage) before(kind string, n int, fn func()) {
	o.faults.on(func(op string, send sendFunc) (clientv3.OpResponse, error) {
		if op == kind {
			if n--; n == 0 {
				fn()
			}
		}
		return send()
	})
}

// wantWaits checks that e is not stored until object storage returns, and is spilled then.
func (o *outage) wantWaits(e *wal.Entry) {
	o.Helper()
	done, uploads, pieces := make(chan error, 1), o.store.uploads.Load(), o.faults.sent("piece")
	go func() { done <- o.term.Append(o.ctx(), e) }()
	testenv.Eventually(o, testenv.Patience, "a second upload", func(context.Context) error {
		if o.store.uploads.Load() < uploads+2 && len(done) == 0 {
			return errors.New("not yet")
		}
		return nil
	})
	o.store.set(nil)
	o.ok(<-done)
	if sent := o.faults.sent("piece") - pieces; sent != 0 || len(o.store.objects) != 1 || !o.term.Valid() {
		o.Fatalf("%d pieces, %d objects, term: %v", sent, len(o.store.objects), o.term.Err())
	}
	o.wantCounted(o.term)
}

func TestPiecesReplaceTheSpill(t *testing.T) {
	for name, c := range map[string]struct {
		prepare         func(o *outage)
		uploads, pieces int64
	}{
		"upload works":  {func(o *outage) { o.store.set(nil) }, 1, 0},
		"upload fails":  {func(*outage) {}, 1, bigPieces},
		"upload stalls": {func(o *outage) { o.store.hangs.Store(true); o.s.tune.spillStall = 0 }, 1, bigPieces},
		"known outage":  {func(o *outage) { o.store.known.Store(true) }, 0, bigPieces},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOutage(t, 0)
			c.prepare(o)
			o.append(o.term, "one")
			o.appendBig()
			o.append(o.term, "three")
			o.wantLog("1:one", "2:"+bigPayload, "3:three")
			o.wantPieces(c.pieces)
			o.wantCounted(o.term)
			if got := o.store.uploads.Load(); got != c.uploads {
				t.Errorf("%d uploads, want %d", got, c.uploads)
			}
		})
	}
}

func TestOutageEndsAnUpload(t *testing.T) {
	o := newOutage(t, 0)
	o.store.hangs.Store(true)
	done := make(chan error, 1)
	go func() { done <- o.term.Append(o.ctx(), nextInPieces(o.term, bigPayload)) }()
	testenv.Eventually(t, testenv.Patience, "the upload", func(context.Context) error {
		if o.store.uploads.Load() == 0 {
			return errors.New("not yet")
		}
		return nil
	})
	o.store.known.Store(true)
	o.ok(<-done)
	o.wantPieces(bigPieces)
}

func TestNoPiecesBelowTheirLevel(t *testing.T) {
	o := newOutage(t, 0)
	e := next(o.term, bigPayload)
	e.Level = format.Pieces - 1
	o.wantWaits(e)
}

func TestPiecesRespectTheHeadLimit(t *testing.T) {
	measure := newOutage(t, 0)
	measure.appendBig()
	size := measure.term.HeadBytes()
	limited := func(limit int64) *outage {
		o := newOutage(t, 0)
		// Cluster names, which are part of every key, differ in length.
		o.s.o.HeadLimit = limit + int64(len(o.cluster)-len(measure.cluster))*(bigPieces+1)
		return o
	}
	exact := limited(size)
	exact.appendBig()
	if got := exact.storedBytes(exact.s); got != exact.term.HeadLimit() {
		t.Errorf("etcd holds %d bytes, want all %d", got, exact.term.HeadLimit())
	}
	exact.isErr(exact.term.Append(exact.ctx(), next(exact.term, "")), wal.ErrHeadFull)

	short := limited(size - 1)
	short.wantWaits(nextInPieces(short.term, bigPayload))
}

func TestPiecesRespectTheQuota(t *testing.T) {
	o := newOutage(t, 0)
	o.term.mu.Lock()
	o.term.space.Quota = 1000 // the faulty client cannot ask etcd, so this stays
	o.term.mu.Unlock()
	o.wantWaits(nextInPieces(o.term, bigPayload))
}

// An entry that fits into one request, but never into the head, must not wait forever.
func TestEntryLargerThanTheHeadIsSpilled(t *testing.T) {
	o := newOutage(t, 3000)
	o.s.o.MaxInline = DefaultMaxInline
	o.wantWaits(nextInPieces(o.term, incompressible(3000)))

	o.append(o.term, incompressible(1500))
	small := nextInPieces(o.term, bigPayload)
	o.isErr(o.term.AppendLeaving(o.ctx(), small, 400), wal.ErrHeadFull)
	o.trim(o.term, o.term.Tail())
	o.ok(o.term.AppendLeaving(o.ctx(), small, 400))
	if len(o.store.objects) != 1 {
		t.Errorf("%d objects: an entry that a trim makes room for was spilled", len(o.store.objects))
	}
}

func TestPiecesSurviveFaults(t *testing.T) {
	for name, fault := range map[string]func(sendFunc) (clientv3.OpResponse, error){
		"answer lost": answerLost, "request lost": requestLost, "sent twice": sentTwice,
		"etcd is full": func(sendFunc) (clientv3.OpResponse, error) { return clientv3.OpResponse{}, rpctypes.ErrNoSpace },
	} {
		t.Run(name, func(t *testing.T) {
			o := newOutage(t, 0)
			requests := 0
			o.faults.on(func(op string, send sendFunc) (clientv3.OpResponse, error) {
				if op != "piece" && op != "append" {
					return send()
				}
				if requests++; requests%2 == 1 {
					return fault(send)
				}
				return send()
			})
			o.appendBig()
			o.wantLog("1:" + bigPayload)
			o.wantPieces(bigPieces)
			o.wantCounted(o.term)
		})
	}
}

// An interrupted append continues in pieces, even if object storage is back by then.
func TestInterruptedPiecesAreResumed(t *testing.T) {
	o := newOutage(t, 0)
	ctx, cancel := context.WithCancel(o.ctx())
	defer cancel()
	o.faults.once("piece", func(send sendFunc) (clientv3.OpResponse, error) {
		cancel()
		return answerLost(send)
	})
	e := nextInPieces(o.term, bigPayload)
	o.isErr(o.term.Append(ctx, e), context.Canceled)
	o.isErr(o.term.Append(o.ctx(), next(o.term, "another")), wal.ErrChain)
	o.store.set(nil)
	o.ok(o.term.Append(o.ctx(), e))
	o.wantLog("1:" + bigPayload)
	o.wantCounted(o.term)
}

func TestPiecesAreTrimmedWithTheirEntry(t *testing.T) {
	o := newOutage(t, 0)
	var late []sendFunc
	o.faults.on(func(op string, send sendFunc) (clientv3.OpResponse, error) {
		if op == "piece" {
			late = append(late, send)
		}
		return send()
	})
	replay := func(when string) {
		t.Helper()
		for i, send := range late {
			if resp, err := send(); err != nil || resp.Txn().Succeeded {
				t.Fatalf("%s, delayed piece %d was stored, or failed with %v", when, i, err)
			}
		}
	}
	first, second := o.appendBig(), o.appendBig()
	replay("after the commit")
	o.trim(o.term, first)
	replay("after a trim")
	o.wantPieces(bigPieces)
	o.wantLog("2:" + bigPayload)
	o.wantCounted(o.term)
	o.trim(o.term, second)
	replay("after the last trim")
	o.wantPieces(0)
	o.wantCounted(o.term)
}

func TestNextPrimaryDeletesOrphans(t *testing.T) {
	for name, c := range map[string]struct {
		kind string
		n    int
	}{"between pieces": {"piece", 3}, "before the first piece": {"piece", 1}, "before the entry": {"append", 1}} {
		t.Run(name, func(t *testing.T) {
			o := newOutage(t, 0)
			kept := o.appendBig()
			var successor *Term
			o.before(c.kind, c.n, func() {
				o.ok(o.open().RevokeLeader(o.ctx(), "a"))
				successor = o.campaign(o.open(), "b", kept)
			})
			o.isErr(o.term.Append(o.ctx(), nextInPieces(o.term, bigPayload)), wal.ErrFenced)
			o.wantPieces(bigPieces)
			o.wantCounted(successor)

			shorter := bigPayload[:450]
			o.ok(successor.Append(o.ctx(), nextInPieces(successor, shorter)))
			o.wantLog("1:"+bigPayload, "2:"+shorter)
			o.wantCounted(successor)
		})
	}
}

// If etcd is restored from a backup between two requests, the entry must not be committed.
func TestLostPieceEndsTheTerm(t *testing.T) {
	for kind, lost := range map[string]int{"piece": 1, "append": bigPieces - 1} {
		t.Run(kind, func(t *testing.T) {
			o := newOutage(t, 0)
			o.before(kind, map[string]int{"piece": 3, "append": 1}[kind], func() {
				_, err := o.cli.Delete(o.ctx(), o.s.k.piece(1, lost))
				o.ok(err)
			})
			o.isErr(o.term.Append(o.ctx(), nextInPieces(o.term, bigPayload)), ErrDiverged)
			o.wantLog()
		})
	}
}

func TestFollowerJoinsPieces(t *testing.T) {
	o := newOutage(t, 0)
	o.appendBig() // read from the head
	o.opts.Spill = nil
	replica, r := o.open(), &recorder{}
	replica.tune.pageBytes = 450 // several pages
	stop := o.follow(replica, wal.Position{}, r)
	r.awaitTail(t, 1)
	tail := o.appendBig() // delivered by the watch
	r.awaitTail(t, 2)
	o.isErr(stop(), context.Canceled)
	if got, want := r.entries(), []string{"1:" + bigPayload, "2:" + bigPayload}; fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("delivered %q", got)
	}
	o.ok(HeadScanner{o.term}.ScanHead(o.ctx(), 1, 2, func(e *wal.Entry, encoded []byte, _ int) error {
		if string(e.Payload) != bigPayload || encoded != nil {
			t.Errorf("ScanHead passes on the reference to the pieces of entry %d", e.Seq)
		}
		return nil
	}))
	var stored int64
	o.ok(replica.ReadHead(o.ctx(), 1, 2, func(_ *wal.Entry, n int) error { stored += int64(n); return nil }))
	if want := o.storedBytes(o.s); stored != want {
		t.Errorf("ReadHead reports %d bytes, etcd holds %d", stored, want)
	}
	o.ok(o.term.Resign(o.ctx()))
	o.wantCounted(o.campaign(replica, "b", tail))
}

func TestPiecesChangeUnderAReader(t *testing.T) {
	remove := func(o *outage, key string) {
		_, err := o.cli.Delete(o.ctx(), key)
		o.ok(err)
	}
	for want, change := range map[error]func(o *outage){
		ErrTrimmed:     func(o *outage) { o.trim(o.term, o.term.Tail()) },
		ErrDiverged:    func(o *outage) { remove(o, o.s.k.entry(1)) },
		wal.ErrCorrupt: func(o *outage) { remove(o, o.s.k.piece(1, 2)) },
	} {
		o := newOutage(t, 0)
		o.appendBig()
		f := newFaults(t, o.cli)
		f.once("read", func(send sendFunc) (clientv3.OpResponse, error) {
			defer change(o)
			return send()
		})
		o.isErr(o.openWith(f.cli).ReadHead(o.ctx(), 1, 1, func(*wal.Entry, int) error { return nil }), want)
	}
}

func TestRebuildTreatsPiecesLikeTheirEntries(t *testing.T) {
	o := newOutage(t, 0)
	o.appendBig()
	o.ok(o.term.Resign(o.ctx()))
	rebuild := func(next Sealed) {
		was, err := o.s.State(o.ctx())
		o.ok(err)
		next.EpochBase = was.Sealed.EpochBase + was.Revision
		o.ok(o.s.Rebuild(o.ctx(), was, next))
	}
	rebuild(Sealed{})
	o.wantLog("1:" + bigPayload)
	rebuild(Sealed{Seq: 9, Epoch: 1, Chain: 7})
	o.wantPieces(0)
}

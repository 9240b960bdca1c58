package etcdfence

import (
	"context"
	"errors"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/wal"
)

// begin puts entries in flight after the term's tail, and returns their second halves.
func (e *env) begin(term *Term, payloads ...string) (finish []func() error, last wal.Position) {
	e.Helper()
	last = term.Tail()
	for _, p := range payloads {
		entry := last.Next(wal.KindEffects, term.Epoch(), 0, []byte(p))
		f, err := term.Begin(e.ctx(), entry)
		e.ok(err)
		finish, last = append(finish, f), entry.Position()
	}
	return finish, last
}

func TestOvertakingAppendStoresNothing(t *testing.T) {
	e := newEnv(t)
	f := newFaults(t, e.cli)
	s := e.init(Sealed{})
	term := e.campaign(e.openWith(f.cli), "a", wal.Position{})
	finish, last := e.begin(term, "one", "two")
	refused := make(chan bool)
	f.once("append", func(send sendFunc) (clientv3.OpResponse, error) {
		resp, err := send()
		refused <- err == nil && !resp.Txn().Succeeded
		return resp, err
	})
	second := make(chan error)
	go func() { second <- finish[1]() }()
	if !<-refused {
		t.Fatal("the second entry was stored before the first")
	}
	e.wantLog()
	e.ok(finish[0]())
	e.ok(<-second)
	e.wantLog("1:one", "2:two")
	if term.Tail() != last || term.HeadBytes() != e.storedBytes(s) || term.EntrySize(1)+term.EntrySize(2) != term.HeadBytes() {
		t.Errorf("tail %v, want %v; %d bytes counted, %d stored", term.Tail(), last, term.HeadBytes(), e.storedBytes(s))
	}
}

func TestLaterAppendConfirmsEarlierOne(t *testing.T) {
	e := newEnv(t)
	f := newFaults(t, e.cli)
	e.init(Sealed{})
	term := e.campaign(e.openWith(f.cli), "a", wal.Position{})
	finish, last := e.begin(term, "one", "two")
	f.once("append", func(send sendFunc) (clientv3.OpResponse, error) {
		_, err := send()
		e.ok(err)
		e.ok(finish[1]())
		e.trim(term, last)
		return send() // a duplicate, whose refusal finds the entry trimmed
	})
	e.ok(finish[0]())
	e.append(term, "three")
	e.wantLog("3:three")
}

// The order of values stands in for a comparison of their prefix, so the other entry sorts on either side.
func TestAppendNeedsItsOwnPredecessor(t *testing.T) {
	for _, stamp := range []int64{1, 3} {
		e := newEnv(t)
		s := e.init(Sealed{})
		term := e.campaign(s, "a", wal.Position{})
		e.ok(term.Append(e.ctx(), wal.Position{}.Next(wal.KindEffects, term.Epoch(), 2, nil)))
		_, err := e.cli.Put(e.ctx(), s.k.entry(1), string(wal.Encode(nil, wal.Position{}.Next(wal.KindEffects, term.Epoch(), stamp, []byte("other")))))
		e.ok(err)
		e.isErr(term.Append(e.ctx(), next(term, "two")), ErrDiverged)
		e.wantLog("1:other")
	}
}

func TestHeadLimitCountsEntriesInFlight(t *testing.T) {
	e := newEnv(t)
	s := e.init(Sealed{})
	e.opts.HeadLimit = 2 * s.k.entrySize(len(wal.Encode(nil, wal.Position{}.Next(wal.KindEffects, 1, 0, []byte("x")))))
	term := e.campaign(e.open(), "a", wal.Position{})
	finish, last := e.begin(term, "1", "2")
	_, err := term.Begin(e.ctx(), last.Next(wal.KindEffects, term.Epoch(), 0, []byte("3")))
	e.isErr(err, wal.ErrHeadFull)
	e.ok(errors.Join(finish[0](), finish[1]()))
	e.wantLog("1:1", "2:2")
}

func TestLargeEntryWaitsForEntriesInFlight(t *testing.T) {
	e := newEnv(t)
	spill := &memorySpill{objects: map[string][]byte{}}
	e.opts.Spill, e.opts.MaxInline = spill, 200
	term := e.campaign(e.init(Sealed{}), "a", wal.Position{})
	finish, last := e.begin(term, "small")
	big := last.Next(wal.KindEffects, term.Epoch(), 0, []byte(incompressible(5000)))
	impatient, cancel := context.WithCancel(e.ctx())
	cancel()
	_, err := term.Begin(impatient, big)
	if !errors.Is(err, context.Canceled) || len(spill.objects) != 0 {
		t.Fatalf("%d objects were uploaded before the entry in flight was confirmed: %v", len(spill.objects), err)
	}
	appended := make(chan error)
	go func() { appended <- term.Append(t.Context(), big) }()
	e.ok(finish[0]())
	e.ok(<-appended)
	e.wantLog("1:small", "2:"+string(big.Payload))
}

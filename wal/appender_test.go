package wal

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
)

// gatedWriter is a Writer whose every append waits for the test's answer.
type gatedWriter struct {
	began  chan *Entry
	answer chan error
}

func newGatedWriter() *gatedWriter {
	return &gatedWriter{began: make(chan *Entry), answer: make(chan error)}
}

func (w *gatedWriter) Append(ctx context.Context, e *Entry) error {
	c := *e
	c.Payload = append([]byte(nil), e.Payload...)
	select {
	case w.began <- &c:
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-w.answer:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func add(t *testing.T, a *Appender, args ...string) uint64 {
	t.Helper()
	seq, err := a.Add(unit(0, args...))
	if err != nil {
		t.Fatal(err)
	}
	return seq
}

func TestGroupCommit(t *testing.T) {
	w := newGatedWriter()
	tail := Position{Seq: 10, Epoch: 5, Chain: 77}
	var committed []uint64
	a := NewAppender(w, 5, tail, AppenderConfig{Committed: func(p Position) { committed = append(committed, p.Seq) }})
	defer a.Close()

	if seq := add(t, a, "SET", "a", "1"); seq != 11 {
		t.Fatalf("first unit got seq %d", seq)
	}
	first := <-w.began
	for i := range 3 { // while 11 is in flight, all of these share 12
		if seq := add(t, a, "SET", "b", fmt.Sprint(i)); seq != 12 {
			t.Fatalf("unit %d got seq %d", i, seq)
		}
	}
	if a.Committed() != 10 || a.Executed() != 12 {
		t.Fatalf("committed %d executed %d before the first answer", a.Committed(), a.Executed())
	}
	w.answer <- nil
	second := <-w.began
	if err := tail.Check(first); err != nil {
		t.Fatal(err)
	}
	if err := first.Position().Check(second); err != nil {
		t.Fatal(err)
	}
	if got := effects(t, second.Payload); len(got) != 3 || got[2] != "[0 SET b 2]" {
		t.Fatalf("second entry holds %q", got)
	}
	w.answer <- nil
	if err := a.Drain(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := a.Close(); err != nil {
		t.Fatal(err)
	}
	if fmt.Sprint(committed) != "[11 12]" || a.Tail() != second.Position() || a.QueuedBytes() != 0 {
		t.Fatalf("committed %v, tail %v, queued %d", committed, a.Tail(), a.QueuedBytes())
	}
}

// Invariant 6: a unit is in one entry, whatever its size.
func TestUnitIsNeverSplit(t *testing.T) {
	w := newGatedWriter()
	a := NewAppender(w, 1, Position{}, AppenderConfig{MaxBatch: 40})
	defer a.Close()
	add(t, a, "SET", "a", "1")
	<-w.began
	big := &Unit{}
	for i := range 20 {
		big.Add(0, []byte("SET"), []byte(fmt.Sprint("key", i)), []byte("value"))
	}
	want := []uint64{2, 3, 4}
	got := []uint64{add(t, a, "SET", "b", "2")}
	seq, err := a.Add(big)
	if err != nil {
		t.Fatal(err)
	}
	got = append(got, seq, add(t, a, "SET", "c", "3"))
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("seqs %v, want %v", got, want)
	}
	for _, units := range []int{1, 1, 1} {
		w.answer <- nil
		if e := <-w.began; len(effects(t, e.Payload)) != units {
			t.Fatalf("entry %d holds %d units", e.Seq, len(effects(t, e.Payload)))
		}
	}
	w.answer <- nil
}

func TestFencedAppenderEnds(t *testing.T) {
	w := newGatedWriter()
	a := NewAppender(w, 1, Position{}, AppenderConfig{Committed: func(Position) { t.Error("committed") }})
	add(t, a, "SET", "a", "1")
	<-w.began
	seq := add(t, a, "SET", "b", "2")
	w.answer <- ErrFenced
	<-a.Done()
	if err := a.WaitCommitted(t.Context(), seq); !errors.Is(err, ErrFenced) {
		t.Fatalf("waiting for a lost entry: %v", err)
	}
	if err := a.WaitCommitted(t.Context(), add(t, a, "SET", "c", "3")); !errors.Is(err, ErrFenced) {
		t.Fatalf("waiting for a unit that was added after the fence: %v", err)
	}
	for range 2 {
		if err := a.Close(); !errors.Is(err, ErrFenced) {
			t.Fatalf("Close: %v", err)
		}
	}
	if _, err := a.Add(unit(0, "SET", "d", "4")); !errors.Is(err, ErrFenced) {
		t.Fatalf("Add after Close: %v", err)
	}
}

func TestFullHeadIsRetriedWithTheSameEntry(t *testing.T) {
	w := newGatedWriter()
	a := NewAppender(w, 1, Position{}, AppenderConfig{})
	defer a.Close()
	add(t, a, "SET", "a", "1")
	first := <-w.began
	for range 3 {
		w.answer <- fmt.Errorf("put: %w", ErrHeadFull)
		if again := <-w.began; again.Position() != first.Position() {
			t.Fatalf("retried %v as %v", first.Position(), again.Position())
		}
	}
	w.answer <- nil
	if err := a.Drain(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// memoryWriter commits at once and keeps the chain honest.
type memoryWriter struct {
	mu  sync.Mutex
	at  Position
	got []string
	err error
}

func (w *memoryWriter) Append(_ context.Context, e *Entry) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.at.Check(e); err != nil {
		w.err = err
		return err
	}
	w.at = e.Position()
	return EachUnit(e.Payload, func(u []Effect) error {
		w.got = append(w.got, string(u[0].Args[1]))
		return nil
	})
}

func TestConcurrentAddsKeepOrderAndAreComplete(t *testing.T) {
	w := &memoryWriter{}
	a := NewAppender(w, 1, Position{}, AppenderConfig{MaxBatch: 100})
	const writers, each = 8, 200
	var engine sync.Mutex // order of Add is the order of execution, as in the node
	var want []string
	var wg sync.WaitGroup
	for i := range writers {
		wg.Add(1)
		go func() {
			defer wg.Done()
			for j := range each {
				engine.Lock()
				key := fmt.Sprint(i, "-", j)
				want = append(want, key)
				seq, err := a.Add(unit(0, "SET", key))
				engine.Unlock()
				if err != nil {
					t.Error(err)
				} else if err := a.WaitCommitted(t.Context(), seq); err != nil {
					t.Error(err)
				}
			}
		}()
	}
	wg.Wait()
	if err := a.Close(); err != nil {
		t.Fatal(err)
	}
	if fmt.Sprint(w.got) != fmt.Sprint(want) {
		t.Fatalf("log order differs from execution order (%v)", w.err)
	}
}

// A long queue takes little more memory than its bytes, whatever the sizes of its units.
func TestLongQueueIsCompact(t *testing.T) {
	a := &Appender{open: &batch{}, cfg: AppenderConfig{Now: time.Now, MaxBatch: 4096, Stored: func(int) int64 { return 0 }}} // no sender
	for i := range 40 * longQueue {
		var u Unit
		u.Add(0, make([]byte, i%2*4200))
		if _, err := a.Add(&u); err != nil {
			t.Fatal(err)
		}
	}
	var held int64
	for _, b := range a.full {
		held += int64(cap(b.payload))
	}
	if queued := a.QueuedBytes(); held > queued*3/2 {
		t.Errorf("%d bytes are held for %d", held, queued)
	}
}

func TestStallIsTheTimeWithoutACommit(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		w := newGatedWriter()
		a := NewAppender(w, 1, Position{}, AppenderConfig{})
		defer a.Close()
		wantAfterASecond := func(want time.Duration) {
			t.Helper()
			time.Sleep(time.Second)
			if got := a.StalledFor().Round(time.Second); got != want {
				t.Fatalf("stalled for %v, want %v", got, want)
			}
		}
		wantAfterASecond(0)
		add(t, a, "SET", "a", "1")
		<-w.began
		wantAfterASecond(time.Second)
		add(t, a, "SET", "b", "2")
		wantAfterASecond(2 * time.Second)
		w.answer <- nil
		<-w.began
		wantAfterASecond(time.Second)
		w.answer <- nil
		wantAfterASecond(0)
	})
}

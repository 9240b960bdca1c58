package wal

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// A fate is how far the appends of one epoch get: so many are begun, of which so many are stored, of which so many
// are confirmed. The next one waits for room.
type fate struct{ begun, stored, confirmed int }

func fates(entries int) (all []fate) {
	for begun := range entries + 1 {
		for stored := range begun + 1 {
			for confirmed := range stored + 1 {
				all = append(all, fate{begun, stored, confirmed})
			}
		}
	}
	return all
}

// fatedLog is a Pipeline whose appends meet a fate.
type fatedLog struct {
	mu      sync.Mutex
	fate    fate
	count   int // in this epoch
	entries []*Entry
}

func (l *fatedLog) Append(context.Context, *Entry) error { panic("a Pipeline is used through Begin") }

func (l *fatedLog) Begin(ctx context.Context, e *Entry) (func() error, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.count == l.fate.begun {
		return nil, ErrHeadFull
	}
	if l.count++; l.count <= l.fate.stored {
		stored := *e
		stored.Payload = bytes.Clone(e.Payload)
		l.entries = append(l.entries, &stored)
	}
	if l.count <= l.fate.confirmed {
		return func() error { return nil }, nil
	}
	return func() error { <-ctx.Done(); return ErrFenced }, nil
}

// An interlude is what happens between two epochs of the writer.
type interlude int

const (
	reelected interlude = iota
	openingLost
	openingUnconfirmed
	overtaken
	interludes
)

// interleave executes writes, and loses one epoch after another until all are committed or another writer has appended.
func interleave(values []string, epochs []fate, between interlude) error {
	log := &fatedLog{fate: epochs[0]}
	var now atomic.Int64
	cfg := AppenderConfig{InFlight: len(values), MaxBatch: MaxPayload, Now: func() time.Time { return time.UnixMilli(now.Load()) }}
	a := NewAppender(log, 1, Position{}, cfg)
	for i, v := range values {
		now.Store(int64(i + 1))
		if _, err := a.Add(unit(0, "RPUSH", "list", v)); err != nil {
			return err
		}
		if i < len(values)-1 { // the last may stay open
			a.EndEntry()
		}
		time.Sleep(time.Second)
	}
	epoch, everything := int64(1), fate{len(values), len(values), len(values)}
	for _, next := range append(slices.Clone(epochs[1:]), everything, everything) {
		time.Sleep(time.Second)
		synctest.Wait()
		u := a.Suspend()
		now.Add(1000)
		follow := func() bool {
			at, _ := u.Tail()
			return !slices.ContainsFunc(log.entries[at.Seq:], func(e *Entry) bool { return !u.Match(e) })
		}
		if !follow() {
			return fmt.Errorf("an own entry was not recognized in epoch %d", epoch)
		}
		if u.Len() == 0 {
			break
		}
		switch epoch += 2; between {
		case openingLost:
			u.Opening(epoch-1, "self")
		case openingUnconfirmed:
			log.entries = append(log.entries, u.Opening(epoch-1, "self"))
			follow()
		case overtaken:
			at, _ := u.Tail()
			if u.Opening(epoch-1, "self"); u.Match(at.Next(KindEpochOpened, epoch, now.Load(), []byte("other"))) {
				return fmt.Errorf("another writer's entry after %v was taken for an own one", at)
			}
			return nil
		}
		log.entries, log.fate, log.count = append(log.entries, u.Opening(epoch, "self")), next, 0
		follow()
		a = u.Resume(log, cfg)
	}
	return checkFinished(log.entries, values)
}

// checkFinished requires a valid log with each write once and in order. Write i was executed at time i, and
// the log's time must be that of its last write.
func checkFinished(entries []*Entry, values []string) error {
	var at Position
	var got []string
	for _, e := range entries {
		err := at.Check(e)
		if at = e.Position(); err == nil && e.Kind == KindEffects {
			err = EachUnit(e.Payload, func(effects []Effect) error {
				got = append(got, string(effects[0].Args[2]))
				return nil
			})
		}
		if err != nil {
			return err
		}
		if e.Time != int64(len(got)) {
			return fmt.Errorf("the %v entry after %d writes has the time %d", e.Kind, len(got), e.Time)
		}
	}
	if !slices.Equal(got, values) {
		return fmt.Errorf("the log has the writes %.8q", got)
	}
	return nil
}

func TestUnfinishedInterleavings(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		values := []string{"a", "b", "c"}
		for _, first := range fates(len(values)) {
			for _, second := range fates(len(values) - first.stored) {
				for _, third := range fates(len(values) - first.stored - second.stored) {
					for between := range interludes {
						if err := interleave(values, []fate{first, second, third}, between); err != nil {
							t.Fatalf("%+v, %+v, %+v, interlude %d: %v", first, second, third, between, err)
						}
					}
				}
			}
		}
	})
}

func TestUnfinishedLargeUnits(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		values := []string{strings.Repeat("a", large.From), strings.Repeat("b", large.From), "c"}
		if err := interleave(values, []fate{{}, {begun: 1}}, reelected); err != nil {
			t.Fatal(err)
		}
	})
}

func TestOnlyRemainingEntriesAreOverdue(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		log, now := &fatedLog{fate: fate{begun: 1, stored: 1}}, time.Now()
		a := NewAppender(log, 1, Position{}, AppenderConfig{})
		addDue := func(deadline time.Time) {
			u := unit(0, "LPOP", "jobs")
			u.Deadline = deadline
			if _, err := a.Add(u); err != nil {
				t.Fatal(err)
			}
		}
		addDue(now)
		synctest.Wait()
		for _, deadline := range []time.Time{now.Add(time.Hour), now.Add(time.Minute), {}, now.Add(time.Hour)} {
			addDue(deadline)
		}

		u := a.Suspend()
		if !u.Overdue(now) {
			t.Error("the entry in flight is not overdue")
		}
		if !u.Match(log.entries[0]) || u.Overdue(now.Add(time.Second)) {
			t.Error("a committed entry still counts")
		}
		if !u.Overdue(now.Add(time.Minute)) {
			t.Error("an entry does not have the earliest deadline of its units")
		}
	})
}

package s3segments

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

func TestAdvancing(t *testing.T) {
	t.Parallel()
	cfg := startS3(t)
	for name, c := range map[string]struct {
		change func(*Sealer)
		want   bool
	}{
		"at work":             {func(*Sealer) {}, true},
		"less than a segment": {func(s *Sealer) { s.backlog.bytes-- }, false},
		"failed":              {func(s *Sealer) { s.failed = errInjected }, false},
		"stopped":             {func(s *Sealer) { s.stopped = wal.ErrFenced }, false},
		"takes long":          {func(s *Sealer) { s.movedAt = s.movedAt.Add(-time.Hour) }, false},
	} {
		s := NewSealer(SealerConfig{Shard: NewShard(openStore(t, cfg), 0), Size: 2000})
		s.limits.patience, s.backlog.bytes, s.movedAt = time.Hour, 2000, time.Now()
		c.change(s)
		if got := s.Advancing(); got != c.want {
			t.Errorf("%s: advancing is %v", name, got)
		}
	}
}

// A Sealer that has rested for long is waited for from the commit that makes a segment due.
func TestAdvancingAfterARest(t *testing.T) {
	t.Parallel()
	s := NewSealer(SealerConfig{Shard: NewShard(openStore(t, startS3(t)), 0), Size: 2000})
	s.limits.patience, s.idle, s.movedAt = time.Hour, true, time.Now().Add(-2*time.Hour)
	tell(s, history(wal.Position{}, 1, 10, small)...)
	if !s.Advancing() {
		t.Error("the rest counts as the segment's time")
	}
}

func TestAllowance(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ got, want allowance }{
		"half of a segment":          {allowance(0).afterSegment(100), 50},
		"is not saved up":            {allowance(30).afterSegment(100), 50},
		"pays a debt first":          {allowance(-70).afterSegment(100), -20},
		"is used up":                 {allowance(50).afterCommit(20, true), 30},
		"is overdrawn":               {allowance(50).afterCommit(120, true), -70},
		"is used up, though unpaced": {allowance(50).afterCommit(20, false), 30},
		"no debt comes of an outage": {allowance(50).afterCommit(120, false), 0},
		"no debt outlasts an outage": {allowance(-70).afterCommit(1, false), 0},
	} {
		if c.got != c.want {
			t.Errorf("%s: %d, want %d", name, c.got, c.want)
		}
	}
}

// watchedHead tells when the head is read beyond its first entry.
type watchedHead struct {
	*head
	readOn func()
}

func (h watchedHead) ReadHead(ctx context.Context, from, to uint64, fn func(*wal.Entry, int) error) error {
	if from > 1 {
		h.readOn()
	}
	return h.head.ReadHead(ctx, from, to, fn)
}

// The next segment is built while the first is on its way, and the log is whole if that one fails then.
func TestBuildsAhead(t *testing.T) {
	t.Parallel()
	for _, failure := range []error{nil, errInjected} {
		cfg := startS3(t)
		entries := history(wal.Position{}, 1, 30, small)
		h, read := newHead(t, cfg, entries), make(chan struct{})
		h.fail = []error{failure}
		h.before = func(wal.Position) {
			select {
			case <-read:
			case <-time.After(testenv.Patience):
				t.Error("the second segment waits for the first")
			}
		}
		s := NewSealer(SealerConfig{Shard: NewShard(openStore(t, cfg), 0), Head: watchedHead{h, sync.OnceFunc(func() { close(read) })}, Epoch: 1, Size: 2000})
		tell(s, entries...)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = s.Run(ctx) })
		t.Cleanup(func() { cancel(); running.Wait() })
		for i := 1; i <= 3; i++ {
			if p := h.next(t); p != entries[i*10-1].Position() {
				t.Fatalf("segment %d ends with %v", i, p)
			}
		}
	}
}

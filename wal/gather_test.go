package wal

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestGatherFor(t *testing.T) {
	for _, c := range []struct {
		name         string
		queued, full int
		latency      time.Duration
		want         time.Duration
	}{
		{"nothing is queued", 0, 0, time.Millisecond, 0},
		{"a batch is full", 3, 1, time.Millisecond, 0},
		{"quick appends", 3, 0, 100 * time.Microsecond, 50 * time.Microsecond},
		{"slow appends", 3, 0, time.Millisecond, time.Millisecond / 2},
		{"very slow appends", 3, 0, time.Minute, gatherMax},
	} {
		if got := gatherFor(c.queued, c.full, c.latency); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

// Those who were just answered are waited for, as long as there is something to
// append anyway, and not a moment longer than it takes them to come.
func TestGather(t *testing.T) {
	w := newGatedWriter()
	a := NewAppender(w, 1, Position{}, AppenderConfig{})
	defer a.Close()
	add(t, a, "SET", "in flight", "1")
	<-w.began
	add(t, a, "SET", "queued", "1")
	done := make(chan struct{})
	go func() {
		defer close(done)
		a.waitUnits(t.Context(), 3, time.Hour)
	}()
	add(t, a, "SET", "back", "1")
	add(t, a, "SET", "back", "2")
	<-done
	a.waitUnits(t.Context(), 1000, time.Nanosecond) // they do not come: it ends all the same
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	a.waitUnits(canceled, 1000, time.Hour)
}

// Who gathers is woken by the last unit that it waits for, or by a batch that is full, and by nothing before.
func TestGatherIsWokenOnce(t *testing.T) {
	for name, last := range map[string][]string{
		"enough have come": {"1", "1"},
		"a batch is full":  {strings.Repeat("v", 1<<10)},
		"a large unit":     {strings.Repeat("v", large.From)},
	} {
		t.Run(name, func(t *testing.T) {
			w := newGatedWriter()
			a := NewAppender(w, 1, Position{}, AppenderConfig{MaxBatch: 1 << 10})
			defer a.Close()
			add(t, a, "SET", "in flight", "1")
			<-w.began
			a.await(3)
			add(t, a, "SET", "queued", "1")
			for _, value := range last {
				if len(a.wake) > 0 {
					t.Fatal("woken early")
				}
				add(t, a, "SET", "back", value)
			}
			if len(a.wake) == 0 {
				t.Fatal("not woken")
			}
		})
	}
}

// A wait that has run out leaves nothing behind: a single write is appended afterwards.
func TestWriteAfterGatheringInVain(t *testing.T) {
	w := newGatedWriter()
	a := NewAppender(w, 1, Position{}, AppenderConfig{})
	defer a.Close()
	a.waitUnits(t.Context(), 1000, time.Nanosecond)
	add(t, a, "SET", "alone", "1")
	select {
	case <-w.began:
	case <-time.After(testenv.Patience):
		t.Fatal("the write is not appended")
	}
}

func TestPatience(t *testing.T) {
	const quick = slowAppend / 2
	var p patience
	// leftOut is how many waits are left out after one for 8 units.
	leftOut := func(came int) (n int) {
		for p.note(came, 8); !p.waits(quick); n++ {
			if !p.waits(slowAppend) {
				t.Fatal("no wait after a slow append")
			}
		}
		return n
	}
	var got []int
	for _, came := range []int{8, 7, 6, 0, 0, 0, 0, 0, 0, 8, 8, 8, 0} {
		got = append(got, leftOut(came))
	}
	if want := []int{0, 0, 1, 3, 7, 15, 31, 63, 63, 0, 0, 0, 15}; !slices.Equal(got, want) {
		t.Errorf("left out %v, want %v", got, want)
	}
}

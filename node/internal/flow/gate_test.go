package flow

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
)

func TestOldestTicketPassesFirst(t *testing.T) {
	var open bool
	var woken []int
	first, second := &Gate{Open: func(int64) bool { return open }}, &Gate{Open: func(int64) bool { return false }}
	tickets := make([]Ticket, 3)
	for i := range tickets {
		tickets[i].Wake = func() { woken = append(woken, i) }
		if first.Pass(&tickets[i]) {
			t.Fatal("a closed gate was passed")
		}
	}
	// The oldest waits elsewhere for a while, and returns to its place.
	second.Pass(&tickets[0])
	first.Pass(&tickets[0])
	if first.Waiting() != 3 || second.Waiting() != 0 {
		t.Fatalf("%d and %d tickets wait", first.Waiting(), second.Waiting())
	}

	open = true
	first.Signal()
	first.Signal()
	if first.Clear() || first.Pass(&tickets[2]) {
		t.Error("a younger ticket has overtaken")
	}
	if !first.Pass(&tickets[0]) {
		t.Error("the oldest ticket has not passed")
	}
	tickets[1].StepAside()
	if !slices.Equal(woken, []int{0, 1, 2}) || !first.Pass(&tickets[2]) || !first.Clear() {
		t.Errorf("woken: %v; %d tickets wait", woken, first.Waiting())
	}
}

// A lost wake-up makes this test hang.
func TestReservationsExceedTheLimitByOne(t *testing.T) {
	const limit, size = 1000, 300
	b := NewBudget(func() int64 { return limit }, func() {})
	var exceeded atomic.Int64
	var wg sync.WaitGroup
	for range 16 {
		wg.Go(func() {
			var a Account
			a.Open(b)
			defer a.Close()
			bell := make(chan struct{}, 1)
			ring := func() {
				select {
				case bell <- struct{}{}:
				default:
				}
			}
			for range 500 {
				for ticket := (&Ticket{Wake: ring}); !a.Reserve(ticket, size); {
					<-bell
				}
				if total := b.Total(); total > limit+size {
					exceeded.Store(total)
				}
				a.Weigh(0, 0)
			}
		})
	}
	if wg.Wait(); exceeded.Load() > 0 || b.Total() != 0 || b.Waiting() != 0 {
		t.Errorf("the total has reached %d, and is %d at the end", exceeded.Load(), b.Total())
	}
}

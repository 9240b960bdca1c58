package flow

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
)

func gateOf(open *bool) *Gate { return &Gate{State: func(Claim) State { return OpenIf(*open) }} }

// Each gate opens for one ticket at a time, never together with the other, and a newcomer takes any room that is left.
func TestTicketPassesTwoBusyGates(t *testing.T) {
	var room [2]bool
	gates := []*Gate{gateOf(&room[0]), gateOf(&room[1])}
	woken := true
	ticket := &Ticket{Wake: func() { woken = true }}
	for step := range 10 {
		i := step % 2
		room[i] = true
		gates[i].Signal()
		if woken {
			woken = false
			if ticket.Pass(gates...) {
				if gates[0].Waiting()+gates[1].Waiting() > 0 {
					t.Error("the ticket has kept a place")
				}
				return
			}
		}
		if gates[i].Clear() {
			room[i] = false
		}
	}
	t.Error("the ticket has not passed")
}

// A write that waits for the log must delay no read, and one that is far back in the queue for memory no other write.
func TestTicketHoldsNoPlaceBeforeItHasMissedItsTurn(t *testing.T) {
	var logOpen, memoryOpen bool
	log, memory := gateOf(&logOpen), gateOf(&memoryOpen)
	ticket := &Ticket{Wake: func() {}}
	for range 3 {
		for _, logOpen = range []bool{false, true} {
			ticket.Pass(log, memory)
			if log.Waiting()+memory.Waiting() != 1 {
				t.Fatalf("it has %d and %d places", log.Waiting(), memory.Waiting())
			}
		}
	}

	memoryOpen, logOpen = true, false
	memory.Signal()
	if ticket.Pass(log, memory) || !memory.Clear() {
		t.Error("it holds the later gate while it waits at the earlier one")
	}
}

func TestNewcomersOvertakeAWideOpenGate(t *testing.T) {
	state := Closed
	g := &Gate{State: func(Claim) State { return state }}
	(&Ticket{Wake: func() {}}).Pass(g)
	for _, state = range []State{Closed, Open, WideOpen} {
		if g.Clear() != (state == WideOpen) {
			t.Errorf("in state %d, Clear is %v", state, g.Clear())
		}
	}
}

func TestGateIsPolledAndRemembersTheLongestWait(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const wait = 3 * time.Second
		g := &Gate{Poll: time.Second, State: func(c Claim) State { return OpenIf(!c.Since.IsZero() && time.Since(c.Since) >= wait) }}
		if err := Await(t.Context(), g); err != nil {
			t.Fatal(err)
		}
		for _, want := range []time.Duration{wait, wait, 0} {
			if got := DelayAt(LogHead, g).Longest; got != want {
				t.Errorf("the longest wait is %v, want %v", got, want)
			}
			time.Sleep(recentPeriod)
		}
	})
}

func TestOldestTicketPassesFirst(t *testing.T) {
	var open bool
	var woken []int
	first, second := gateOf(&open), gateOf(new(false))
	tickets := make([]Ticket, 3)
	for i := range tickets {
		tickets[i].Wake = func() { woken = append(woken, i) }
		if tickets[i].Pass(first) {
			t.Fatal("a closed gate was passed")
		}
	}
	// The oldest waits elsewhere for a while, and returns to its place.
	tickets[0].Pass(second)
	tickets[0].Pass(first)
	if first.Waiting() != 3 || second.Waiting() != 0 {
		t.Fatalf("%d and %d tickets wait", first.Waiting(), second.Waiting())
	}

	open = true
	first.Signal()
	first.Signal()
	if first.Clear() || tickets[2].Pass(first) {
		t.Error("a younger ticket has overtaken")
	}
	if !tickets[0].Pass(first) {
		t.Error("the oldest ticket has not passed")
	}
	tickets[1].StepAside()
	if !slices.Equal(woken, []int{0, 1, 2}) || !tickets[2].Pass(first) || !first.Clear() {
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

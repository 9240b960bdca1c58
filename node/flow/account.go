package flow

import (
	"slices"
	"sync"
	"sync/atomic"
)

// SmallReplies is how many bytes of a connection's replies are too few to count toward the share of writes.
const SmallReplies = 4 << 10

// Account is one connection's part of a Budget. Its methods are safe for concurrent use, except that one goroutine at
// a time calls Weigh, Adopt, HandOver and Reserve.
type Account struct {
	budget *Budget

	input    atomic.Int64 // requests, open transactions and other state
	making   atomic.Int64 // the buffer of the replies that are being made
	unsent   atomic.Int64
	draining atomic.Pointer[drain] // nil: no ticket waits for the client to read

	makesWrite, sendsWrite atomic.Bool

	owedMu sync.Mutex   // for changes of owed
	owed   atomic.Int64 // see Owed
}

// drain is a place in a queue that its ticket needs only while the connection has over so many unsent bytes.
type drain struct {
	*place
	unsent int64
}

// Open makes a a part of b, until Close.
func (a *Account) Open(b *Budget) {
	a.budget = b
	b.accounts.Add(1)
}

// Close releases all that the account holds.
func (a *Account) Close() {
	a.EndOverdraft()
	a.Weigh(0, 0)
	a.AddUnsent(-a.unsent.Load())
	a.settle()
	a.budget.accounts.Add(-1)
}

// Budget is what the account is a part of.
func (a *Account) Budget() *Budget { return a.budget }

// Input is the memory of the connection's requests and state.
func (a *Account) Input() int64 { return a.input.Load() }

// Making is the size of the buffer in which the connection's replies are being made.
func (a *Account) Making() int64 { return a.making.Load() }

// Unsent is the memory of the replies that it holds, without Messages.
func (a *Account) Unsent() int64 { return a.unsent.Load() }

// Size is all that the account holds.
func (a *Account) Size() int64 { return a.input.Load() + a.making.Load() + a.unsent.Load() }

// Weigh sets the memory of the connection's input, and of the buffer for its replies.
func (a *Account) Weigh(input, making int64) {
	b := a.budget
	moreInput, moreMaking := input-a.input.Load(), making-a.making.Load()
	if moreInput != 0 {
		a.input.Store(input)
	}
	if moreMaking != 0 {
		a.making.Store(making)
		b.replies.Add(moreMaking)
	}
	if o := a.overdraft(); o != nil && moreInput < 0 && input <= o.from {
		a.repay(o)
	}
	if n := moreInput + moreMaking; n != 0 {
		b.add(n)
	}
	if moreMaking != 0 {
		a.settle()
	}
}

// Adopt makes a reply that was charged with Budget.AddReplies a part of the replies that are being made. The budget
// does not change, so the reply never counts twice.
func (a *Account) Adopt(n int64) { a.making.Add(n) }

// HandOver is AddUnsent for replies that were being made. Until the next Weigh, they no longer count as those.
func (a *Account) HandOver(n int64) {
	moved := min(n, a.making.Load())
	a.owedMu.Lock() // settle must not see the reply in both places, or in neither
	a.making.Add(-moved)
	a.unsent.Add(moved)
	a.owedMu.Unlock()
	a.AddUnsent(n - moved)
}

// AddUnsent charges replies that wait for a commit or for the client, or with a negative n releases them.
func (a *Account) AddUnsent(n int64) {
	unsent := a.unsent.Add(n)
	a.budget.AddReplies(n)
	a.settle()
	if d := a.draining.Load(); d != nil && unsent <= d.unsent {
		a.wakeDrained(d)
	}
	if o := a.overdraft(); o != nil && o.repaid.Load() {
		a.repay(o)
	}
}

// MakesWrite says whether the replies that are being made include a large one to a write.
func (a *Account) MakesWrite(yes bool) { a.setFlag(&a.makesWrite, yes) }

// SendsWrite says whether the reply to a write is a part of, or behind, large unsent replies.
func (a *Account) SendsWrite(yes bool) { a.setFlag(&a.sendsWrite, yes) }

func (a *Account) setFlag(flag *atomic.Bool, value bool) {
	if flag.Load() != value {
		flag.Store(value)
		a.settle()
	}
}

// Owed is what the connection counts toward the share of writes: all of its replies while MakesWrite or SendsWrite
// holds, because only closing it could free any of them.
func (a *Account) Owed() int64 { return a.owed.Load() }

func (a *Account) owes() bool { return a.makesWrite.Load() || a.sendsWrite.Load() }

// settle brings Owed up to date.
func (a *Account) settle() {
	if !a.owes() && a.owed.Load() == 0 {
		return
	}
	a.owedMu.Lock()
	defer a.owedMu.Unlock()

	// A concurrent call may have taken the shortcut above before it could see the new value, so repeat until it stays.
	for {
		var owed int64
		if a.owes() {
			owed = a.making.Load() + a.unsent.Load()
		}
		before := a.owed.Swap(owed)
		if owed == before {
			return
		}
		a.budget.AddOwed(owed - before)
	}
}

// WakeWhenDrained is for a ticket that has just been refused, perhaps because of the connection's earlier replies. It
// wakes it out of its turn once the client has read so much that its command may not need that gate any more.
func (a *Account) WakeWhenDrained(t *Ticket) {
	b := a.budget
	gates := []*Gate{&b.Pipelines, &b.Writes.Main, &b.Writes.Light, &b.Commands.Main, &b.Commands.Light}
	i := slices.IndexFunc(gates, t.WaitsAt)
	if i < 0 {
		return
	}

	d := &drain{place: t.placeAt(gates[i])}
	if d.gate == &b.Pipelines {
		d.unsent = b.pipelineLimit()
	}
	a.draining.Store(d)
	if a.unsent.Load() <= d.unsent { // the client has read meanwhile, and may have found no ticket to wake
		a.wakeDrained(d)
	}
}

// WaitsBehindItself reports whether the connection's own ticket waits at Budget.Writes while it has unread replies.
func (a *Account) WaitsBehindItself() bool {
	d, writes := a.draining.Load(), &a.budget.Writes
	if d == nil || d.ticket.Shared || (d.gate != &writes.Main && d.gate != &writes.Light) {
		return false
	}
	d.gate.mu.Lock()
	defer d.gate.mu.Unlock()
	return d.queued
}

func (a *Account) wakeDrained(d *drain) {
	if a.draining.CompareAndSwap(d, nil) {
		d.gate.wakeOutOfTurn(d.place)
	}
}

// OverShare reports whether the connection has its share of unsent replies. While the budget is tight, it then waits
// at Budget.Pipelines until the client has read them, or until no other connection wants the memory.
func (a *Account) OverShare() bool { return a.unsent.Load() > a.budget.pipelineLimit() }

// Reserve adds n bytes to the connection's input, or has t wait for them. The next Weigh must include them.
// If they do not fit, one connection at a time gets them anyway, so that half-read requests cannot block each other.
func (a *Account) Reserve(t *Ticket, n int64) bool {
	b := a.budget
	take := func() {
		input := a.input.Add(n)
		b.total.Add(n)
		if !b.fits(0) {
			b.overdrawn.CompareAndSwap(nil, &overdraft{account: a, from: input - n})
			b.strained()
		}
	}
	if o := a.overdraft(); o != nil {
		o.repaid.Store(false)
		t.StepAside()
		take()
		return true
	}
	if t.Need != n {
		t.StepAside()
		t.Need = n
	}
	return t.pass([]*Gate{&b.Requests}, take)
}

// Overdrawn reports whether this is the connection that may exceed the budget.
func (a *Account) Overdrawn() bool { return a.overdraft() != nil }

func (a *Account) overdraft() *overdraft {
	if o := a.budget.overdrawn.Load(); o != nil && o.account == a {
		return o
	}
	return nil
}

// repay ends an overdraft whose input has been freed, once its replies have left too. Otherwise one connection after
// another could add a reply to a full budget.
func (a *Account) repay(o *overdraft) {
	o.repaid.Store(true)
	if a.unsent.Load() < a.budget.Allowance() {
		a.EndOverdraft()
	}
}

// Finished notes that the connection has no unfinished request or transaction, and so many bytes of state such as
// subscriptions. It keeps its overdraft only if that state has helped to fill the budget, so that no second connection
// can add to it. Otherwise the budget may be full of half-read requests, which need the overdraft to finish.
func (a *Account) Finished(state int64) {
	b := a.budget
	o := a.overdraft()
	if o != nil && (state <= b.Allowance() || b.total.Load()-b.replies.Load() < b.limit()) {
		a.repay(o)
	}
}

// EndRepaidOverdraft is EndOverdraft if only replies are left of it.
func (a *Account) EndRepaidOverdraft() {
	if o := a.overdraft(); o != nil && o.repaid.Load() {
		a.EndOverdraft()
	}
}

// EndOverdraft lets the next connection exceed the budget, if this one does.
func (a *Account) EndOverdraft() {
	b := a.budget
	if o := a.overdraft(); o != nil && b.overdrawn.CompareAndSwap(o, nil) {
		b.Requests.Signal()
	}
}

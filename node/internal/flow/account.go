package flow

import "sync/atomic"

// Account is one connection's part of a Budget. Its methods are safe for concurrent use, except that one goroutine at
// a time calls Weigh and Reserve.
type Account struct {
	budget *Budget

	input    atomic.Int64 // requests, open transactions and other state
	making   atomic.Int64 // the buffer of the replies that are being made
	unsent   atomic.Int64
	draining atomic.Pointer[Ticket] // waits at Pipelines; nil: none does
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
}

// AddUnsent charges replies that wait for a commit or for the client, or with a negative n releases them.
func (a *Account) AddUnsent(n int64) {
	unsent := a.unsent.Add(n)
	a.budget.AddReplies(n)
	if t := a.draining.Load(); t != nil && unsent <= a.budget.pipelineLimit() {
		a.wakeDrained(t)
	}
	if o := a.overdraft(); o != nil && o.repaid.Load() {
		a.repay(o)
	}
}

// wakeDrained wakes t out of turn, if it still waits for the connection's replies to be read.
func (a *Account) wakeDrained(t *Ticket) {
	g := &a.budget.Pipelines
	g.mu.Lock()
	defer g.mu.Unlock()
	if a.draining.CompareAndSwap(t, nil) && t.gate.Load() == g {
		t.Wake()
	}
}

// Room is what the connection's unsent replies leave of its allowance. It may be negative.
func (a *Account) Room() int64 { return a.budget.Allowance() - a.unsent.Load() }

// OverShare reports whether the connection's own unsent replies can be the reason why it waits.
func (a *Account) OverShare() bool { return a.unsent.Load() > a.budget.pipelineLimit() }

// PassShare reports whether the connection may ask for more replies. If it has its share while the budget is tight,
// t waits until the client has read them, or until no other connection wants the memory.
func (a *Account) PassShare(t *Ticket) bool {
	if !a.OverShare() || a.budget.Pipelines.Pass(t) {
		return true
	}
	a.draining.Store(t)
	if !a.OverShare() { // the client has read meanwhile, and may have found no ticket to wake
		a.wakeDrained(t)
	}
	return false
}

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
	return b.Requests.pass(t, take)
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
	if a.Room() > 0 {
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

// EndOverdraft lets the next connection exceed the budget, if this one does.
func (a *Account) EndOverdraft() {
	b := a.budget
	if o := a.overdraft(); o != nil && b.overdrawn.CompareAndSwap(o, nil) {
		b.Requests.Signal()
	}
}

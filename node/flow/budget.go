package flow

import "sync/atomic"

// Parts of the limit, as divisors.
const (
	// replyShare is what replies may take however much requests hold. Running a command is the only way to free its
	// request, so requests must not be able to stop all commands.
	replyShare = 4
	// allowanceShare is the sum of all allowances, for requests and again for replies.
	allowanceShare = 8
	// writeShare is what unread replies to writes may take. Their clients are rarely evicted, so readers need the rest.
	writeShare = 2
	// lightShare is by how much commands in a light lane may exceed the limit, and overtake others.
	lightShare = 8
	// pipelineShare is what one connection may leave unsent before it yields to others.
	pipelineShare = 16
	// pushShare is what messages may take before even small ones wait.
	pushShare = 4
)

// Bounds of what one connection may hold without waiting, in bytes.
const (
	minAllowance = 1 << 10
	maxAllowance = 64 << 10
	// maxPipelineShare keeps a client busy until its next turn, together with its socket's buffer.
	maxPipelineShare = 256 << 10
)

// Budget is the memory of all clients of a node. See the package comment for its rules.
type Budget struct {
	// Commands is where a command waits for room for its reply.
	Commands Lanes
	// Writes is where it waits before that, if it may add to the unread replies to writes.
	Writes Lanes
	// Pipelines is where a connection waits that has its share of unsent replies.
	Pipelines Gate
	// Requests is where a connection waits for room for its input.
	Requests Gate

	limit    func() int64
	strained func()

	total    atomic.Int64
	replies  atomic.Int64 // part of total
	pushes   atomic.Int64 // part of replies
	excused  atomic.Int64 // part of replies, see Excuse
	owed     atomic.Int64 // part of replies, see Account.Owed
	paused   atomic.Int64 // part of owed, see Excuse
	accounts atomic.Int64

	overdrawn atomic.Pointer[overdraft] // nil: no connection is
}

// overdraft is one connection's permission to exceed the limit.
type overdraft struct {
	account *Account
	from    int64       // its input before that
	repaid  atomic.Bool // that input has been freed, and only replies are left
}

// NewBudget returns an unused budget. limit returns its size in bytes, or 0 for no limit. strained is called whenever
// memory is taken beyond the limit or the share of writes, and must not block.
func NewBudget(limit func() int64, strained func()) *Budget {
	b := &Budget{limit: limit, strained: strained}
	overtaking := func() int64 { return b.limit() / lightShare }
	b.Commands.init(
		func() State { return b.replyState(0) },
		func() State { return b.replyState(overtaking()) },
		overtaking)
	b.Writes.init(
		func() State { return b.writeState(b.limit() / writeShare) },
		func() State { return b.writeState(b.limit()) },
		overtaking)

	b.Pipelines.personal = true
	b.Pipelines.State = func(Claim) State { return OpenIf(b.Commands.Waiting() == 0 && b.repliesFit(0)) }
	b.Requests.State = func(c Claim) State { return OpenIf(b.fits(c.Need) || b.overdrawn.Load() == nil) }
	return b
}

// replyState is the state of a gate for replies that may exceed the limit by so many bytes.
func (b *Budget) replyState(beyond int64) State {
	if b.Loose(0) {
		return WideOpen
	}
	return OpenIf(b.repliesFit(b.excused.Load() + beyond))
}

// writeState is the state of a gate for replies to writes, of which so many bytes may be unread.
func (b *Budget) writeState(share int64) State {
	owed := b.owed.Load()
	if share == 0 || owed < b.limit()/writeShare/2 {
		return WideOpen
	}
	return OpenIf(owed < share)
}

// fits reports whether n more bytes are within the limit.
func (b *Budget) fits(n int64) bool {
	limit := b.limit()
	return limit == 0 || b.total.Load()+n < limit
}

// repliesFit reports whether another reply may be made, if so many bytes of replies do not count.
func (b *Budget) repliesFit(excused int64) bool {
	paused := min(b.paused.Load(), b.owed.Load())
	return b.fits(-excused) || b.replies.Load()-excused-paused < b.limit()/replyShare
}

// Loose reports whether half of the budget would be free with n more bytes.
func (b *Budget) Loose(n int64) bool {
	limit := b.limit()
	return limit == 0 || b.total.Load()+n < limit/2
}

// Tight reports whether a command may have to wait at Commands.
func (b *Budget) Tight() bool {
	limit, total := b.limit(), b.total.Load()
	return limit > 0 && (total >= limit || (total >= limit/2 && b.Commands.Waiting() > 0))
}

// Strained reports whether stalled clients may be in the way of others.
func (b *Budget) Strained() bool { return b.Tight() || b.Waiting() > 0 || !b.Writes.Main.Clear() }

// Total is the memory of all clients, in bytes.
func (b *Budget) Total() int64 { return b.total.Load() }

// Replies is the part of Total that is on its way to clients.
func (b *Budget) Replies() int64 { return b.replies.Load() }

// Waiting is the number of tickets at the budget's gates.
func (b *Budget) Waiting() int {
	return b.Commands.Waiting() + b.Writes.Waiting() + b.Pipelines.Waiting() + b.Requests.Waiting()
}

// Allowance is what each connection may hold without waiting, of requests and again of replies.
func (b *Budget) Allowance() int64 {
	return min(max(b.limit()/allowanceShare/max(b.accounts.Load(), 1), minAllowance), maxAllowance)
}

// pipelineLimit is a connection's share of unsent replies.
func (b *Budget) pipelineLimit() int64 {
	return max(min(b.limit()/pipelineShare, maxPipelineShare), b.Allowance())
}

// BatchReplies is how many bytes of replies a connection may make before it calls Account.Weigh, which shows them to
// the gates.
func (b *Budget) BatchReplies() int64 {
	if b.limit() == 0 {
		return maxPipelineShare
	}
	return b.pipelineLimit()
}

// PushesFit reports whether a small command may cause more messages without waiting.
func (b *Budget) PushesFit() bool { return b.pushes.Load() < b.limit()/pushShare }

// AddPushes notes how many bytes of replies are messages. It takes no memory.
func (b *Budget) AddPushes(n int64) { b.pushes.Add(n) }

// AddReplies charges replies that belong to no account, or with a negative n releases them.
func (b *Budget) AddReplies(n int64) {
	b.replies.Add(n)
	b.add(n)
}

// AddOwed notes how many bytes of those replies are to writes.
func (b *Budget) AddOwed(n int64) {
	b.owed.Add(n)
	if n < 0 {
		b.Writes.signal()
	} else if !b.Writes.Main.Clear() {
		b.strained()
	}
}

// Excuse lets others run although replies are stuck at clients that are not evicted.
func (b *Budget) Excuse(s Stuck) {
	b.excused.Store(s.Protected)
	b.paused.Store(s.Owed)
	if s.Owed >= b.limit()/writeShare {
		// These alone keep the main lane closed, so it gains nothing if the light one yields.
		b.Writes.stopYielding()
	}
}

func (b *Budget) add(n int64) {
	b.total.Add(n)
	if n < 0 {
		b.Signal()
	} else if !b.fits(0) {
		b.strained()
	}
}

// Signal wakes the connections that may continue. It must follow a change of the limit.
func (b *Budget) Signal() {
	if o := b.overdrawn.Load(); o != nil && b.fits(0) {
		b.overdrawn.CompareAndSwap(o, nil)
	}
	b.Writes.signal()
	b.Commands.signal()
	b.Pipelines.Signal()
	b.Requests.Signal()
}

package flow

import "sync/atomic"

// Parts of the limit, as divisors.
const (
	// replyShare is what replies may take however much requests hold. Running a command is the only way to free its
	// request, so requests must not be able to stop all commands.
	replyShare = 4
	// allowanceShare is the sum of all allowances, for requests and again for replies.
	allowanceShare = 8
	// lightShare is by how much commands at Budget.Light may exceed the limit.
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
	Commands Gate
	// Light replaces it for a command whose reply has no useful bound, but is probably small. It closes a little
	// later, so that scripts do not queue behind thousands of large reads.
	Light Gate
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
// memory is taken beyond the limit, and must not block.
func NewBudget(limit func() int64, strained func()) *Budget {
	b := &Budget{limit: limit, strained: strained}
	b.Commands.Open = func(int64) bool { return b.repliesFit(b.excused.Load()) }
	b.Light.Open = func(int64) bool { return b.repliesFit(b.excused.Load() + b.limit()/lightShare) }
	b.Pipelines.Open = func(int64) bool { return b.commandsWaiting() == 0 && b.repliesFit(0) }
	b.Requests.Open = func(need int64) bool { return b.fits(need) || b.overdrawn.Load() == nil }
	return b
}

// fits reports whether n more bytes are within the limit.
func (b *Budget) fits(n int64) bool {
	limit := b.limit()
	return limit == 0 || b.total.Load()+n < limit
}

// repliesFit reports whether another reply may be made, if so many bytes of replies do not count.
func (b *Budget) repliesFit(excused int64) bool {
	return b.fits(-excused) || b.replies.Load()-excused < b.limit()/replyShare
}

// Tight reports whether a command may have to wait. While half of the budget is free, newcomers overtake the queue.
// Otherwise clients that return at once would keep it alive, and all would pay for waking each other.
func (b *Budget) Tight() bool {
	limit, total := b.limit(), b.total.Load()
	return limit > 0 && (total >= limit || total >= limit/2 && b.commandsWaiting() > 0)
}

func (b *Budget) commandsWaiting() int { return b.Commands.Waiting() + b.Light.Waiting() }

// Total is the memory of all clients, in bytes.
func (b *Budget) Total() int64 { return b.total.Load() }

// Replies is the part of Total that is on its way to clients.
func (b *Budget) Replies() int64 { return b.replies.Load() }

// Waiting is the number of tickets at the budget's gates.
func (b *Budget) Waiting() int {
	return b.commandsWaiting() + b.Pipelines.Waiting() + b.Requests.Waiting()
}

// Allowance is what each connection may hold without waiting, of requests and again of replies.
func (b *Budget) Allowance() int64 {
	return min(max(b.limit()/allowanceShare/max(b.accounts.Load(), 1), minAllowance), maxAllowance)
}

// pipelineLimit is a connection's share of unsent replies.
func (b *Budget) pipelineLimit() int64 {
	return max(min(b.limit()/pipelineShare, maxPipelineShare), b.Allowance())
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

// Excuse lets others run although so many bytes of replies are stuck, because their clients must not be evicted.
func (b *Budget) Excuse(replies int64) { b.excused.Store(replies) }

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
	b.Light.Signal()
	b.Commands.Signal()
	b.Pipelines.Signal()
	b.Requests.Signal()
}

package flow

import (
	"cmp"
	"slices"
	"time"
)

const (
	// CheckEvery is how often the progress of clients is checked while the budget is used up.
	CheckEvery = 250 * time.Millisecond
	// Patience is how long a client may hold memory without moving it, while another has waited as long.
	Patience = 2 * time.Second
	// WritePatience is how long others must have waited because of a client that is owed the reply to a write. To
	// close it may lose a job, and workers pause for seconds in a garbage collection or behind a busy event loop.
	WritePatience = time.Minute
	// ShortPatience replaces it just after another client was evicted for the same kind of stall. Clients stall
	// together, as the connections of a suspended process do, and each is noticed only after it has had its turn.
	ShortPatience = Patience / 2
	// LonePatience replaces Patience while no other client waits.
	LonePatience = 10 * time.Second

	// A client makes progress when it has moved a part of what it holds, or enoughProgress bytes.
	progressShare  = 16
	enoughProgress = 4 << 20
)

// Progress follows one direction of a connection. It counts checks instead of reading the clock, so that a pause
// of this process is no client's fault.
type Progress struct {
	mark   int64 // bytes that had moved at the last progress
	checks int32 // since then
}

// Check is called every CheckEvery with all bytes that have ever moved, and those that now wait for the client.
// It returns for how long there has been no progress.
func (p *Progress) Check(moved, held int64) time.Duration {
	if held == 0 || moved-p.mark > min(held/progressShare, enoughProgress) {
		*p = Progress{mark: moved}
		return 0
	}
	p.checks++
	return time.Duration(p.checks) * CheckEvery
}

// Holder is a connection, as far as it matters for eviction.
type Holder struct {
	Input, Replies int64 // bytes
	// InputStalled and RepliesStalled are for how long the client has not moved them, although it could.
	InputStalled, RepliesStalled time.Duration
	// Owed is the part of Replies that counts toward the share of writes.
	Owed int64
	// Obstructed is for how long, since its last progress, Pressure.Obstructions has returned it.
	Obstructed time.Duration

	Sending   bool // replies are on their way: they wait for a commit, or for the client
	Unheard   bool // the node does not read it, so it may be unable to finish its pipeline and start reading
	Overdrawn bool
	Wrote     bool // a write's reply is among the replies
	Protected bool // by CLIENT NO-EVICT
}

// Pressure is the state of a budget.
type Pressure struct {
	Limit, Allowance int64
	Total, Replies   int64 // without connections that are already closed
	// CommandWaited, WriteWaited and RequestWaited are the longest waits at those gates.
	CommandWaited, WriteWaited, RequestWaited time.Duration
	// Lone is how long a client may stall while the limit is exceeded and no other waits.
	Lone time.Duration
	// SenderEvicted and ReaderEvicted say that a client was evicted within the last Patience, for its stalled input
	// or for its unread replies.
	SenderEvicted, ReaderEvicted bool
}

// patience is how long a client may stall in each direction.
type patience struct{ input, replies time.Duration }

// patience returns the patience while another client waits.
func (p Pressure) patience() patience {
	allowed := patience{Patience, Patience}
	if p.SenderEvicted {
		allowed.input = ShortPatience
	}
	if p.ReaderEvicted {
		allowed.replies = ShortPatience
	}
	return allowed
}

// stalled returns the bytes that h has not moved for longer than it may.
func (p Pressure) stalled(h Holder, allowed patience) (input, replies int64) {
	if h.InputStalled >= allowed.input {
		input = h.Input
	}
	// Such a client gets its turn to be read. Commands cannot wait for many of those turns.
	excused := h.Unheard && p.CommandWaited < 2*Patience
	if h.RepliesStalled >= allowed.replies && !excused {
		replies = h.Replies
	}
	return input, replies
}

// Victims returns the indexes of the holders to evict. It chooses none unless stalled clients are the reason
// why others wait, or why the limit is exceeded.
func (p Pressure) Victims(holders []Holder) []int {
	e := eviction{holders: holders, chosen: map[int]bool{}}
	if p.CommandWaited >= Patience {
		stuck := unlessWrote(func(h Holder) int64 {
			_, replies := p.stalled(h, p.patience())
			return replies
		})
		e.reduce(p.replyRoom(holders)/2, p.Allowance, stuck)
		if len(e.victims) > 0 && p.ReaderEvicted {
			// The queue probably has more of them, so each round should make room for as many as it can.
			e.reduce(0, p.Allowance, stuck)
		}
	}

	if p.RequestWaited >= Patience {
		e.reduce(0, 0, unlessWrote(p.stalledOverdraft))
		e.reduce(p.Limit/2, 2*p.Allowance+idleConnection, unlessWrote(func(h Holder) int64 {
			input, replies := p.stalled(h, p.patience())
			return input + replies
		}))
	}

	if p.Total >= p.Limit {
		// Clients that move their memory free it by themselves, so only the others must fit.
		e.reduce(p.Limit-p.Limit/8, 0, unlessWrote(func(h Holder) int64 {
			input, replies := p.stalled(h, patience{p.Lone, p.Lone})
			return input + replies
		}))
	}

	for _, o := range p.obstacles(holders) {
		excess := e.sum(o.size) - o.keep
		e.free(excess, 0, func(h Holder) int64 {
			if h.Obstructed < WritePatience {
				return 0
			}
			return o.size(h)
		})
	}
	return e.victims
}

// unlessWrote restricts a size to the holders that are owed no reply to a write.
func unlessWrote(size func(Holder) int64) func(Holder) int64 {
	return func(h Holder) int64 {
		if h.Wrote {
			return 0
		}
		return size(h)
	}
}

// replyRoom is what requests and paused writers leave to other replies.
func (p Pressure) replyRoom(holders []Holder) int64 {
	input := p.Total - p.Replies
	return max(p.Limit-input-Stalled(holders).Owed, p.Limit/replyShare)
}

// obstacle is what paused writers hold of something for which others wait. Beyond keep, they alone are the reason.
type obstacle struct {
	size func(Holder) int64
	keep int64
}

func (p Pressure) obstacles(holders []Holder) (obstacles []obstacle) {
	add := func(keep int64, size func(Holder) int64) {
		obstacles = append(obstacles, obstacle{keep: keep, size: func(h Holder) int64 {
			if !h.paused() {
				return 0
			}
			return size(h)
		}})
	}
	if p.WriteWaited > 0 {
		add(p.Limit/writeShare-1, func(h Holder) int64 { return h.Owed })
	}
	if p.CommandWaited > 0 {
		add(p.replyRoom(holders)/2, func(h Holder) int64 { return max(h.Replies-h.Owed, 0) }) // such as messages
	}
	if p.RequestWaited > 0 {
		add(0, p.stalledOverdraft)
	}
	return obstacles
}

// Obstructions returns the indexes of the holders that are owed the reply to a write, and because of which others
// wait. Victims chooses them once that has lasted for WritePatience.
func (p Pressure) Obstructions(holders []Holder) []int {
	e := eviction{holders: holders, chosen: map[int]bool{}}
	var indexes []int
	for _, o := range p.obstacles(holders) {
		if e.sum(o.size) <= o.keep {
			continue
		}
		for i, h := range holders {
			if o.size(h) > 0 {
				indexes = append(indexes, i)
			}
		}
	}
	slices.Sort(indexes)
	return slices.Compact(indexes)
}

// paused reports whether h has stopped reading before the reply to a write.
func (h Holder) paused() bool { return h.Wrote && h.RepliesStalled >= ShortPatience }

// stalledOverdraft is what h holds if it is the overdrawn connection and has stalled, and otherwise 0.
func (p Pressure) stalledOverdraft(h Holder) int64 {
	// An idle client may be reading its reply, and one that is sending a pipeline reads nothing yet.
	allowed := p.patience()
	if !h.Overdrawn || h.InputStalled < allowed.input || (h.Sending && h.RepliesStalled < allowed.replies) {
		return 0
	}
	return h.Input + h.Replies
}

// idleConnection is more than a connection takes that has no request and no state.
const idleConnection = 64 << 10

// Stuck is the bytes of replies whose clients have stopped reading, and are not evicted for that.
type Stuck struct {
	// Protected is at clients with CLIENT NO-EVICT. It does not count toward the limit.
	Protected int64
	// Owed is at clients that are owed the reply to a write. It does not count toward what replies may always take.
	Owed int64
}

// Stalled returns what is stuck at the holders.
func Stalled(holders []Holder) (s Stuck) {
	for _, h := range holders {
		switch {
		case h.Protected && h.RepliesStalled >= Patience:
			s.Protected += h.Replies
		case h.paused():
			s.Owed += h.Owed
		}
	}
	return s
}

// Overflow is the size of replies from which clients are evicted without patience. Commands cannot reach it: they
// stop near the limit, and one reply is no larger than that. But no publisher waits for a replica's subscribers, and a
// search on several shards makes its reply long after it was admitted.
func Overflow(limit int64) int64 { return 2*limit + limit/2 }

// OverflowVictims returns the indexes of the holders to evict at once. It spares replies to writes.
func (p Pressure) OverflowVictims(holders []Holder) []int {
	e := eviction{holders: holders, chosen: map[int]bool{}}
	replies := p.Replies - e.sum(func(h Holder) int64 { return h.Owed }) // those have a share of their own
	if replies > Overflow(p.Limit) {
		e.free(replies-2*p.Limit, p.Allowance, unlessWrote(func(h Holder) int64 { return h.Replies }))
	}
	return e.victims
}

// eviction collects victims.
type eviction struct {
	holders []Holder
	chosen  map[int]bool
	victims []int
}

// sum adds up a size over the holders that could still be evicted.
func (e *eviction) sum(size func(Holder) int64) (sum int64) {
	for i, h := range e.holders {
		if !e.chosen[i] && !h.Protected {
			sum += size(h)
		}
	}
	return sum
}

// reduce evicts until the sum of size is at most keep. Holders of up to spared bytes stay.
func (e *eviction) reduce(keep, spared int64, size func(Holder) int64) {
	e.free(e.sum(size)-keep, spared, size)
}

// free evicts until the victims' sizes add up to excess. The largest go first.
func (e *eviction) free(excess, spared int64, size func(Holder) int64) {
	if excess <= 0 {
		return
	}
	var candidates []int
	for i, h := range e.holders {
		if !e.chosen[i] && !h.Protected && size(h) > spared {
			candidates = append(candidates, i)
		}
	}
	slices.SortFunc(candidates, func(i, j int) int {
		return cmp.Or(cmp.Compare(size(e.holders[j]), size(e.holders[i])), cmp.Compare(i, j))
	})

	for _, i := range candidates {
		if excess <= 0 {
			return
		}
		excess -= size(e.holders[i])
		e.chosen[i] = true
		e.victims = append(e.victims, i)
	}
}

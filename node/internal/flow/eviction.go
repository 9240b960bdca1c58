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
	// WritePatience replaces it while the reply to a write is at stake. A slow client's progress shows only when the
	// socket's buffers have drained by a megabyte or two.
	WritePatience = 2 * Patience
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
	// CommandWaited and RequestWaited are the longest waits at the two gates.
	CommandWaited, RequestWaited time.Duration
	// Lone is how long a client may stall while the limit is exceeded and no other waits.
	Lone time.Duration
	// SenderEvicted and ReaderEvicted say that a client was evicted within the last Patience, for its stalled input
	// or for its unread replies.
	SenderEvicted, ReaderEvicted bool
}

// patience is how long a client may stall in each direction.
type patience struct{ input, replies time.Duration }

// patienceWith returns the patience with h while another client waits.
func (p Pressure) patienceWith(h Holder) patience {
	if h.Wrote {
		return patience{WritePatience, WritePatience}
	}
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
		room := max(p.Limit-(p.Total-p.Replies), p.Limit/replyShare)
		stuck := func(h Holder) int64 {
			_, replies := p.stalled(h, p.patienceWith(h))
			return replies
		}
		e.reduce(room/2, p.Allowance, stuck)
		if len(e.victims) > 0 && p.ReaderEvicted {
			// The queue probably has more of them, so each round should make room for as many as it can.
			e.reduce(0, p.Allowance, func(h Holder) int64 {
				if h.Wrote {
					return 0
				}
				return stuck(h)
			})
		}
	}

	if p.RequestWaited >= Patience {
		e.reduce(0, 0, func(h Holder) int64 {
			if !h.Overdrawn {
				return 0
			}
			return p.stalledOverdraft(h)
		})
		e.reduce(p.Limit/2, 2*p.Allowance+idleConnection, func(h Holder) int64 {
			input, replies := p.stalled(h, p.patienceWith(h))
			return input + replies
		})
	}

	if p.Total >= p.Limit {
		// Clients that move their memory free it by themselves, so only the others must fit.
		e.reduce(p.Limit-p.Limit/8, 0, func(h Holder) int64 {
			allowed := max(p.Lone, p.patienceWith(h).replies)
			input, replies := p.stalled(h, patience{allowed, allowed})
			return input + replies
		})
	}
	return e.victims
}

// stalledOverdraft is what the overdrawn connection holds if it has stalled, and otherwise 0.
func (p Pressure) stalledOverdraft(h Holder) int64 {
	// An idle client may be reading its reply, and one that is sending a pipeline reads nothing yet.
	allowed := p.patienceWith(h)
	if h.InputStalled < allowed.input || h.Sending && h.RepliesStalled < allowed.replies {
		return 0
	}
	return h.Input + h.Replies
}

// idleConnection is more than a connection takes that has no request and no state.
const idleConnection = 64 << 10

// Excused is the replies that are stuck at clients which cannot be evicted.
func (p Pressure) Excused(holders []Holder) (replies int64) {
	for _, h := range holders {
		if h.Protected && h.RepliesStalled >= Patience {
			replies += h.Replies
		}
	}
	return replies
}

// Overflow is the size of replies from which clients are evicted without patience. Commands cannot reach it: they
// stop near the limit, and one reply is no larger than that. But no publisher waits for a replica's subscribers, and a
// search on several shards makes its reply long after it was admitted.
func Overflow(limit int64) int64 { return 2*limit + limit/2 }

// OverflowVictims returns the indexes of the holders to evict at once. It spares replies to writes.
func (p Pressure) OverflowVictims(holders []Holder) []int {
	e := eviction{holders: holders, chosen: map[int]bool{}}
	if p.Replies > Overflow(p.Limit) {
		e.free(p.Replies-2*p.Limit, p.Allowance, func(h Holder) int64 {
			if h.Wrote {
				return 0
			}
			return h.Replies
		})
	}
	return e.victims
}

// eviction collects victims.
type eviction struct {
	holders []Holder
	chosen  map[int]bool
	victims []int
}

// reduce evicts until the sum of size is at most keep. Holders of up to spared bytes stay.
func (e *eviction) reduce(keep, spared int64, size func(Holder) int64) {
	var sum int64
	for i, h := range e.holders {
		if !e.chosen[i] && !h.Protected {
			sum += size(h)
		}
	}
	e.free(sum-keep, spared, size)
}

// free evicts until the victims' sizes add up to excess. The largest go first, but after all that lose no write's reply.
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
	// An idle connection frees next to nothing, so it must not be closed to spare a write's reply.
	rank := func(h Holder) int {
		switch {
		case size(h) <= idleConnection:
			return 2
		case h.Wrote:
			return 1
		}
		return 0
	}
	slices.SortFunc(candidates, func(i, j int) int {
		a, b := e.holders[i], e.holders[j]
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(size(b), size(a)), cmp.Compare(i, j))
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

package metrics

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node/routing"
)

// slotSampleEvery is how often a primary in cluster mode reads the counters of its slots.
const slotSampleEvery = 10 * time.Second

// Slots is what a primary in cluster mode knows of its slots, and of the moves that it is the source of.
// Reading it never waits for the engine.
type Slots struct {
	mu     sync.Mutex
	sample slotSample
	moves  map[string]trackedMove // by request; nil until the term has read them
	aborts uint64

	mismatches atomic.Uint64
	// differing are the slots whose copy has differed, until they are moved. Both outlast a term.
	differing    slot.Set
	lastMismatch time.Time
}

// slotSample describes the shard's slots during one interval.
type slotSample struct {
	owned   int
	busiest int     // valid if rate is not 0
	rate    float64 // of the busiest slot, in commands per second
	ratio   float64 // of its commands to those of all slots
}

// trackedMove is a request and when it last advanced.
type trackedMove struct {
	etcdfence.Move
	advanced time.Time
}

func (m *Slots) register(r readings) {
	gauge := func(name, help string, read func() float64) {
		r.gauge(name, help, func() float64 {
			m.mu.Lock()
			defer m.mu.Unlock()
			return read()
		})
	}
	sumUnfinished := func(of func(*trackedMove) int64) (sum float64) {
		for _, move := range m.moves {
			if !move.Finished() {
				sum += float64(of(&move))
			}
		}
		return sum
	}
	gauge("slots", "Hash slots that the shard owns; 0 on a replica, and outside cluster mode.", func() float64 { return float64(m.sample.owned) })
	gauge("busiest_slot", "The slot for which this primary executed the most commands in the last 10 s; -1 if there is none.", func() float64 {
		if m.sample.rate == 0 {
			return -1
		}
		return float64(m.sample.busiest)
	})
	gauge("busiest_slot_commands_per_second", "Throughput of the busiest slot.", func() float64 { return m.sample.rate })
	gauge("busiest_slot_ratio", "The busiest slot's share of the commands for all slots of this primary, from 0 to 1.", func() float64 { return m.sample.ratio })
	gauge("moving_slots", "Slots in unfinished moves from this primary's shard.", func() float64 {
		return sumUnfinished(func(move *trackedMove) int64 { return int64(move.Slots.Len()) })
	})
	gauge("move_remaining_bytes", "Memory that the targets of those moves have yet to copy.", func() float64 {
		return sumUnfinished(func(move *trackedMove) int64 { return move.Progress.TotalBytes - move.Progress.Bytes })
	})
	r.gauge("move_stalled_seconds", "Longest time that a move from this primary's shard has made no progress, or has waited for the coordinator after its end.", func() (longest float64) {
		for _, seconds := range m.Stalled(time.Now()) {
			longest = max(longest, seconds)
		}
		return longest
	})
	r.counter("move_aborts_total", "Aborted attempts to move slots from this primary's shard, other than cancelled ones.", func() uint64 {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.aborts
	})
	r.counter("move_mismatches_total", "Moves from this primary's shard that were aborted because the copy differed from its data.", m.mismatches.Load)
}

// Stalled returns the seconds since each move last advanced, by request.
func (m *Slots) Stalled(now time.Time) map[string]float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	seconds := make(map[string]float64, len(m.moves))
	for id, move := range m.moves {
		seconds[id] = now.Sub(move.advanced).Seconds()
	}
	return seconds
}

// trackMoves takes all requests of the cluster, and keeps those with the given source.
func (m *Slots) trackMoves(source int, requests []etcdfence.Move, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	moves := map[string]trackedMove{}
	for _, r := range requests {
		if r.Source != source {
			continue
		}
		last, known := m.moves[r.ID]
		next := trackedMove{r, now}
		if known && r.Phase == last.Phase && r.Progress.Keys == last.Progress.Keys && r.Progress.Bytes == last.Progress.Bytes {
			next.advanced = last.advanced
		}
		if m.moves != nil && !r.Cancelled { // an earlier term has counted what this one finds at its start
			m.aborts += uint64(max(0, abortedAttempts(&r)-abortedAttempts(&last.Move)))
		}
		moves[r.ID] = next
	}
	m.moves = moves
}

func abortedAttempts(m *etcdfence.Move) int {
	if m.Reason != "" {
		return max(1, m.Attempts)
	}
	return max(0, m.Attempts-1)
}

// sampleDuring samples the slots until ctx ends.
func (m *Slots) sampleDuring(ctx context.Context, read func() []routing.SlotUsage) {
	var before map[int]int64
	for last := time.Now(); ; {
		usage, now := read(), time.Now()
		sample := sampleSlots(before, usage, now.Sub(last))
		m.mu.Lock()
		m.sample = sample
		m.mu.Unlock()
		before, last = make(map[int]int64, len(usage)), now
		for _, u := range usage {
			before[u.Slot] = u.Commands
		}
		if backoff.Sleep(ctx, slotSampleEvery) != nil {
			return
		}
	}
}

// sampleSlots compares the slots' counters with earlier ones. A slot without an earlier one counts as idle.
func sampleSlots(before map[int]int64, usage []routing.SlotUsage, elapsed time.Duration) slotSample {
	s := slotSample{owned: len(usage)}
	var most, total int64
	for _, u := range usage {
		if earlier, known := before[u.Slot]; known && u.Commands > earlier {
			commands := u.Commands - earlier
			if total += commands; commands > most {
				s.busiest, most = u.Slot, commands
			}
		}
	}
	if most > 0 {
		s.rate, s.ratio = float64(most)/elapsed.Seconds(), float64(most)/float64(total)
	}
	return s
}

// Measure keeps the slot metrics up to date during a term. The caller passes the requests for moves to track,
// and calls stop after the last call of track.
func (m *Slots) Measure(ctx context.Context, shard int, usage func() []routing.SlotUsage) (track func([]etcdfence.Move), stop func()) {
	done := make(chan struct{})
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer close(done)
		m.sampleDuring(ctx, usage)
	}()
	track = func(requests []etcdfence.Move) { m.trackMoves(shard, requests, time.Now()) }
	return track, func() {
		cancel()
		<-done
		m.mu.Lock()
		defer m.mu.Unlock()
		m.sample, m.moves = slotSample{}, nil
	}
}

// CountMismatch counts a move that was aborted because the copy differed from its source.
func (m *Slots) CountMismatch(slots slot.Set) {
	m.mismatches.Add(1)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.differing, m.lastMismatch = m.differing.Union(slots), time.Now()
}

// NoteRelease takes the slots of a move whose copy was the same as its source.
func (m *Slots) NoteRelease(slots slot.Set) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.differing = m.differing.Minus(slots)
}

// Differing returns the number of slots whose copy has differed and that have not moved since, and the age of the
// last such copy.
func (m *Slots) Differing() (slots int, age time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.differing.Empty() {
		return 0, 0
	}
	return m.differing.Len(), time.Since(m.lastMismatch)
}

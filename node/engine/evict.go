package engine

import (
	"context"
	"math"
	"math/rand/v2"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/memory/eviction"
	"github.com/redoubtdb/redoubt/wal"
)

// Eviction. Before a command the primary deletes keys until the data takes no
// more than it may, if maxmemory-policy lets it. That is a unit of its own, so the command's own keys are
// not among them, and each deletion is logged, as those of expired keys are: replicas evict nothing.

// evicting is what the engine keeps of it. The lock guards it.
type evicting struct {
	policy    eviction.Policy
	picker    eviction.Picker
	rng       *rand.Rand
	samples   int64         // maxmemory-samples
	tenacity  int64         // maxmemory-eviction-tenacity
	exhausted bool          // when the last command that may write began, there was nothing left to evict
	more      chan struct{} // the next rounds are for EvictLoop
}

func (v *evicting) init() {
	v.samples, v.tenacity = 5, 10
	v.rng = rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
	v.more = make(chan struct{}, 1)
}

// MaxMemoryPolicy is the parameter maxmemory-policy. The lock is held for this and all that
// follows but EvictLoop.
func (e *Engine) MaxMemoryPolicy() eviction.Policy { return e.evicting.policy }

// SetMaxMemoryPolicy changes it.
func (e *Engine) SetMaxMemoryPolicy(p eviction.Policy) {
	e.evicting.policy = p
	e.ks.Config().LFU = p.LFU()
	e.evicting.picker.Forget()
	e.EvictSoon()
}

// MaxMemorySamples is the parameter maxmemory-samples.
func (e *Engine) MaxMemorySamples() *int64 { return &e.evicting.samples }

// EvictionTenacity is the parameter maxmemory-eviction-tenacity.
func (e *Engine) EvictionTenacity() *int64 { return &e.evicting.tenacity }

// EvictSoon makes EvictLoop look whether the data takes too much.
func (e *Engine) EvictSoon() {
	select {
	case e.evicting.more <- struct{}{}:
	default:
	}
}

// evictStep is how many keys are evicted before somebody looks at the clock.
const evictStep = 16

// roundTime is how long a round may hold up others, by maxmemory-eviction-tenacity as in Redis: up to
// half a millisecond by default, more by 15 % a step above 10, and at 100 as long as it takes.
func roundTime(tenacity int64) time.Duration {
	switch {
	case tenacity <= 10:
		return time.Duration(tenacity) * 50 * time.Microsecond
	case tenacity < 100:
		return time.Duration(500 * math.Pow(1.15, float64(tenacity-10)) * float64(time.Microsecond))
	}
	return math.MaxInt64
}

// makeRoom deletes expired keys and then evicts before a command, and reports whether one that may need memory
// may run. When a lot has to go, the background loops continue and the command need not wait. Nothing of the
// unit under way has happened yet.
func (e *Engine) makeRoom() bool {
	switch {
	case !e.beyondMemory() || e.expiry.makeRoom(e):
		return true
	case !e.evicting.policy.Evicts() || e.Importing():
		return false
	case e.mode() != command.Primary || !e.term.Valid():
		return true // the write is judged by that, and answered what is the matter
	}
	end := e.evictRound()
	e.sendPushes() // whoever has sent the command hears of it before the reply
	return end != nothingLeft
}

// EvictLoop evicts what a round before a command has left, or a new maxmemory asks for. It runs while
// this node is the primary.
func (e *Engine) EvictLoop(ctx context.Context) {
	for {
		select {
		case <-e.evicting.more:
		case <-ctx.Done():
			return
		}
		if e.Flow.AwaitLog(ctx) == nil {
			e.evictAside(time.Now())
		}
	}
}

// evictAside is a round outside of any client's batch.
func (e *Engine) evictAside(now time.Time) {
	e.Lock()
	defer e.lock.Unlock()
	if e.term == nil || !e.evicting.policy.Evicts() || !e.beyondMemory() {
		return
	}
	if e.beginBatch(now); e.ctx.Mode != command.Primary {
		return
	}
	if !e.expiry.makeRoom(e) {
		e.evictRound()
	}
	_, _ = e.serveBlocked() // its only error is the term's end, which the node is told, too
}

// evicted is how a round of eviction has ended.
type evicted uint8

const (
	enough      evicted = iota
	unfinished          // its time is over, and EvictLoop goes on
	nothingLeft         // no key may go
)

// evictRound evicts as one unit of the log.
func (e *Engine) evictRound() (end evicted) {
	began := time.Now()
	e.beginUnit()
	e.madeBy(wal.ByEviction)
	e.ctx.Mode = command.Primary
	v, limit := &e.evicting, roundTime(e.evicting.tenacity)
	for n := 1; e.beyondMemory(); n++ {
		db, key, found := v.picker.Pick(e.ks, v.policy, int(v.samples), v.rng)
		if !found {
			end = nothingLeft
			break
		}
		e.ctx.DeleteEvicted(db, key)
		if n%evictStep == 0 && (time.Since(began) > limit || e.term.Admit(int64(e.unit.Size())) != nil) {
			end = unfinished
			e.EvictSoon()
			break
		}
	}
	e.stats.Latency.Add("eviction-cycle", e.ctx.Now, time.Since(began))
	// The only error is the term's end, which the unit that follows meets, too.
	if _, err := e.endUnit(); err == nil {
		e.sendPushes()
	}
	e.beginUnit()
	return end
}

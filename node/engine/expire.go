package engine

import (
	"context"
	"math"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/wal"
)

// Active expiry. The primary deletes expired keys and fields in rounds, each under one hold of the lock: in
// the background, and before a command that finds the data above maxmemory. A round that follows an unfinished
// one first frees as much memory as clients have added in between, so writes cannot outpace it.

const (
	// expireEvery is how often the primary looks for expired keys (hz 10).
	expireEvery = 100 * time.Millisecond
	// expireSlice is how long a background round works off a backlog, and expirePause the time until the next
	// one. So a mass expiry leaves three quarters of the engine's time to clients.
	expireSlice = time.Millisecond
	expirePause = 3 * expireSlice
	// expireCatchUp bounds the time that a background round spends on the clients' additions, as a multiple of the
	// time that they have had. expireCatchUpForCommand bounds it before a command.
	expireCatchUp           = 4
	expireCatchUpForCommand = 25 * time.Millisecond
	// expireSlackShare lets commands add a hundredth of maxmemory during a backlog before they have to help again.
	// A new primary, for one, examines all expiring keys once and may find few to delete.
	expireSlackShare = 100
	// expireUnitBytes is the size at which a round continues in another unit.
	expireUnitBytes = 256 << 10
	// expireSample is how many keys of each database a cycle samples for the estimates in INFO.
	expireSample = 200
)

// expiry is the state of active expiry. The engine's lock guards it.
type expiry struct {
	disabled bool
	db       int      // whose turn it is
	due      [][]byte // reused by each step

	background, forCommands expiryPace
}

// expiryPace is what a round leaves to the next one of its kind.
type expiryPace struct {
	unfinished bool
	used       int64 // the least memory at the end of a round since the last finished one
}

// ceiling is the memory above which clients have added more than expiry has freed.
func (p expiryPace) ceiling() int64 {
	if !p.unfinished {
		return math.MaxInt64
	}
	return p.used
}

// expiryRound limits one round.
type expiryRound struct {
	catchUp  time.Duration // to get back below the pace's ceiling
	slack    int64         // bytes above the ceiling that need no catching up
	slice    time.Duration // after catching up
	untilFit bool          // end as soon as the data is within maxmemory
}

// ExpireLoop deletes expired keys and fields and logs their deletion, which is
// how replicas lose them. It runs while this node is the primary.
func (e *Engine) ExpireLoop(ctx context.Context) {
	e.Activity.Note() // the first round finds out when the next is needed
	for e.Activity.Sleep(ctx, expireEvery) == nil {
		for previous := time.Now(); e.Flow.AwaitLog(ctx) == nil && e.expiry.inBackground(e, previous); {
			previous = time.Now()
			if backoff.Sleep(ctx, expirePause) != nil {
				return
			}
		}
	}
}

// inBackground runs a round outside of any client's batch, given when the previous one ended. It reports
// whether there is more to delete.
func (x *expiry) inBackground(e *Engine, previous time.Time) (more bool) {
	e.Lock()
	defer e.lock.Unlock()
	now := time.Now()
	e.Broker.ExpireBacklog(now)
	pace := x.background
	x.background = expiryPace{}
	if e.term == nil {
		return false
	}
	e.beginBatch(now)
	if e.ks.MayHaveDue(e.ctx.Now+2*cadence.IdlePeriod.Milliseconds()) || e.ks.Import().ExportStop() != nil {
		e.Activity.Note()
	}
	if e.ctx.Mode != command.Primary || x.disabled {
		expireExportStop(e)
		return false
	}
	if !pace.unfinished {
		sampleExpiries(e)
	}
	beginExpiryUnit(e)
	e.Notifier.LogPending() // the log may have had no room when it was set
	x.background = x.run(e, pace, expiryRound{catchUp: expireCatchUp * now.Sub(previous), slice: expireSlice})
	if !x.background.unfinished && x.forCommands.unfinished {
		x.forCommands = expiryPace{}
		e.EvictSoon() // the expired keys may not have been enough
	}
	_, _ = e.serveBlocked() // its only error is the term's end, which the node is told, too
	return x.background.unfinished
}

// sampleExpiries updates avg_ttl and expired_stale_perc.
func sampleExpiries(e *Engine) {
	sampled, due := 0, 0
	for i := range e.ks.NumDBs() {
		s := e.ks.DB(i).ExpireSample(e.ctx.Now, expireSample)
		sampled, due = sampled+s.Sampled, due+len(s.Due)
	}
	e.stats.Expiry.AddSample(sampled, due)
}

// makeRoom deletes expired keys and fields of a primary whose data exceeds maxmemory. It reports false if that
// is not enough. When it runs out of time first it reports true, and later rounds continue.
func (x *expiry) makeRoom(e *Engine) bool {
	if x.disabled || !e.ks.MayHaveDue(e.ctx.Now) || e.mode() != command.Primary || !e.term.Valid() {
		x.forCommands = expiryPace{}
		return false
	}
	slack := e.Limits.Memory.Load() / expireSlackShare
	if x.forCommands.unfinished && e.ks.MemoryUsed()-slack <= x.forCommands.used {
		return true
	}
	e.ctx.Mode = command.Primary
	beginExpiryUnit(e)
	x.forCommands = x.run(e, x.forCommands, expiryRound{slack: slack, catchUp: expireCatchUpForCommand, slice: roundTime(e.evicting.tenacity), untilFit: true})
	e.beginUnit()
	return x.forCommands.unfinished || !e.beyondMemory()
}

// run is a round. It ends the unit that the caller has begun.
func (x *expiry) run(e *Engine, pace expiryPace, r expiryRound) (next expiryPace) {
	began := time.Now()
	var caughtUp time.Duration
	for x.step(e) && (!r.untilFit || e.beyondMemory()) {
		took, used := time.Since(began), e.ks.MemoryUsed()
		if used-r.slack > pace.ceiling() && took < r.catchUp {
			caughtUp = took
		}
		if took-caughtUp > r.slice || e.term.Admit(int64(e.unit.Size())) != nil {
			next = expiryPace{unfinished: true, used: min(used, pace.ceiling())}
			break
		}
		if e.unit.Size() >= expireUnitBytes {
			if !endExpiryUnit(e) {
				return expiryPace{}
			}
			beginExpiryUnit(e)
		}
	}
	endExpiryUnit(e)
	took := time.Since(began)
	e.stats.Latency.Add("expire-cycle", e.ctx.Now, took)
	e.stats.Expiry.AddRound(took, next.unfinished)
	return next
}

// step deletes a few keys and fields in the next database that may have expired ones. It reports false if none has.
func (x *expiry) step(e *Engine) bool {
	for range e.ks.NumDBs() {
		x.db = (x.db + 1) % e.ks.NumDBs()
		var visited bool
		x.due, visited = e.ks.DB(x.db).TakeDue(e.ctx.Now, x.due[:0])
		for _, key := range x.due {
			e.ctx.DeleteExpired(x.db, key)
		}
		clear(x.due)
		if e.ctx.DeleteExpiredFields(x.db) || visited {
			e.indexes.Update() // frees the memory of their index entries
			return true
		}
	}
	return false
}

func beginExpiryUnit(e *Engine) {
	e.ctx.ExpiryLag = 0 // the last command may have been a fresh read, before the node led
	e.beginUnit()
	e.madeBy(wal.ByExpiry)
}

// endExpiryUnit reports false if the term is over, which the node is told, too.
func endExpiryUnit(e *Engine) bool {
	_, err := e.endUnit()
	if err == nil {
		e.sendPushes()
	}
	return err == nil
}

// SetActiveExpire is DEBUG SET-ACTIVE-EXPIRE: whether expired keys are looked for. The lock is
// held.
func (e *Engine) SetActiveExpire(on bool) { e.expiry.disabled = !on }

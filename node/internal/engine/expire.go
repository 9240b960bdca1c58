package engine

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	// expireEvery is how often the primary looks for expired keys (hz 10).
	expireEvery = 100 * time.Millisecond
	// expireSample is how many keys with an expiry one round looks at in each
	// database under one hold of the engine's lock.
	expireSample = 200
	// expireStale is the share of expired keys in a sample above which another
	// round follows at once.
	expireStale = 0.1
	// expireRounds bounds the rounds of one cycle, so that a mass expiry leaves
	// most of the engine's time to clients.
	expireRounds = 20
	// expireFieldsTime and expireFieldsBytes, of its unit, end a round's deleting of fields of hashes.
	expireFieldsTime  = time.Millisecond
	expireFieldsBytes = 256 << 10
)

// ExpireLoop deletes keys and fields whose time has come and logs their deletion, which is
// how replicas lose them. It runs while this node is the primary.
func (e *Engine) ExpireLoop(ctx context.Context) {
	tick := time.NewTicker(expireEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		for round := 1; round <= expireRounds; round++ {
			if e.WaitRoom(ctx) != nil || !e.expireRound(time.Now(), round == expireRounds) {
				break
			}
		}
	}
}

// expireRound looks at some keys of every database and deletes those that have
// expired, as one unit of the log. It reports whether there are likely more. last: there is no time for
// those in this cycle.
func (e *Engine) expireRound(now time.Time, last bool) (more bool) {
	e.Lock()
	defer e.lock.Unlock()
	e.expireBacklog(now)
	if e.noActiveExpire || e.term == nil {
		return false
	}
	if e.beginBatch(now); e.ctx.Mode != command.Primary {
		return false
	}
	sampled, due := 0, 0
	defer func() {
		took := time.Since(now)
		e.stats.Latency.Add("expire-cycle", e.ctx.Now, took)
		e.stats.Expiry.Add(took, sampled, due, more && last)
	}()
	e.ctx.ExpiryLag = 0 // the last command may have been a fresh read, before the node led
	e.beginUnit()
	e.madeBy(wal.ByExpiry)
	e.logNotify() // the log may have had no room when it was set
	for i := range e.ks.NumDBs() {
		sample := e.ks.DB(i).ExpireSample(now.UnixMilli(), expireSample)
		for _, key := range sample.Due {
			e.ctx.DeleteExpired(i, key)
		}
		more = more || sample.Stale() > expireStale
		sampled, due = sampled+sample.Sampled, due+len(sample.Due)
	}
	more = e.expireFields() || more
	// The only error is the term's end, which the role loop is told, too.
	if _, err := e.endUnit(); err == nil {
		e.sendPushes()
		e.serveBlocked()
	}
	return more
}

// expireFields deletes fields of hashes that have expired, in all databases by turns, and reports whether
// some may be left.
func (e *Engine) expireFields() (more bool) {
	for began := time.Now(); ; more = false {
		for i := range e.ks.NumDBs() {
			more = e.ctx.DeleteExpiredFields(i) || more
		}
		if !more || time.Since(began) >= expireFieldsTime || e.unit.Size() >= expireFieldsBytes {
			return more
		}
	}
}

// SetActiveExpire is DEBUG SET-ACTIVE-EXPIRE: whether expired keys are looked for. The lock is
// held.
func (e *Engine) SetActiveExpire(on bool) { e.noActiveExpire = !on }

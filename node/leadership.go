package node

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/flow"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

// leadership is one term as primary: etcd's word for it, and the log that is written in it.
type leadership struct {
	term     *etcdfence.Term
	standby  bool // the term is read-only, and has neither appender nor sealer
	progress logProgress
	appender *wal.Appender
	first    bool // the shard had no primary before
	deposed  bool // the term has ended because its lease was lost
	warned   bool // warnHead has, and it has not become better since

	encrypter atomic.Pointer[wal.Encrypter] // nil: entries are in plain text
	keysWait  trouble                       // what keeps it from a newer one

	headAtMost atomic.Int64 // bytes of the head at the last commit

	sealer *s3segments.Sealer
	check  logCheck
	end    context.CancelCauseFunc // ends the term

	// away tells whether and since when object storage cannot be reached.
	away func() (s3segments.Outage, bool)
	// refuse is Config.RefuseWrites.
	refuse func() error
}

// logProgress is how far a term's log has come. A primary's is its appender.
type logProgress interface {
	Executed() uint64
	Committed() uint64
	QueuedBytes() int64
	Depth() int
	Drain(context.Context) error
}

// Valid implements engine.Term.
func (p *leadership) Valid() bool { return p.term.Valid() }

// Add implements engine.Term.
func (p *leadership) Add(u *wal.Unit) (uint64, error) { return p.appender.Add(u) }

// Cork implements engine.Term.
func (p *leadership) Cork(on bool) { p.appender.Cork(on) }

// EndEntry implements engine.Term.
func (p *leadership) EndEntry() { p.appender.EndEntry() }

// Committed implements engine.Term.
func (p *leadership) Committed() uint64 { return p.appender.Committed() }

// stalledAfter is far above the time of a healthy commit, and far below a lease.
const stalledAfter = 500 * time.Millisecond

// Stalled implements engine.Term.
func (p *leadership) Stalled() bool { return p.appender.StalledFor() >= stalledAfter }

// maxQueue is how many bytes of effects may wait to be committed before nothing
// more is executed, give or take one command.
const maxQueue = 64 << 20

// queueLimit is maxQueue, or less where the queue alone would fill the head before there is anything to seal.
func (p *leadership) queueLimit() int64 { return min(maxQueue, p.term.HeadLimit()/2) }

// QueueState implements engine.Term.
func (p *leadership) QueueState() flow.State {
	queued, limit := p.appender.QueuedBytes(), p.queueLimit()
	if queued <= limit/2 || p.queueStuck() {
		return flow.WideOpen
	}
	return flow.OpenIf(queued <= limit)
}

// HeadState implements engine.Term.
func (p *leadership) HeadState(since time.Time) flow.State {
	var waited time.Duration
	if !since.IsZero() {
		waited = time.Since(since)
	}
	return p.pressure().state(waited)
}

// queueStuck reports whether the queue may have to wait for object storage to return. Admit then refuses every
// write, so commands need not wait for room.
func (p *leadership) queueStuck() bool {
	h := p.headUse()
	return h.down && !h.fits(0)
}

// pressure is what the throttle knows of the head at this moment. Every write asks, so it takes no lock while the head
// has room.
func (p *leadership) pressure() headPressure {
	limit, queued := p.term.HeadLimit(), p.appender.QueuedStored()
	if p.headAtMost.Load()+queued <= limit/2 {
		return headPressure{}
	}
	h := headPressure{limit: limit, used: p.term.HeadBytes() + queued, advancing: p.sealer.Advancing(), allowed: queued < p.sealer.Allowance()}
	h.stalled, h.paced = p.sealer.Stalled()
	return h
}

// warnHead logs when the head passes half of its limit, and when it is back
// below a quarter. The appender calls it, one call at a time.
func (p *leadership) warnHead(log *slog.Logger) {
	used, limit := p.term.HeadBytes(), p.term.HeadLimit()
	switch {
	case !p.warned && used > limit/2:
		p.warned = true
		args := []any{"head_bytes", used, "limit_bytes", limit, "sealed_seq", p.sealedSeq()}
		if o, away := p.away(); away {
			args = append(args, "object_storage_away_since", o.Since, "reason", o.Reason())
		}
		log.Warn("the log head is more than half full; at its limit writes are refused", args...)
	case p.warned && used < limit/4:
		p.warned = false
		log.Warn("the log head has room again", "head_bytes", used, "limit_bytes", limit)
	}
}

// Admit decides whether a write of size bytes of arguments finds room in the head, outside of its reserve,
// once everything queued is in it.
func (p *leadership) Admit(size int64) error {
	if p.refuse != nil {
		if err := p.refuse(); err != nil {
			return err
		}
	}
	h := p.headUse()
	space, left := p.term.Space()
	if err := judgeSpace(space, left, h.stored(size)+h.queued); err != nil {
		return err
	}
	return h.admit(size)
}

// headUse is what admission knows of the head at this moment.
func (p *leadership) headUse() headUse {
	h := headUse{limit: p.term.HeadLimit(), committed: p.term.HeadBytes(), queued: p.appender.QueuedStored()}
	if h.outage, h.down = p.away(); h.down {
		h.queued = max(h.queued, p.appender.QueuedBytes()) // large units cannot be spilled
	}
	return h
}

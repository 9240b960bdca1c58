package engine

import (
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/replyset"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
	"github.com/redoubtdb/redoubt/wal"
)

// Large stored replies share a budget (replyset.Holders). They are freed by a logged change, so that every node keeps the
// same ones.

const (
	// freeAtOnce is how many records one unit frees.
	freeAtOnce = 1024
	// freeSize bounds the effect that frees one, in bytes.
	freeSize = 32
)

// mayHold reports whether a command may leave its connection with a large record, and so waits while the budget is full.
func (r *Resumable) mayHold(cmd *command.Command, args [][]byte) bool {
	s, e := r.s, r.s.e
	writes := s.flagsOf(cmd, args)&(command.Write|command.MayReplicate) != 0 && !broker.Publishes(cmd)
	if !writes || s.queues(cmd) || r.pin != "" {
		return false
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if e.Resumables.holders.Overdue(r.journal.ID) {
		return false
	}
	room := int64(replyset.SmallReplies - r.journal.Unacked())
	if replyKindOf(cmd, args) == command.ReplyShort { // its bound grows with its arguments, but the reply is usually one number
		return room <= 0
	}
	return !replyFits(s, cmd, args, room)
}

func (rs *Resumables) logChange(c replyset.Change) { command.LogReplies(rs.env.unit, c) }

// ReclaimDue signals that Reclaim should be called.
func (rs *Resumables) ReclaimDue() <-chan struct{} { return rs.holders.Due() }

// Reclaim frees the stored replies that relays have acknowledged. It must be called every few seconds, and reports
// whether it should be called again sooner.
func (rs *Resumables) Reclaim(now time.Time) (again bool) {
	if rs.env.role() != Primary {
		return false
	}
	rs.env.lock.Lock()
	defer rs.env.lock.Unlock()
	t := rs.env.term()
	if !t.logs() {
		return false
	}
	if rs.env.slowScript() {
		return true
	}

	defer rs.gate.Signal()
	acked := rs.holders.Sweep(now, t.executed, t.Committed(), freeAtOnce)
	if len(acked) == 0 || !rs.env.mayLog() || t.Admit(int64(len(acked)*freeSize)) != nil {
		return rs.holders.Full()
	}
	_, _ = rs.env.internalUnit(wal.ByExpiry, func() error { // its only error is the term's end, which the node is told, too
		for _, id := range acked {
			rs.logChange(rs.holders.Free(rs.env.records(), id))
		}
		return nil
	})
	return rs.holders.Full() || len(acked) == freeAtOnce
}

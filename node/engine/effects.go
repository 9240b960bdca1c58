package engine

import (
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/pubsub/push"
	"github.com/redoubtdb/redoubt/wal"
)

// The limit on effects (max-effects-size) applies to units with a savepoint: scripts, and the
// transactions and commands that could reach it. Other commands log little more than their
// arguments, which have their own limits. Replay has no limit.

const (
	// minEffects is the least that the default limit allows.
	minEffects = 16 << 20
	// effectsCopies is how often effects are in memory while they are committed: as the unit, as the
	// entry's payload and encoded.
	effectsCopies = 3
	// effectsReserve is the room in an entry for what is added after the last check.
	effectsReserve = 1 << 20
	// fixedEffects bounds what a command logs apart from its arguments, such as a HyperLogLog.
	fixedEffects = 16 << 10
	// valueEffects is how many times larger a value can be in the log than in memory.
	valueEffects = 6
)

var errTooManyMessages = errors.New("not enough memory for the messages and notifications")

// defaultEffects is the largest unit that a node can commit with so much memory and data.
func defaultEffects(memory, data int64) int64 {
	if memory == 0 {
		return wal.MaxPayload
	}
	return min(max((memory-data)/effectsCopies, minEffects), wal.MaxPayload)
}

// effectsLimit is the limit on effects on a node with so many bytes of data.
func (l *Limits) effectsLimit(data int64) int64 {
	if set := l.Effects.Load(); set != 0 {
		return set
	}
	return defaultEffects(l.Process.Load(), data)
}

// leastEffects is a lower bound of effectsLimit.
func (l *Limits) leastEffects() int64 { return l.effectsLimit(l.Process.Load()) }

// effectsBudget checks the size of one unit.
type effectsBudget struct {
	data      int64 // bytes of data when the unit became large; 0: it is still small
	pushes    int   // how many are counted
	pushBytes int64
}

// check fails if the unit's effects, or the messages that wait for its end, are too large.
func (b *effectsBudget) check(e *Engine) error {
	const pushMemory = 64 // about, in a slice that grows
	for queued := e.pushes.Items(); b.pushes < len(queued); b.pushes++ {
		b.pushBytes += pushMemory
		if !sharesBytes(queued[max(b.pushes-sharedWithin, 0):b.pushes], queued[b.pushes].Data) {
			b.pushBytes += int64(len(queued[b.pushes].Data))
		}
	}
	size := int64(e.unit.Size())
	if size+b.pushBytes <= min(e.Limits.leastEffects(), minEffects) {
		return nil
	}
	if b.data == 0 {
		b.data = max(e.ks.MemoryUsed()-size, 1)
	}
	if limit := min(e.Limits.effectsLimit(b.data), wal.MaxPayload-effectsReserve-int64(len(e.acting.name))); size > limit {
		return fmt.Errorf("the effects exceed max-effects-size (%d bytes)", limit)
	}
	if b.pushBytes > defaultEffects(e.Limits.Process.Load(), b.data) {
		return errTooManyMessages
	}
	return nil
}

// sharedWithin is how many earlier pushes are searched for the same message.
const sharedWithin = 8

// sharesBytes reports whether one of the pushes is the message b, which its subscribers share.
func sharesBytes(pushes []push.Item, b []byte) bool {
	for _, p := range pushes {
		if &p.Data[0] == &b[0] {
			return true
		}
	}
	return false
}

// needSavepoint reports whether a unit that consists of this request can be aborted.
func needSavepoint(s *Session, cmd *command.Command, args [][]byte) bool {
	switch cmd.Effects {
	case command.EffectsUnstated, command.EffectsArguments, command.EffectsOneValue:
		return false
	case command.EffectsValues:
		return !takesFew(cmd, args) && mayOutgrow(s.e, valueEffects*valuesMemory(s, cmd, args))
	case command.EffectsQueue:
		return s.tx != nil && transactionNeedsSavepoint(s.e, s.tx)
	}
	return true
}

// takesFew reports whether a request pops one element, or delivers few enough stream entries, whose IDs are all
// that it logs.
func takesFew(cmd *command.Command, args [][]byte) bool {
	if cmd.Categories&command.CatStream == 0 {
		return len(args) == 2
	}
	const firstOption, fewDigits = 4, 5
	few := cmd.Flags&command.FewByDefault != 0
	for i := firstOption; i+1 < len(args) && !command.EqualFold(args[i], "STREAMS"); i++ {
		if n := args[i+1]; command.EqualFold(args[i], "COUNT") {
			few = len(n) > 0 && len(n) <= fewDigits && n[0] > '0' // 0 or less means all
		}
	}
	return few
}

func transactionNeedsSavepoint(e *Engine, tx *transaction) bool {
	var values int64
	for _, q := range tx.commands {
		switch q.cmd.Effects {
		case command.EffectsUnbounded:
			return true
		case command.EffectsValues, command.EffectsOneValue:
			values++
		}
	}
	bound := 2*tx.memory + fixedEffects*int64(len(tx.commands))
	if values > 0 { // earlier commands may have put any value under the key
		bound += values * valueEffects * (e.ks.MemoryUsed() + tx.memory)
	}
	return tx.flags&command.Write != 0 && mayOutgrow(e, bound)
}

// mayOutgrow reports whether effects of at most so many bytes may exceed the limit.
func mayOutgrow(e *Engine, bound int64) bool {
	return bound > e.Limits.leastEffects() && bound > e.Limits.effectsLimit(e.ks.MemoryUsed())
}

// valuesMemory is the memory of the values that a request names.
func valuesMemory(s *Session, cmd *command.Command, args [][]byte) (bytes int64) {
	keys, _ := cmd.AppendKeys(s.e.undo.keys[:0], args) // the handler reports a syntax error
	for _, k := range keys {
		if ref, found := s.e.ks.DB(s.db).Lookup(args[k.Index]); found {
			bytes += ref.MemoryUsed()
		}
	}
	return bytes
}

package engine

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/mem/argv"
	"github.com/redoubtdb/redoubt/node/pubsub/broker"
	"github.com/redoubtdb/redoubt/node/routing"
)

// transaction is what a client has queued since MULTI.
type transaction struct {
	commands  []queued
	flags     command.Flags   // of all queued commands, or-ed
	size      int64           // bytes of arguments
	slot      routing.KeySlot // of their keys, for a cluster client
	scripts   bool            // one of the commands runs a script that may write
	sources   bool            // one of the commands carries a script
	publishes bool            // one of the commands publishes a message
	memory    int64           // what the commands take, for short arguments much more
	needsData bool            // one of the commands is refused while the node loads
	spoiled   bool            // a command was refused: EXEC aborts
	tooLarge  error           // why it was spoiled although all commands were answered QUEUED; nil: it was not
}

type queued struct {
	cmd      *command.Command
	args     [][]byte
	prepared command.Prepared // nil: nothing
}

// queue keeps a command for EXEC. A transaction that would not fit an entry of
// the log, takes more than memory bytes or exceeds the bounds, is spoiled: it is bounded, and EXEC
// tells. flags are those by which the command is judged.
func (tx *transaction) queue(cmd *command.Command, flags command.Flags, args [][]byte, memory int64, bounds RequestBounds) {
	tx.sources = tx.sources || sendsScript(cmd)
	if tx.spoiled {
		return // it will never run, so it need not be kept
	}
	total := 0
	for _, a := range args {
		total += len(a)
	}
	tx.commands = append(tx.commands, queued{cmd, argv.Copy(args), preparedToQueue(args, total)})
	tx.flags |= flags & (command.Write | command.ReadOnly | command.DenyOOM | command.MayReplicate)
	tx.needsData = tx.needsData || flags&(command.Loading|command.Alive) == 0
	tx.size += int64(total)
	tx.scripts = tx.scripts || mayWriteByScript(flags)
	tx.publishes = tx.publishes || broker.Publishes(cmd)
	tx.memory += queuedMemory + argv.Overhead*int64(len(args)) + int64(total)
	tx.tooLarge = bounds.checkTransaction(tx.size, tx.memory)
	if tx.tooLarge != nil || tx.size > MaxCommandSize || tx.memory > memory {
		tx.commands, tx.spoiled, tx.memory = nil, true, 0
	}
}

// estimate is how many bytes of the log the transaction is admitted for.
func (tx *transaction) estimate() int64 {
	if tx.scripts {
		return tx.size + scriptRoom
	}
	return tx.size
}

// publishesAroundScript reports whether the transaction must be admitted as a write although no
// command is flagged as one: its message must not be sent if the log then refuses its script.
func (tx *transaction) publishesAroundScript() bool { return tx.publishes && tx.scripts }

// spoiled reports whether the client is in a transaction that will not run.
func (s *Session) spoiled() bool { return s.tx != nil && s.tx.spoiled }

// discard ends MULTI and WATCH.
func (s *Session) discard() {
	s.tx = nil
	s.unwatch()
}

// reject ends a transaction that the client wanted to run, without running it.
func (s *Session) reject() {
	if s.tx != nil && s.tx.sources {
		s.mayLackScripts()
	}
	s.discard()
}

func transactionRows() []*command.Command {
	const flags = command.NoScript | command.Loading | command.Stale | command.Fast | command.AllowBusy
	const now = flags | command.InMulti
	return []*command.Command{
		{Name: "multi", Summary: "Begins a transaction",
			Group: "transactions", Since: "1.2.0", Arity: 1, Flags: now | command.OpensQueue, Categories: command.CatTransaction,
			Reply: command.ReplyShort, Handler: multi},
		{Name: "exec", Summary: "Executes the queued commands of a transaction",
			Group: "transactions", Since: "1.2.0", Arity: 1, Flags: command.NoScript | command.Loading | command.Stale | command.SkipSlowlog | command.InMulti | command.RunQueue,
			Categories: command.CatTransaction, Reply: command.ReplyQueue, Effects: command.EffectsQueue, Handler: exec},
		{Name: "discard", Summary: "Drops the queued commands of a transaction",
			Group: "transactions", Since: "2.0.0", Arity: 1, Flags: now, Categories: command.CatTransaction,
			Reply: command.ReplyShort, Handler: discard},
		{Name: "watch", Summary: "Makes the next EXEC depend on keys not having changed",
			Group: "transactions", Since: "2.2.0", Arity: -2, Flags: now | command.GrowsSession | command.ShowsData | command.NeedsShard,
			Categories: command.CatTransaction, KeySpecs: []command.KeySpec{command.Keys(1, -1, 1, command.KeyRO)},
			Reply: command.ReplyShort, Handler: watch},
		{Name: "unwatch", Summary: "Forgets the watched keys",
			Group: "transactions", Since: "2.2.0", Arity: 1, Flags: flags, Categories: command.CatTransaction,
			Reply: command.ReplyShort, Handler: unwatch},
	}
}

func multi(x *command.Ctx) {
	s := SessionOf(x)
	if s.tx != nil {
		x.Out.Error("ERR MULTI calls can not be nested")
		return
	}
	s.tx = &transaction{}
	x.Out.OK()
}

func discard(x *command.Ctx) {
	s := SessionOf(x)
	if s.tx == nil {
		x.Out.Error("ERR DISCARD without MULTI")
		return
	}
	s.discard()
	x.Out.OK()
}

// exec runs the queued commands as one unit: their effects are in one entry of
// the log and become visible as one step.
func exec(x *command.Ctx) {
	s := SessionOf(x)
	e, tx := s.e, s.tx
	switch {
	case tx == nil:
		x.Out.Error("ERR EXEC without MULTI")
		return
	case tx.tooLarge != nil:
		s.reject()
		x.Out.Error("EXECABORT Transaction discarded because of: " + tx.tooLarge.Error())
		return
	case tx.spoiled:
		s.reject()
		x.Out.Error(string(errExecAbort))
		return
	case s.watchFailed(x.Now - x.ExpiryLag):
		s.reject()
		// The answer depends on another client's write to a watched key.
		e.WaitForAll()
		x.Out.NullArray()
		return
	case s.lacksScript(tx):
		s.discard()
		s.ending.setOver() // without a reply
		return
	}
	s.discard()
	e.inExec = true
	defer func() { e.inExec = false }()
	x.Out.Array(len(tx.commands))
	for i, q := range tx.commands {
		e.undo.releaseIfReplyFits(s, x.Out, tx, i)
		x.Out.Proto = s.proto // HELLO may have changed it
		if err := s.permitQueued(q); err != nil {
			before := len(x.Out.B)
			x.Out.Error(err.Error())
			e.stats.ErrorReply(x.Out.B[before:])
			continue
		}
		e.callQueued(x, q)
		if e.abortIfTooLarge(); e.aborted != nil {
			return
		}
	}
}

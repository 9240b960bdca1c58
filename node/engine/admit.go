package engine

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/auth/users"
	"github.com/redoubtdb/redoubt/node/engine/bulk"
	"github.com/redoubtdb/redoubt/node/routing"
)

// Replies that refuse a command, in Redis's words where it has them.
const (
	errNoAuth         command.Error = "NOAUTH Authentication required."
	errLoading        command.Error = "LOADING Redis is loading the dataset in memory"
	errReplicaRead    command.Error = "READONLY You can't read against a replica unless the connection has sent READONLY; its reads are a consistent prefix of the primary's and may be behind."
	errLeaseOver      command.Error = "READONLY This node's lease as primary is over; connect again to reach the primary."
	errNotInMulti     command.Error = "ERR Command not allowed inside a transaction"
	errExecAbort      command.Error = "EXECABORT Transaction discarded because of previous errors."
	errOOM            command.Error = "OOM command not allowed when used memory > 'maxmemory'."
	errPaused         command.Error = "BUSY clients are paused; try again later"
	ErrReadOnly       command.Error = "READONLY You can't write against a read only replica."
	ErrCommandTooLong command.Error = "ERR command is too large for one entry of the log"
)

// MaxCommandSize bounds the arguments of one command or transaction in bytes,
// so that its effects fit one entry of the log.
const MaxCommandSize = 768 << 20

// admit decides what becomes of the command. If it is to be answered now, admit reports proceed, and a.refusal is nil or
// the error to answer. Otherwise the command has no reply, and the result says why.
//
// Refusals come before waits, as in Redis: a command that cannot run gets its error even while clients are paused.
func (a *attempt) admit() (_ Ran, proceed bool) {
	s, e := a.s, a.s.e

	cmd, err := e.offered.Lookup(a.args)
	if cmd == nil && crossProtocol(a.args[0]) {
		// An error would not do: the lines of the HTTP request's body would then run as commands.
		s.ending.setOver()
		return Ran{Outcome: Foreign}, false
	}
	if cmd == nil && string(a.args[0]) == Oversized {
		// The server has discarded the request. This stand-in gets the error in its place, and spoils its transaction.
		err = e.Limits.requests().refusal()
	}
	a.cmd = cmd
	if err != nil {
		a.refusal = err
		return Ran{}, true
	}
	s.lastCommand = cmd // CLIENT LIST also shows a command that is refused or waits

	err = checkCommand(s, cmd, a.args)
	if err != nil && err == routing.ErrHeld && s.client != nil {
		// No node can serve it yet. Common cluster clients do not retry TRYAGAIN or CLUSTERDOWN for long enough, so it
		// waits here. A session without a connection cannot wait, and gets the error.
		return Ran{Outcome: s.hold(), Held: true}, false
	}
	s.heldUntil = 0 // the next hold gets a timeout of its own

	// A fresh read waits for etcd only once it is known to be allowed. admitFresh also sees refusals, because a
	// replica's reason to refuse a function may itself be stale.
	if s.readsFresh() {
		var behind bool
		behind, err = e.admitFresh(s, cmd, err)
		if behind {
			return Ran{Outcome: Behind}, false
		}
	}

	if err == nil {
		err = a.checkCanWait()
	}
	if err == errForward {
		// This is an outcome and not a reply, which CLIENT REPLY OFF would drop together with the write.
		return Ran{Outcome: Forward}, false
	}
	if e.admission.refusal != nil && !e.Flow.admitRefusal(s) {
		// The log has refused the write, but may have room by the time it is the client's turn.
		return Ran{Outcome: Postponed, AtGate: true}, false
	}
	if err != nil {
		a.refusal = err
		return Ran{}, true
	}

	if a.postpone() {
		return Ran{Outcome: Postponed}, false
	}

	// The budgets come last. A client that passes their gates has used its turn, and Flow.admit leaves state behind
	// that only finish clears. So nothing may stop the command after this.
	if !e.Flow.admit(s, a.out, cmd, a.args) {
		return Ran{Outcome: Postponed, AtGate: true}, false
	}
	return Ran{}, true
}

// checkCanWait refuses an allowed command whose client must not reach the waits that follow in admit.
func (a *attempt) checkCanWait() error {
	s := a.s
	if s.client == nil && s.e.paused(s, a.cmd, a.args) {
		return errPaused // there is no connection to wake when the pause ends
	}
	if s.overrun && refusedInOverrun(a.cmd) {
		return errOverrun // the client reads no reply before it has sent its whole pipeline, so a wait would deadlock
	}
	return nil
}

// postpone makes the client wait if it is too early for an allowed command, and reports whether it did.
func (a *attempt) postpone() bool {
	s, cmd := a.s, a.cmd
	switch {
	case s.e.paused(s, cmd, a.args):
		// As in Redis, this precedes execute, so a write is not even queued for EXEC during CLIENT PAUSE.
		s.e.postpone(s)
		return true
	case cmd.Flags&command.NoAuth != 0 && s.slowsLogin(cmd, a.args):
		// Logins from its address have failed. The delay precedes any look at the password, right or wrong.
		return true
	case cmd.Flags&command.NoAuth != 0 && s.postponesForToken(cmd, a.args):
		// The client's goroutine verifies the token's signature, without the lock.
		return true
	case cmd.Flags&command.Listening != 0 && s.postponesSubscribe(cmd, a.args):
		// The reply promises every later message, and those of other nodes might not arrive yet.
		return true
	}
	return false
}

// checkCommand decides whether a command may run, or be queued, in the present state of its session and the node. A
// blocked command is checked again when it is woken. Besides replies, it returns errForward and routing.ErrHeld.
//
// A new reason to refuse all writes also belongs in dryRunWrite.
func checkCommand(s *Session, cmd *command.Command, args [][]byte) error {
	e := s.e
	flags, size := s.flagsOf(cmd, args), argumentsSize(args)
	if cmd.Flags&command.RunQueue != 0 && s.tx != nil {
		// A transaction is admitted once, as a whole. Otherwise a full log could refuse its later commands after the
		// earlier ones had taken effect.
		size = s.tx.estimate()
		if e.term.logs() && !e.Importing() && s.tx.publishesAroundScript() {
			flags |= command.Write
		}
	}

	// First the client: its login, MULTI, its user's rules, and then the route. Clients see the first error that
	// applies, so this is Redis's order.
	if cmd.Flags&command.NoAuth == 0 && s.mustAuthenticate() {
		if e.Users.Unknown() {
			return users.ErrUnknown // no client could authenticate
		}
		return errNoAuth
	}
	if s.tx != nil && cmd.Flags&command.NoMulti != 0 {
		return errNotInMulti
	}
	if err := s.permit(cmd, args); err != nil {
		return err
	}
	if s.peer.Cluster {
		if err := s.route(cmd, args, flags); err != nil {
			return err
		}
	} else if e.Router.Partial() {
		if err := s.checkStandalone(cmd, args); err != nil {
			return err
		}
	}
	if s.onlyListens() && cmd.Flags&command.Listening == 0 {
		return command.Error("ERR Can't execute '" + cmd.FullName() + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context")
	}

	// Then the node. Forwarding comes first, because the primary can serve what this node would refuse, also while
	// this one loads.
	if e.mustForward(s, cmd, flags) {
		return errForward
	}
	if e.loads(cmd, flags) {
		return s.whileLoading(cmd)
	}
	// This covers more than ReadOnly commands: WATCH and FUNCTION LIST would show stale data too.
	if err := s.checkSuperseded(cmd, flags); err != nil {
		return err
	}
	// A standby's leader has the role Primary, but its log is written by another region.
	if flags&command.Write != 0 && e.term.readOnly() {
		return ErrStandby
	}
	// outOfMemory evicts, which needs a log for the deletions. As in Redis, it does so before any command.
	if e.term.logs() && e.outOfMemory(flags) && !s.requeues(cmd) {
		return errOOM
	}

	// Last, the access to data. A read on the primary needs no check of the lease here: Batch.Judge does that after
	// the read has run.
	writes := flags&command.Write != 0
	switch {
	case writes && e.role == Primary:
		return checkPrimaryWrite(s, cmd, args, size)
	case writes:
		return ErrReadOnly
	case flags&command.ReadOnly == 0, e.role == Primary:
		return nil
	case !s.readsReplica() && (cmd.Keyspace || len(cmd.KeySpecs) > 0 || flags != cmd.Flags):
		// The flags differ from the row's if EXEC or a script reads.
		return errReplicaRead
	}
	return nil
}

// checkPrimaryWrite is the end of checkCommand for a write of size bytes on the primary.
func checkPrimaryWrite(s *Session, cmd *command.Command, args [][]byte, size int64) error {
	e := s.e
	// An import and an export's stop both refuse all writes but their own.
	if e.Importing() && cmd.Flags&command.DuringImport == 0 && !s.requeues(cmd) {
		return bulk.WriteRefusal(e.ks)
	}

	if s.queues(cmd) {
		// The handler checks the format level too. But that is inside EXEC, where the rest of the transaction would be
		// committed without this command.
		if err := cmd.CheckLevel(args, e.Level()); err != nil {
			return err
		}
		if s.requeues(cmd) {
			return nil // the client may already have the reply QUEUED, and EXEC asks the log anyway
		}
	}

	// The lease and the log's room come last, because this decision stands for the whole unit (unit.go).
	e.admission = admission{decided: true, refusal: e.checkWrite(size)}
	if s.peer.Cluster && e.admission.refusal == errLeaseOver {
		return routing.ErrHeld // the write has not run, so it can be redirected once the node has stepped down
	}
	return e.admission.refusal
}

// paused reports whether a command has to wait for the end of CLIENT PAUSE.
func (e *Engine) paused(s *Session, cmd *command.Command, args [][]byte) bool {
	return e.pause.at(e.ctx.Now) != pauseNothing && e.pause.stops(s.flagsOf(cmd, args), e.ctx.Now)
}

// crossProtocol reports whether a command is the beginning of an HTTP request's
// line or header, as Redis judges it.
func crossProtocol(name []byte) bool {
	return command.EqualFold(name, "POST") || command.EqualFold(name, "HOST:")
}

// loads tells whether a command has to wait until the node has its data.
func (e *Engine) loads(cmd *command.Command, flags command.Flags) bool {
	if cmd.Flags&command.Alive != 0 {
		return !e.met.Load()
	}
	return e.role == Loading && flags&command.Loading == 0
}

// outOfMemory tells whether a command with these flags is refused because the
// data takes more than maxmemory and nothing can be evicted. EXEC has the flags of all its commands.
// A script that does not say what it does is
// let in, and refused what may need memory.
func (e *Engine) outOfMemory(flags command.Flags) bool {
	needs := flags&command.DenyOOM != 0
	if !needs && flags&command.MayReplicate == 0 {
		if e.evicting.policy.Evicts() {
			e.makeRoom() // so that who reads next is told of what went before it is answered, as in Redis
		}
		return false
	}
	e.evicting.exhausted = !e.makeRoom()
	return needs && e.evicting.exhausted
}

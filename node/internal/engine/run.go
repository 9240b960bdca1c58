package engine

import (
	"fmt"
	"strings"

	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/auth/users"
	"github.com/redoubtdb/redoubt/node/internal/cluster/routing"
	"github.com/redoubtdb/redoubt/node/internal/engine/bulk"
	"github.com/redoubtdb/redoubt/node/internal/flow"
	"github.com/redoubtdb/redoubt/node/resp"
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

// FewArgs is how many arguments a command that is fast for each of them has
// without taking its time.
const FewArgs = 64

// Fast tells whether a command with so many arguments takes no time to speak of.
func Fast(cmd *command.Command, args int) bool {
	return cmd != nil && cmd.Flags&command.Fast != 0 && args <= FewArgs
}

// Brief reports whether a command with so many short arguments accesses data and takes next to no time. Redis does not
// flag SET as fast because it may free a large value, which is done in the background here.
func Brief(cmd *command.Command, args int) bool {
	return cmd != nil && cmd.Flags&(command.ReadOnly|command.Write) != 0 && (Fast(cmd, args) || cmd.Name == "set")
}

// Outcome is what has become of a command.
type Outcome uint8

const (
	// Answered: the reply is written.
	Answered Outcome = iota
	// Blocked: the client waits for a key, see Session.Awake.
	Blocked
	// Postponed: the command was not run. It has to be run again when the client is woken, see
	// Session.Resume.
	Postponed
	// Foreign: it is none. The client speaks HTTP: a browser was made to send a request to this
	// port. The conversation is over.
	Foreign
	// Behind: the command was not run, as it might read stale data. It has to be run again when
	// Session.Ticket is called.
	Behind
	// Forward: the command has had no effect and no reply. It must run on the primary, where the
	// connection continues; see Affinity.
	Forward
)

// Pending reports whether the command is still to be run.
func (o Outcome) Pending() bool { return o == Postponed || o == Behind || o == Forward }

// Ran says how a command went.
type Ran struct {
	Outcome Outcome
	Seq     uint64 // the entry that the reply waits for
	Slow    bool   // it may have taken its time
	Held    bool   // it has not run, see routing.ErrHeld
	AtGate  bool   // it is Postponed until a budget has room, see Flow
	Wrote   bool   // it has changed data
}

// Run runs one command of a batch for s, whose reply goes to out. The lock is held. An error
// ends the conversation without the reply.
func (e *Engine) Run(s *Session, out *resp.Writer, args [][]byte) (Ran, error) {
	if e.scripts.slow != nil {
		return e.runWhileBusy(s, out, args), nil
	}
	before := len(out.B)
	out.Proto = s.proto
	e.beginUnit()
	e.speaking = speaking{s: s, out: out}
	cmd, err := e.offered.Lookup(args)
	if cmd == nil && crossProtocol(args[0]) {
		s.ending.setOver()
		return Ran{Outcome: Foreign}, nil
	}
	if cmd == nil && string(args[0]) == Oversized {
		err = e.Limits.requests().refusal()
	}
	ran := Ran{Slow: !Fast(cmd, len(args))}
	if err == nil {
		s.lastCommand = cmd
		if err = e.admit(s, cmd, args); err != nil && err == routing.ErrHeld && s.client != nil {
			return Ran{Outcome: s.hold(), Held: true}, nil
		}
		s.heldUntil = 0
		if s.readsFresh() {
			var behind bool
			if behind, err = e.admitFresh(s, cmd, err); behind {
				return Ran{Outcome: Behind}, nil
			}
		}
	}
	if err == nil && s.client == nil && e.paused(s, cmd, args) {
		err = errPaused
	}
	if err == nil && s.overrun && refusedInOverrun(cmd) {
		err = errOverrun
	}
	switch {
	case err == errForward:
		return Ran{Outcome: Forward}, nil
	case e.admission.refusal != nil && !e.Flow.admitRefusal(s):
		ran.Outcome, ran.AtGate = Postponed, true
		return ran, nil
	case err != nil:
		e.refuse(s, out, cmd, err)
	case e.paused(s, cmd, args):
		e.postpone(s)
		ran.Outcome = Postponed
		return ran, nil
	case cmd.Flags&command.NoAuth != 0 && (s.slowsLogin(cmd, args) || s.postponesForToken(cmd, args)):
		ran.Outcome = Postponed
		return ran, nil
	case cmd.Flags&command.Listening != 0 && s.postponesSubscribe(cmd, args):
		ran.Outcome = Postponed
		return ran, nil
	case !e.Flow.admit(s, out, cmd, args):
		ran.Outcome, ran.AtGate = Postponed, true
		return ran, nil
	case s.queues(cmd):
		if s.peer.Cluster && !s.tx.spoiled && !s.watchBroken { // Redis routes EXEC without commands that can never run
			s.tx.slot = s.tx.slot.Join(e.Router.Current())
		}
		s.tx.queue(cmd, s.flagsOf(cmd, args), args, e.Limits.Query.Load(), s.requestBounds())
		out.SimpleString("QUEUED")
	case s.peer.Cluster && e.Router.Current() > 0:
		e.invokeInSlot(s, out, cmd, args)
	default:
		e.invokeAlone(s, out, cmd, args)
	}
	e.Flow.noteReply(s, cmd, args, out.Len()-before)
	if e.ctx.Deferred {
		e.Flow.endDeferredPop(s)
	}
	if t := s.tracking; t != nil && s.tx == nil && !isAbout(cmd, "client") {
		t.ResetCaching() // it was for this one
	}
	wrote := e.admission.granted() || !e.unit.Empty() // a write without effect relies on earlier ones
	forwarded := e.aborted == errForward && cmd.Flags&command.RunQueue == 0
	if !forwarded && s.waited == nil {
		s.silence(out, before)
	}
	if s.resumable != nil && !forwarded {
		if err := s.resumable.endUnit(out, before, cmd); err != nil {
			return ran, err
		}
	}
	if ran.Seq, err = e.endUnit(); err != nil {
		return ran, fmt.Errorf("%w: %w", ErrLost, err)
	}
	ran.Wrote = e.admission.granted() && !e.unit.Empty()
	if wrote {
		s.wrote = e.Executed()
	}
	if forwarded {
		if out.Truncate(before); s.peer.Cluster && !s.forwards() {
			e.sendPushes()
			return s.reroute(out, args)
		}
		ran.Outcome = Forward
	}
	e.sendPushes()
	if e.pause.changed { // from now on: a transaction that paused went on to its end
		e.pause.changed = false
		e.ctx.Mode = e.mode()
	}
	var unweighed Charge
	if len(e.waits.ready) > 0 && out.Len() > flow.SmallReplies {
		// The client's account gets these replies only after the batch, but the gates need them now.
		unweighed = e.Flow.charge(out.Memory(), ran.Wrote)
	}
	served, err := e.serveBlocked()
	e.Flow.Release(unweighed)
	if err != nil {
		return ran, fmt.Errorf("%w: %w", ErrLost, err)
	}
	ran.Slow = ran.Slow || served
	if s.waited != nil {
		ran.Outcome = Blocked
	}
	ran.Seq = max(ran.Seq, e.speaking.seq)
	return ran, nil
}

// isAbout tells whether a command is a subcommand of a container.
func isAbout(cmd *command.Command, container string) bool {
	return cmd != nil && strings.HasPrefix(cmd.FullName(), container+"|")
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

// flagsOf are the flags by which a command is judged: EXEC by what it would run, and EVAL by what its
// script declares.
func (s *Session) flagsOf(cmd *command.Command, args [][]byte) command.Flags {
	if cmd.Flags&command.RunQueue != 0 && s.tx != nil {
		if s.tx.needsData {
			return cmd.Flags&^command.Loading | s.tx.flags
		}
		return cmd.Flags | s.tx.flags
	}
	return s.e.scriptFlags(cmd, args)
}

// queues tells whether the command would be queued for EXEC.
func (s *Session) queues(cmd *command.Command) bool {
	return s.tx != nil && cmd.Flags&command.InMulti == 0
}

// admit decides whether a command may run (or be queued) in the session's
// and the node's present state, in Redis's order of checks. A new reason to refuse all writes also belongs in dryRunWrite.
func (e *Engine) admit(s *Session, cmd *command.Command, args [][]byte) error {
	flags := s.flagsOf(cmd, args)
	size := int64(0)
	for _, a := range args {
		size += int64(len(a))
	}
	if cmd.Flags&command.RunQueue != 0 && s.tx != nil {
		size = s.tx.estimate()
		if e.term.logs() && !e.Importing() && s.tx.publishesAroundScript() {
			flags |= command.Write
		}
	}
	data := flags&(command.Write|command.ReadOnly) != 0
	switch {
	case cmd.Flags&command.NoAuth == 0 && s.mustAuthenticate():
		if e.Users.Unknown() {
			return users.ErrUnknown // nobody could authenticate
		}
		return errNoAuth
	case s.tx != nil && cmd.Flags&command.NoMulti != 0:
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
	switch {
	case e.mustForward(s, cmd, flags):
		return errForward
	case e.loads(cmd, flags):
		return s.whileLoading(cmd)
	}
	if err := s.checkSuperseded(cmd, flags); err != nil {
		return err
	}
	switch {
	case flags&command.Write != 0 && e.term.readOnly():
		return ErrStandby
	case e.term.logs() && e.outOfMemory(flags) && !s.requeues(cmd):
		return errOOM
	case !data:
		return nil
	case e.role == Primary:
		if flags&command.Write == 0 {
			return nil
		}
		if e.Importing() && !isAbout(cmd, "import") && !isAbout(cmd, "export") && !s.requeues(cmd) {
			return bulk.WriteRefusal(e.ks)
		}
		if s.queues(cmd) { // in EXEC, the rest of the transaction would be committed without it
			if err := cmd.CheckLevel(args, e.Level()); err != nil || s.requeues(cmd) {
				return err
			}
		}
		e.admission = admission{decided: true, refusal: e.checkWrite(size)}
		if s.peer.Cluster && e.admission.refusal == errLeaseOver {
			return routing.ErrHeld
		}
		return e.admission.refusal
	case flags&command.Write != 0:
		return ErrReadOnly
	case !s.readsReplica() && (cmd.Keyspace || len(cmd.KeySpecs) > 0 || flags != cmd.Flags):
		return errReplicaRead
	}
	return nil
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

// refuse answers an error and, inside MULTI, spoils the transaction.
func (e *Engine) refuse(s *Session, out *resp.Writer, cmd *command.Command, err error) {
	e.importer.Fence(bulkClient{s})
	s.noteRefusal(err)
	before := len(out.B)
	defer func() { e.stats.Reject(cmd, out.B[before:]) }()
	err, redirected := s.redirect(err)
	redirected = redirected || s.peer.Cluster && routing.IsRoutingError(err)
	if cmd != nil && cmd.Flags&command.RunQueue != 0 {
		// Redis discards the transaction whatever the reason.
		if s.reject(); redirected {
			out.Error(err.Error())
			return
		}
		out.Error("EXECABORT Transaction discarded because of: " + strings.TrimPrefix(err.Error(), "ERR "))
		return
	}
	if s.tx != nil {
		s.tx.spoiled = true
	}
	if sendsScript(cmd) {
		s.mayLackScripts()
	}
	out.Error(err.Error())
}

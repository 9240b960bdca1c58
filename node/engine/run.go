package engine

import (
	"strings"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/routing"
)

// The life of a command in the engine. Run takes it through three steps, all under the engine's lock:
//
//	admit     (admit.go)    It may run, is refused, or has to wait. Its handler has not been called, so a command that
//	                        waits is simply admitted again later, on this node or on the next primary.
//	execute   (here)        Its handler changes the keyspace, records effects in the unit and writes the reply.
//	                        Inside MULTI it is only queued.
//	finish    (finish.go)   The unit gets its place in the log. Messages follow it, and blocked clients are served.
//
// A refused command skips execute but not finish, because its error is a reply like any other: CLIENT REPLY may drop
// it, and a resumable connection has to count it.
//
// None of the steps waits for the log. When Run returns, a write is visible in memory but not durable. The caller
// therefore holds the reply until the entry Ran.Seq is committed (Commits), and first checks the lease (Batch.Judge).

// FewArgs is how many arguments a command that is fast for each of them has
// without taking its time.
const FewArgs = 64

// Fast tells whether a command with so many arguments takes no time to speak of.
func Fast(cmd *command.Command, args int) bool {
	return cmd != nil && cmd.Flags&command.Fast != 0 && args <= FewArgs
}

// Brief reports whether a command with so many short arguments accesses data and takes next to no time.
func Brief(cmd *command.Command, args int) bool {
	return cmd != nil && cmd.Flags&(command.ReadOnly|command.Write) != 0 && (Fast(cmd, args) || cmd.Flags&command.Brief != 0)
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

// attempt is one pass of a command through Run. It stays on the stack.
type attempt struct {
	s          *Session
	args       [][]byte
	out        *resp.Writer
	replyStart int // where its reply begins in out

	// Set by admit.
	cmd     *command.Command // nil: it is unknown
	refusal error            // the reply of a command that may not run
}

// Run runs one command of a batch for s, whose reply goes to out. The lock is held. An error
// ends the conversation without the reply.
func (e *Engine) Run(s *Session, out *resp.Writer, args [][]byte) (Ran, error) {
	if e.scripts.slow != nil {
		// A slow script has lent us the lock. Its unit is still open, and beginUnit would discard it.
		return e.runWhileBusy(s, out, args), nil
	}

	// The unit begins before admit, which records in it whether the log takes a write.
	a := attempt{s: s, args: args, out: out, replyStart: len(out.B)}
	out.Proto = s.proto
	e.beginUnit()
	e.speaking = speaking{s: s, out: out}

	ran, proceed := a.admit()
	if !proceed {
		return ran, nil
	}

	if a.refusal != nil {
		e.refuse(s, out, a.cmd, a.refusal)
	} else {
		a.execute()
	}

	return a.finish()
}

// execute runs an admitted command, or queues it for EXEC.
func (a *attempt) execute() {
	s, e := a.s, a.s.e
	switch {
	case s.queues(a.cmd):
		a.queue()
	case s.peer.Cluster && e.Router.Current() > 0: // it has keys, whose slot admit has found
		e.invokeInSlot(s, a.out, a.cmd, a.args)
	default:
		e.invokeAlone(s, a.out, a.cmd, a.args)
	}
}

// queue adds the command to the session's transaction.
func (a *attempt) queue() {
	s, e := a.s, a.s.e
	// As in Redis, commands that can never run do not decide the slot of EXEC.
	if s.peer.Cluster && !s.tx.spoiled && !s.watchBroken {
		s.tx.slot = s.tx.slot.Join(e.Router.Current())
	}
	s.tx.queue(a.cmd, s.flagsOf(a.cmd, a.args), a.args, e.Limits.Query.Load(), s.requestBounds())
	a.out.SimpleString("QUEUED")
}

// refuse answers an error and, inside MULTI, spoils the transaction.
func (e *Engine) refuse(s *Session, out *resp.Writer, cmd *command.Command, err error) {
	e.importer.Fence(bulkClient{s})
	s.noteRefusal(err)
	before := len(out.B)
	defer func() { e.stats.Reject(cmd, out.B[before:]) }()

	err, redirected := s.redirect(err)
	redirected = redirected || (s.peer.Cluster && routing.IsRoutingError(err))
	if cmd != nil && cmd.Flags&command.RunQueue != 0 {
		// Redis discards the transaction whatever the reason.
		s.reject()
		if redirected {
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

// isAbout tells whether a command is a subcommand of a container.
func isAbout(cmd *command.Command, container string) bool {
	return cmd != nil && strings.HasPrefix(cmd.FullName(), container+"|")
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

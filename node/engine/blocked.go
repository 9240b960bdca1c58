package engine

import (
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/mem/argv"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/flow"
	"github.com/redoubtdb/redoubt/node/routing"
)

// Clients that wait for a key. How a command comes to wait, and what it waits for, is
// said in command/block.go; who is served next, in waits.go.
//
// A client that waits executes nothing. When a unit has ended, the goroutine that ran it
// runs the commands that it woke again, still under the engine's lock. Each is a unit of its
// own, the next in the log, and is admitted like any write: a primary that may not write
// serves nobody. The client is woken and asks for its Answer, which it handles like the
// replies of a batch: that of the term in which the command ran.
//
// While a budget is used up, the clients of a key are served in the key's turn, see flowkeys.go.
//
// No wait outlasts the node's role or its data. A client that can be forwarded continues its wait
// on another node, with the remaining timeout, and a cluster client is redirected. Others get -UNBLOCKED and are closed, as in Redis.

const errUnblockedByRole = "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)"

const errUnblockedByClient = "UNBLOCKED client unblocked via CLIENT UNBLOCK"

// farAway is from when on a timeout is as good as none: Go's times end in 292 years.
const farAway = 100 * 365 * 24 * time.Hour

// blockedClient is a client that waits, and what came of it. But for what mu guards it
// is guarded by the engine's lock, which is taken before mu.
type blockedClient struct {
	waiter
	s         *Session
	cmd       *command.Command
	wait      command.Wait    // with its own copy of Args, and without Keys
	more      bool            // run again, the command found nothing again
	timed     bool            // it waits for a time only
	late      bool            // its time is up, but one of its keys is held for it, see flowkeys.go
	timeout   *time.Timer     // ends a wait for keys; may be nil
	postponed bool            // by CLIENT PAUSE, after a key has woken it
	term      *term           // in which the wait began; nil: in none
	retry     *time.Timer     // see retryAt; may be nil
	cancel    func()          // ends the search that it waits for, see search.go; nil: there is none
	searched  <-chan struct{} // closed by cancel
	age       flow.Age        // when it began to wait
	replicas  *replicaWait    // nil, unless the command is WAIT or WAITAOF

	mu     sync.Mutex
	over   bool    // nobody may serve it any more
	answer *Answer // nil while it waits, or when the client ended it
}

// Answer is what a client is told that has waited for a key.
type Answer struct {
	Batch        // in which it was made; to be judged, and Answered
	Reply []byte //
	Seq   uint64 // that the reply waits for
	Over  bool   // the reply has become longer than it may be: the conversation ends without it
	Last  bool   // the conversation ends after it
	Moves bool   // there is no reply: the wait continues on another node, see Session.Leave
	// Retry is the request that the client runs next, on this node; there is no reply. nil: none.
	Retry [][]byte
	// Confirmation follows the reply on a resumable link.
	Confirmation Confirmation
	// Charged is what the reply takes of Flow.Memory. The client releases it, once its own account has the reply.
	Charged Charge
	Wrote   bool // as in Ran

	concluded bool
	out       *resp.Writer // what Awake makes Reply of, without the lock
}

// Block implements command.Blocker: it lets the client wait.
func (s *Session) Block(w command.Wait) {
	e := s.e
	if b := s.blocked; b != nil {
		b.more = true // it keeps its place
		e.retryAt(b, w.Retry)
		return
	}
	if s.resumable != nil {
		w.Until = s.resumable.shorten(w.Until, e.ctx.Now)
	}
	b := &blockedClient{s: s, cmd: e.ctx.Cmd, wait: w, term: e.term, age: flow.Now()}
	b.wait.Args, b.wait.Keys = argv.Copy(w.Args), nil
	b.waiter = waiter{typ: w.Type, anyChange: w.AnyChange, claims: w.Claims, client: b}
	memory := queuedMemory + argv.Memory(b.wait.Args)
	for _, k := range w.Keys {
		b.keys = append(b.keys, watchKey{s.db, string(k)})
		memory += watchedMemory + int64(len(k))
	}
	e.waits.add(&b.waiter)
	e.retryAt(b, w.Retry)
	s.blocked, s.waited = b, b
	s.waitMemory.Store(memory)
	until, now := time.Time{}, time.Now()
	if left := time.UnixMilli(w.Until).Sub(e.Clock.At(now)); w.Until > 0 && left < farAway {
		until, b.timed = now.Add(left), true
	}
	if b.timed && len(b.keys) > 0 {
		// Whether the keys have nothing is known only under the lock, which the client must not wait for once it
		// may have been served (see Awake).
		b.timeout = time.AfterFunc(until.Sub(now), func() { s.keysTimeUp(b) })
		until = time.Time{}
	}
	s.client.Sleep(until)
}

// keysTimeUp ends a wait for keys whose time is up, unless one of them may have something for the client.
func (s *Session) keysTimeUp(b *blockedClient) {
	e := s.e
	e.lock.Lock()
	defer e.lock.Unlock()
	if s.blocked != b {
		return
	}
	b.late = true
	if !b.postponed && !e.Flow.keys.holds(b, e.scripts.slow != nil) {
		e.tryEnd(b, byTimeout)
	}
}

// wake hears that a key has changed.
func (e *Engine) wake(db int, key []byte) {
	if q := e.waits.queues[watchKey{db, string(key)}]; q != nil {
		k := watchKey{db, string(key)}
		c := e.contentOf(k)
		e.waits.touched(k, c)
		if !q.wakes(c) {
			e.Flow.keys.noteEmptied(k)
		}
	}
}

func (e *Engine) contentOf(k watchKey) content {
	ref, found := e.ks.DB(k.db).Lookup([]byte(k.key))
	if !found {
		return content{}
	}
	return content{found: true, typ: ref.Type()}
}

// serveBlocked runs the commands of clients that the units before it have woken. The
// lock is held, a batch has begun. The error is that the term is over.
func (e *Engine) serveBlocked() (served bool, err error) {
	due := e.pause.due(e.ctx.Now)
	if len(due) == 0 && len(e.waits.ready) == 0 {
		return false, nil
	}
	defer e.Flow.keys.settle()

	for _, b := range due {
		if b.s.blocked != b {
			continue
		}
		served = true
		if e.Flow.mayDefer(b) { // only a key has a place at a gate
			for _, k := range b.keys {
				e.wake(k.db, []byte(k.key))
			}
			e.Flow.keys.unsure = append(e.Flow.keys.unsure, b) // they may be empty by now
			continue
		}
		if err = e.runAgain(b); err != nil {
			return served, err
		}
	}

	// What woke them may have taken its time, and the key may have expired meanwhile.
	e.ctx.Now = max(e.ctx.Now, e.Clock.Now().UnixMilli())
	var pass keyPass
	err = e.waits.serve(e.contentOf, func(w *waiter) error {
		served = true
		return pass.try(&e.Flow, e.waits.serving, w.client, e.runAgain)
	})
	return served, err
}

// runAgain runs the command of a client that waits once more.
func (e *Engine) runAgain(b *blockedClient) error {
	s := b.s
	b.mu.Lock() // until it is decided, the client cannot end the wait
	defer b.mu.Unlock()
	if b.over || s.gone() {
		e.unblock(b) // it is about to go
		return nil
	}
	if e.pause.stops(b.cmd.Flags, e.ctx.Now) {
		e.pause.postpone(b)
		return nil
	}
	e.beginUnit()
	b.more = false
	out := &resp.Writer{Proto: s.proto, Limit: e.Limits.reply(), Later: true}
	switch err := checkCommand(s, b.cmd, b.wait.Args); err {
	case nil:
		e.invokeAlone(s, out, b.cmd, b.wait.Args)
	case errForward:
		e.moveWait(b)
		return nil
	case routing.ErrHeld:
		e.retryWait(b)
		return nil
	default:
		out.Error(err.Error())
		e.stats.Reject(b.cmd, out.B)
	}
	a := &Answer{out: out}
	if !b.more {
		a.conclude(s, !e.unit.Empty())
	}
	seq, err := e.endUnit()
	switch {
	case err != nil:
		return err
	case b.more:
		e.sendPushes()
		if b.late {
			e.end(b, byTimeout)
		}
		return nil
	}
	a.Seq, a.Wrote = seq, e.admission.granted() && !e.unit.Empty()
	e.Flow.noteReply(s, b.cmd, b.wait.Args, out.Len())
	e.resolve(b, a)
	e.sendPushes()
	return nil
}

// conclude makes the reply final. If logs, it is that of the unit under way, which has effects.
func (a *Answer) conclude(s *Session, logs bool) {
	a.concluded = true
	s.silence(a.out, 0)
	if r := s.resumable; r != nil {
		r.finish(a.out, 0, logs)
		a.Confirmation = r.request.confirmation
	}
}

// resolve ends the wait of b, whose mu is held, and wakes the client.
func (e *Engine) resolve(b *blockedClient, a *Answer) {
	e.unblock(b)
	a.Batch = e.answering(time.Time{})
	if b.cmd.Flags&command.Write != 0 {
		b.s.wrote = e.Executed()
	}
	if !a.Moves && !a.concluded {
		a.conclude(b.s, false)
	}
	// One push can serve many clients before any of their goroutines has run.
	a.Charged = e.Flow.charge(a.out.Memory(), a.Wrote)
	b.over, b.answer = true, a
	if b.s.hears() {
		b.s.client.Owe()
	}
	b.s.client.Wake()
}

// moveWait ends the wait of b here, whose mu is held, so that it continues on another node.
func (e *Engine) moveWait(b *blockedClient) {
	b.s.interrupted = b
	e.resolve(b, &Answer{out: &resp.Writer{}, Moves: true})
}

// retryWait ends the wait of b, whose mu is held, without a reply. The client runs the command again with the rest
// of its timeout, and is then redirected, held or blocked again.
func (e *Engine) retryWait(b *blockedClient) {
	e.unblock(b)
	b.over = true
	b.answer = &Answer{Batch: e.answering(time.Time{}), Retry: b.wait.Remaining(e.Clock.Now().UnixMilli())}
	b.s.client.Wake()
}

// unblock takes b out of the table.
func (e *Engine) unblock(b *blockedClient) {
	e.waits.remove(&b.waiter)
	e.Flow.keys.noteLeft(b)
	e.retryAt(b, 0)
	if b.timeout != nil {
		b.timeout.Stop()
	}
	if b.cancel != nil {
		b.cancel()
	}
	if b.replicas != nil {
		b.replicas.Stop()
	}
	if b.s.blocked == b {
		b.s.blocked = nil
	}
}

// ending is how a wait ends but by being served.
type ending uint8

const (
	byTimeout ending = iota // also by CLIENT UNBLOCK
	byClient                // CLIENT UNBLOCK ERROR
	byRole                  // the node is not what it was
)

// end ends the wait of b, whose mu is held, without its command having been served.
func (e *Engine) end(b *blockedClient, how ending) {
	if b.term != nil && b.term != e.term {
		how = byRole // it cannot be told that nothing came: it may have, elsewhere
	}
	if b.replicas != nil {
		if a := b.replicas.answer(b, how); a != nil {
			e.stats.Count(b.cmd, a.out.B)
			e.resolve(b, a)
			return
		}
	} else if how == byRole && b.s.reroutesWait() || how != byClient && b.cancel != nil {
		e.retryWait(b)
		return
	}
	if how == byRole && !e.serving() && (b.s.forwards() || b.s.affinity == AnyReplica) {
		e.moveWait(b)
		return
	}
	out := &resp.Writer{Proto: b.s.proto}
	switch how {
	case byTimeout:
		out.NullArray()
	case byClient:
		out.Error(errUnblockedByClient)
	case byRole:
		out.Error(errUnblockedByRole)
	}
	e.stats.Count(b.cmd, out.B)
	e.resolve(b, &Answer{out: out, Seq: e.dependsOn(b.cmd, b.wait.Args), Last: how == byRole})
}

// tryEnd is end for another goroutine than the client's own. It reports whether b
// still waited.
func (e *Engine) tryEnd(b *blockedClient, how ending) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.over {
		return false
	}
	e.end(b, how)
	return true
}

// unblockAll tells everybody who waits that the node is not what it was. Who is paused
// finds out by trying again.
func (e *Engine) unblockAll() {
	for _, w := range e.waits.all() {
		e.tryEnd(w.client, byRole)
	}
	e.waits = newWaitTable()
	e.Flow.keys.clear()
	e.pause.woken = nil
	e.pause.wake()
}

// Waking is why a client that waits for a key asks for its answer.
type Waking uint8

const (
	// Woken: it may have been woken, or not.
	Woken Waking = iota
	// Late: its time is up, or it was woken.
	Late
	// Leaving: nobody is there any more to be answered.
	Leaving
)

// Awake is asked by the goroutine of a client that waits whether that is over: by an answer, or
// without one because it is leaving. The lock is not taken when the client was served: a
// primary that leaves its place waits for replies under it.
func (s *Session) Awake(why Waking) (a *Answer, over bool) {
	b := s.waited
	b.mu.Lock()
	a = b.answer
	if why == Late && a == nil && len(b.keys) > 0 { // keysTimeUp decides that
		s.client.Sleep(time.Time{}) // under mu, so that it cannot undo the wake-up for an answer
		why = Woken
	}
	b.over = b.over || why != Woken
	b.mu.Unlock()
	if a == nil {
		switch why {
		case Woken:
			return nil, false
		case Late:
			a = s.timeUp(b)
		case Leaving:
			s.e.lock.Lock()
			s.e.unblock(b)
			s.e.lock.Unlock()
		}
	}
	s.waited = nil
	s.waitMemory.Store(0) // without the lock, as over: others may be looking at the client
	if a == nil {
		return nil, true
	}
	if a.Retry != nil {
		return a, true
	}
	counted := a.out.Len()
	if a.out.Fill(); s.resumable != nil {
		s.resumable.Skip(len(a.out.B) - counted)
	}
	a.Reply, a.Over = a.out.B, a.out.Over
	if a.Last {
		s.ending.setOver()
	}
	return a, true
}

func (s *Session) timeUp(b *blockedClient) *Answer {
	s.e.lock.Lock()
	defer s.e.lock.Unlock()
	b.mu.Lock()
	defer b.mu.Unlock()
	s.e.end(b, byTimeout)
	return b.answer
}

// StopWaiting ends what wait there is when the client has gone.
func (s *Session) StopWaiting() {
	s.LeaveGate()
	s.forgetPostponed()
	if s.waited == nil {
		return
	}
	if a, _ := s.Awake(Leaving); a != nil {
		a.Answered() // to nobody
		s.e.Flow.Release(a.Charged)
	}
}

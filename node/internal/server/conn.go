package server

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/quickack"
	"github.com/redoubtdb/redoubt/node/internal/engine"
	"github.com/redoubtdb/redoubt/node/internal/flow"
	"github.com/redoubtdb/redoubt/node/internal/forward/channel"
	"github.com/redoubtdb/redoubt/node/internal/netio/poller"
	"github.com/redoubtdb/redoubt/node/resp"
)

// Bounds of what one connection does and holds.
const (
	// maxHeld is how many bytes of replies may wait for a commit before the
	// connection stops reading.
	maxHeld = 1 << 20
	// longCommand is how many bytes of a command that is still arriving are worth a goroutine. A stream stays longer with
	// its loop, which has to read the link anyway.
	longCommand       = 32 << 10
	longStreamCommand = 256 << 10
	// shortPipeline is up to how many commands are not worth corking the log for.
	shortPipeline = 16
	// smallBuffer is a read buffer, in bytes, that an idle connection may keep;
	// a larger one is given back after idleAfter.
	smallBuffer = 1 << 10
	idleAfter   = 2 * time.Second
	// quitGrace is how long a connection that said goodbye waits for its
	// held replies to be committed and sent.
	quitGrace = 5 * time.Second
	// refusalGrace replaces it for a resumable connection that the node closes. Its client still waits for those replies.
	refusalGrace = 30 * time.Second
	// lingerTime is how long such a client has to leave.
	lingerTime = time.Second
	// halfCloseGrace is how long a connection waits for commits, searches and holds after its input has ended.
	// The client may be gone, and such connections must not pile up while the log stalls.
	halfCloseGrace = 30 * time.Second
	// busyAfter is how long a client waits for a slow command of somebody else before what it
	// asks for is answered aside, if that is possible.
	busyAfter = 50 * time.Millisecond
)

// errGoodbye: the conversation is over: QUIT, CLIENT KILL of itself, or bytes
// that are no commands.
var errGoodbye = errors.New("node: conversation ended")

// conn is one client's connection. Whoever serves it, one goroutine at a time, alone uses what is not said to be for
// others.
type conn struct {
	srv          *Server
	nc           net.Conn
	session      *engine.Session
	rd           *resp.Reader // nil while it is parked and idle, see silent
	out          *output
	bufferSize   atomic.Int64 // of the reader, for CLIENT LIST
	received     atomic.Int64 // bytes in it
	heard        atomic.Int64 // bytes that were ever read
	mem          flow.Account
	reserved     int64                 // the size that the reader's buffer may grow to, see reserveInput
	waits        atomic.Pointer[waits] // nil: it has never waited
	awaitsClient atomic.Bool           // its goroutine waits for a request or a key, and not for the node
	deadline     atomic.Bool           // a read deadline may be set
	forPrimary   atomic.Bool           // the client has come to the primary, see Arrival
	newLimits    atomic.Bool           // CONFIG SET changed the protocol's limits
	reading      atomic.Bool           // it waits for the client to say something
	woken        atomic.Bool           // by MoveOn
	parked       atomic.Bool           // it is left to the loop
	silence      atomic.Int32          // for how many seconds, see lookAfter
	known        bool                  // it has said something, see meet
	unopened     bool                  // a stream whose loop has yet to read its hello
	forwarded    bool                  // by a relay or another node
	class        linkClass             // what it counts toward

	early  []byte                                  // what the client has said before it came here
	moved  func(net.Conn, json.RawMessage, []byte) // see Arrival
	onward func()                                  // the client goes on elsewhere, on the same connection
	pace   pace

	loop    *loop        // serves it while nobody has to wait for the client; nil: it has a goroutine
	watched *poller.Conn // the socket of nc, if a loop serves it or has
	driver  *driver      // the goroutine that serves it now is a loop's; nil: its own

	*batch // being executed, or suspended
}

// converse runs the commands that have been read, if err is nil, and reads on until the conversation ends, or the
// client is left to its loop (errParked).
func (c *conn) converse(err error) error {
	if err == nil && !c.known {
		c.known = true
		err = c.meet()
	}
	for ; err == nil || err != errParked && c.woken.Swap(false); err = c.fill() {
		if err != nil {
			if c.mustMove() {
				return c.move(0)
			}
			continue // it may stay after all
		}
		switch err = c.runBuffered(); err {
		case errSuspended:
			return c.suspend()
		case errGrouped:
			return c.joinGroup()
		}
		c.session.LeaveGate()
		c.received.Store(int64(c.rd.Buffered()))
		if c.halfClosed() && (err == nil || endOfInput(err)) {
			c.out.finish(time.Until(c.finishBy))
			err = io.EOF
		}
		c.batch.release()
		c.batch = nil
		if err != nil {
			return err
		}
		c.trim()
	}
	return err
}

// fill reads what has arrived, waiting for it at most as long as `timeout`. A
// client found idle gives back the buffer that a busier time has left it.
func (c *conn) fill() error {
	if c.newLimits.Swap(false) {
		c.rd.SetLimits(c.limits())
	}
	if err := c.reserveInput(); err != nil {
		return err
	}
	if c.loop != nil && len(c.early) == 0 && (c.rd.Buffered() < longCommand || c.stream() != nil && c.rd.Buffered() < longStreamCommand) {
		return c.park()
	}
	c.alone()
	timeout := time.Duration(c.srv.cfg.Timeout.Load()) * time.Second
	if c.session.Subscribed() {
		timeout = 0 // it waits for others to say something
	}
	if c.rd.Size() > smallBuffer && c.rd.Buffered() == 0 && (timeout == 0 || timeout > idleAfter) {
		err := c.fillWithin(idleAfter)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		c.rd.Release()
		c.bufferSize.Store(int64(c.rd.Size()))
		timeout = max(0, timeout-idleAfter)
	}
	return c.fillWithin(timeout)
}

// fillWithin reads, waiting at most d; 0 waits for as long as it takes.
func (c *conn) fillWithin(d time.Duration) error {
	switch {
	case d > 0:
		c.deadline.Store(true)
		c.nc.SetReadDeadline(time.Now().Add(d))
	case c.deadline.Load():
		c.deadline.Store(false)
		c.nc.SetReadDeadline(time.Time{})
	}
	forPrimary := c.forPrimary.Load()
	if forPrimary {
		c.reading.Store(true)
		if c.mustMove() { // whoever said so may not have seen it read
			c.wakeToMove()
		}
	}
	c.awaitsClient.Store(true)
	err := c.read()
	c.awaitsClient.Store(false)
	if forPrimary {
		c.reading.Store(false)
	}
	return err
}

// read reads once.
func (c *conn) read() error {
	err := c.rd.Fill(c)
	c.bufferSize.Store(int64(c.rd.Size()))
	c.received.Store(int64(c.rd.Received()))
	return err
}

// Read reads from the client, counting, for the reader's Fill. By now Fill has
// made room for it.
func (c *conn) Read(b []byte) (int, error) {
	c.weigh()
	c.session.Heard()
	if len(c.early) > 0 {
		n := copy(b, c.early)
		c.early = c.early[n:]
		return n, nil
	}
	n, err := c.hear(b)
	if c.watched != nil && c.stream() == nil {
		quickack.AfterRead(c.watched, n)
	}
	if l := c.link(); l != nil {
		n, err = l.decode(b[:n], err)
	}
	c.heard.Add(int64(n))
	if c.known || n > 0 && !channel.BeginsProbe(b[:n]) {
		c.srv.Stats.NetInput.Add(uint64(n))
		c.srv.Stats.Reads.Add(1)
	}
	return n, err
}

// sent implements outputOwner.
func (c *conn) sent(bytes int) {
	c.srv.Stats.NetOutput.Add(uint64(bytes))
	c.srv.Stats.Writes.Add(1)
}

// hear reads without waiting if the goroutine is a loop's.
func (c *conn) hear(b []byte) (int, error) {
	if c.driver == nil {
		return c.nc.Read(b)
	}
	if t := c.tls(); t != nil {
		return t.ReadNow(b)
	}
	return c.watched.ReadNow(b)
}

// runBuffered runs every whole command that has been read, first those of a batch that was suspended.
func (c *conn) runBuffered() error {
	if c.batch == nil {
		c.batch = batches.Get().(*batch)
	} else if err := c.runBatch(c.resumeAt); err != nil {
		return err
	}
	c.rd.SetLimits(c.limits())
	for {
		if err := c.checkState(); err != nil {
			return err
		}
		c.protocolErr = c.parse(c.rd, c.session, c.link())
		if len(c.ends) > 0 || c.rd.Discarding() {
			c.reserved = 0 // the request that it was for has ended
		}
		c.share(c.rd)
		c.weigh()
		if err := c.checkAbandoned(); err != nil {
			return err
		}
		c.prepare()
		if err := c.runBatch(0); err != nil || len(c.ends) == 0 {
			return err
		}
	}
}

// runBatch runs the batch from command number next on.
func (c *conn) runBatch(next int) error {
	for c.executed.unanswered || next < len(c.ends) && !c.session.Over() {
		last, err := engine.Answered, error(nil)
		if next, last, err = c.advance(next); err != nil {
			return err
		}
		if !c.atGate {
			c.session.LeaveGate() // it may have been woken there, and the queue waits for it
		}
		if last == engine.Postponed || last == engine.Blocked {
			c.alone()
			c.dropSpareBuffer()
		}
		switch last {
		case engine.Postponed:
			if c.atGate {
				err = c.awaitTurn(next, c.protocolErr != nil)
			} else if !c.session.CheckToken() {
				err = c.awaitUnpaused(next, c.protocolErr != nil)
			}
		case engine.Behind:
			err = c.awaitFresh(next)
		case engine.Blocked:
			var retry [][]byte
			if retry, err = c.awaitServed(next, c.protocolErr != nil); err == errWaitMoves {
				return c.move(next)
			}
			if retry != nil {
				c.restart(retry, next)
				next = 0
			}
		case engine.Forward:
			return c.move(next)
		}
		if err != nil {
			return err
		}
	}
	over := c.session.Over() || c.session.Dismissed(len(c.ends) == 0 && c.rd.Buffered() == 0 && len(c.early) == 0)
	if c.protocolErr != nil && !over {
		c.w.Error("ERR " + c.protocolErr.Error())
		c.mark(0)
		if err := c.sendUnjudged(); err != nil {
			return err
		}
	}
	if over || c.protocolErr != nil {
		if l := c.link(); l != nil {
			l.end(errGoodbye)
		}
		c.out.drain(quitGrace)
		c.linger()
		return errors.Join(errGoodbye, c.protocolErr)
	}
	return nil
}

// advance is execute, once the client's limits allow it. If a group has run the commands, it only answers.
func (c *conn) advance(next int) (int, engine.Outcome, error) {
	c.atGate = false
	if c.executed.unanswered {
		return c.respond()
	}
	if err := c.awaitCommits(next); err != nil {
		return next, engine.Answered, err
	}
	switch {
	case c.halfClosed() && c.mustStopAt(c.command(next)):
		return next, engine.Answered, c.stopHalfClosed()
	case c.mustMove():
		return next, engine.Forward, nil
	}
	c.checkOverrun()
	c.w.Limit, c.w.Later = c.srv.cfg.ReplyLimit(), true
	if c.joinsGroup(next) {
		return next, engine.Answered, errGrouped
	}
	return c.execute(next)
}

// awaitCommits blocks while too many of the client's replies are held. That limits only this client, so it needs no
// gate, and it is usually over after one commit.
func (c *conn) awaitCommits(next int) error {
	if !c.out.holdsOver(maxHeld) {
		return nil
	}
	c.session.StepAside()
	began := time.Now()
	if err := c.out.waitCommits(maxHeld); err != nil {
		return err
	}
	if time.Since(began) < longWait {
		return nil
	}
	return c.checkInputEnded(next)
}

// linger waits until the client has left as well, so that it gets the last reply: if the connection were
// closed while something arrives, it would be reset.
func (c *conn) linger() {
	c.alone()
	half, ok := c.nc.(interface{ CloseWrite() error })
	if !ok || c.out.over() != nil || half.CloseWrite() != nil {
		return
	}
	c.nc.SetReadDeadline(time.Now().Add(lingerTime))
	io.Copy(io.Discard, c.nc)
}

// execute runs the batch from command number next on under one hold of the
// engine's lock, until all ran, enough replies have gathered or enough time has
// passed, and sends their replies. It returns the number of the first that did
// not run, and what has become of the last one.
func (c *conn) execute(next int) (int, engine.Outcome, error) {
	e := c.srv.engine
	long := c.pace.long(func() bool { return c.small(next) && c.all(next, e.Table(), engine.Fast) })
	if long {
		c.alone() // it may stand in line for long
	}
	switch {
	case !long && e.TryLock():
	case e.MayAside(c.session, c.command(next)):
		if long = false; !e.LockWithin(busyAfter) {
			return c.executeAside(next)
		}
	default:
		e.LockFor(long)
	}
	return c.executeLocked(next, long)
}

// executeLocked is execute with the engine's lock, taken for long or not, which it lets go of.
func (c *conn) executeLocked(next int, long bool) (int, engine.Outcome, error) {
	c.runLocked(next, next, time.Now())
	c.srv.engine.UnlockFor(long)
	return c.respond()
}

// runLocked is the part of execute that needs the lock, and returns how long it took from now. The commands before
// number prefetched need no prefetching. respond must follow.
func (c *conn) runLocked(next, prefetched int, now time.Time) time.Duration {
	e := c.srv.engine
	if c.Gone() { // evicted, most likely, while it waited
		c.executed = execution{unanswered: true, next: next, err: c.out.over()}
		return 0
	}
	b := e.Begin(now)
	b.Cork(c.inLongPipeline(next))
	ran, replied, err := engine.Ran{}, 0, error(nil)
	upToWrite := 0 // the replies up to that of the last write, in bytes
	l, confirmed := c.link(), engine.Confirmation{}
	for more := !c.mustMove(); more && next < len(c.ends); {
		if next == prefetched && len(c.ends)-next >= engine.PrefetchFrom {
			prefetched = c.prefetch(next)
		}
		replied = len(c.w.B)
		if l == nil {
			ran, err = e.Run(c.session, c.w, c.command(next))
		} else {
			ran, confirmed, err = l.resumable.Run(c.w, c.command(next), c.offsets[next], l.frames.Acked())
		}
		if ran.Wrote {
			c.wrote, upToWrite = true, c.w.Len()
		}
		if ran.Outcome.Pending() {
			break
		}
		next++
		switch {
		case err != nil:
		case c.w.Over:
			err = errOutputLimit
		case ran.Outcome == engine.Answered, len(c.w.B) > replied: // otherwise the reply is still to come
			if c.mark(ran.Seq); l != nil {
				c.confirm(confirmed)
			}
		}
		more = err == nil && !c.session.Over() && ran.Outcome == engine.Answered && !c.hasEnoughReplies() && c.w.Complete() && b.More(ran.Slow) && !c.mustMove() && !c.halfClosed()
	}
	if c.session.ListensToPrimary() {
		c.forPrimary.Store(true)
	}
	c.afterWrite = c.w.Len() - upToWrite
	c.mem.MakesWrite(upToWrite > flow.SmallReplies)
	c.weigh()
	b.Cork(ran.Outcome == engine.Answered && c.inLongPipeline(next))
	took := b.End(c.session)
	c.pace.note(took)
	c.executed = execution{unanswered: true, batch: b, next: next, last: ran, lastReply: replied, err: err}
	return took
}

// hasEnoughReplies reports whether the batch's replies should be sent before another command runs.
func (c *conn) hasEnoughReplies() bool {
	n := int64(len(c.w.B))
	return n >= enoughReplies || (n > flow.SmallReplies && n >= c.srv.memory.BatchReplies())
}

// inLongPipeline reports whether the client has sent more, from command number next on, than runs while the log's
// goroutine wakes up.
func (c *conn) inLongPipeline(next int) bool {
	return len(c.ends)-next > shortPipeline || c.rd.Buffered() > 0
}

// prefetch prefetches the keys of some commands from number next on, and returns the first that it has left out.
func (c *conn) prefetch(next int) int {
	p := c.srv.engine.Prefetcher()
	for end := min(len(c.ends), next+engine.PrefetchAtOnce); next < end; next++ {
		p.Add(c.session, c.command(next))
	}
	p.Flush()
	return next
}

// respond is the part of execute after the lock: it checks the lease, and sends or holds the replies.
func (c *conn) respond() (int, engine.Outcome, error) {
	b, next, ran, err := c.executed.batch, c.executed.next, c.executed.last, c.executed.err
	if err == nil && !c.w.Complete() {
		err = c.complete()
	}
	if err != nil {
		c.dropReplies(c.executed.lastReply)
		c.out.mute() // an invalidation would confirm the dropped reply
	}
	c.executed, c.atGate = execution{}, ran.AtGate
	if ran.Outcome == engine.Foreign {
		c.srv.warnCrossProtocol(c)
	}
	if (ran.Held || ran.AtGate) && len(c.marks) == 0 {
		b = b.WithoutReplies()
	}
	free, dropped := c.hold(b, err)
	if d := c.driver; d != nil && free < len(c.w.B) {
		d.wrote = true
	} else if d != nil {
		d.answered += next
	}
	if dropped != nil {
		return next, ran.Outcome, dropped
	}
	return next, ran.Outcome, cmp.Or(c.flush(free), err)
}

// prepare does what takes long about the batch's large arguments, before the lock is taken.
func (c *conn) prepare() {
	if len(c.shared) == 0 {
		return
	}
	c.alone()
	for i := range c.ends {
		c.srv.engine.Prepare(c.session, c.command(i))
	}
}

// complete puts the large strings into the last reply. Neither the lock nor the clients of a loop wait for that.
func (c *conn) complete() error {
	c.alone()
	end, counted := len(c.w.B), c.w.Len()
	if c.w.Fill(); c.w.Over {
		return errOutputLimit
	}
	if l := c.link(); l != nil {
		l.resumable.Skip(len(c.w.B) - counted)
		if n := len(c.confirmations); n > 0 && c.confirmations[n-1].end == end {
			c.confirmations[n-1].end = len(c.w.B)
		}
	}
	c.marks[len(c.marks)-1].end = len(c.w.B)
	c.weigh()
	return nil
}

// executeAside answers one command while another client's takes its time.
func (c *conn) executeAside(next int) (int, engine.Outcome, error) {
	e := c.srv.engine
	if !e.Aside(c.session, c.w, c.command(next)) {
		e.LockFor(false)
		return c.executeLocked(next, false)
	}
	c.mark(0)
	if l := c.link(); l != nil {
		c.confirm(l.resumable.RanAside(c.offsets[next], c.w.B))
	}
	return next + 1, engine.Answered, c.sendUnjudged()
}

// sendUnjudged sends replies that depend on no data.
func (c *conn) sendUnjudged() error {
	free, err := c.take(0)
	if err != nil {
		return err
	}
	return c.flush(free)
}

// take gives the batch's replies to the output, see output.take.
func (c *conn) take(generation uint64) (free int, _ error) {
	if l := c.link(); l != nil {
		if confirmed := c.frame(); confirmed > 0 {
			defer l.resumable.Handed(confirmed)
		}
	}
	upToWrite := 0
	if c.wrote {
		upToWrite = max(len(c.w.B)-c.afterWrite, 1)
	}
	return c.out.take(c.w.B, c.marks, &c.srv.engine.Commits, generation, upToWrite)
}

// hold judges the replies of what was executed, and holds back those that wait. It returns how
// much may be written at once, or why they are dropped. closing, unless it is nil, ends the connection after these
// replies. A resumable link still gets them, except at the end of the term, when the next primary answers.
func (c *conn) hold(b engine.Batch, closing error) (free int, _ error) {
	defer b.Answered()
	if closing != nil && (c.link() == nil || errors.Is(closing, engine.ErrLost)) {
		if c.wrote {
			c.out.dropWrite()
		}
		return 0, closing
	}
	if err := b.Judge(); err != nil {
		return 0, err
	}
	return c.take(b.Generation())
}

// flush writes the replies that need not wait. The memory of large
// ones goes with them.
func (c *conn) flush(free int) error {
	err := c.out.flush(c.w.B[:free])
	sent := len(c.w.B)
	if sent > maxBatchReply {
		c.out.recycle(c.w.Detach())
	}
	c.w.B, c.marks = c.w.B[:0], c.marks[:0]
	c.wrote = false
	if sent > flow.SmallReplies {
		c.weigh()
	}
	c.mem.MakesWrite(false)
	return err
}

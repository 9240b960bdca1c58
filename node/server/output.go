package server

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
	"github.com/redoubtdb/redoubt/internal/net/lazycond"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/flow"
)

// errOutputLimit: the client did not read its replies and passed
// client-output-buffer-limit.
var errOutputLimit = errors.New("node: client output buffer limit reached")

// writeError is a failure of the connection, rather than a decision to close it.
type writeError struct{ error }

func (e writeError) Unwrap() error { return e.error }

// output is the sending half of a connection. Replies leave in order; one that
// waits for a commit holds back those after it. Replies that need not wait
// are written by whoever has run the commands, as far as the client takes them at once; others by the connection's
// loop when they are released. What the client does not take, and without a loop all others, are written by a second
// goroutine that is started when it is needed. So the first one always reads on.
type output struct {
	nc    atOnce
	owner outputOwner
	loop  *loop // sends what is released; nil: the second goroutine does

	mu       sync.Mutex
	changed  lazycond.Cond // on mu: something was released, written or cut
	held     []heldReply
	late     []heldReply // pushed while replies are owed: they come behind
	heldSize int64
	written  atomic.Int64       // bytes that the client has ever taken
	writeEnd int64              // the value of written at which it has the reply to its last write, or more
	socket   socketState        // see conn.mayLoseWrite
	muted    bool               // pushes are dropped
	stalled  bool               // the loop continues a write to a stream, in place of the second goroutine
	ready    int32              // how many of held wait for the client alone
	unread   int64              // their bytes, and those being written
	released uint64             // replies that wait for this seq or less may leave
	owed     bool               // replies were made that take has not been given
	writing  bool               // somebody is writing to nc without the lock
	listed   bool               // the loop is going to send what may leave
	started  bool               // the second goroutine runs
	ended    atomic.Bool        // err is set; read without mu
	err      error              // why nothing is sent any more
	cancel   context.CancelFunc // ends the last wait, see during
	watch    *limitWatch        // see watchLimit; nil: not running
}

// limitWatch is what an output needs only while its replies pile up.
type limitWatch struct {
	recheck *time.Timer
	softAt  time.Time // since when the soft limit is passed; zero: it is not
}

// outputOwner is whose an output is. Its methods are called with the output's lock and must not wait.
type outputOwner interface {
	// outputLimit bounds what is held.
	outputLimit() OutputLimit
	// account is charged for held replies; nil: they count toward no budget.
	account() *flow.Account
	// sent is told of each write.
	sent(bytes int)
	// alone is told before its goroutine waits for the client or a commit.
	alone()
}

// What an output keeps for the next time: a busier time must not
// leave a large buffer with every connection.
const (
	keepJoined = 4 << 10 // bytes
	keepHeld   = 128     // replies: a message from each of 64 clients in one turn of a loop, and what append adds
)

// pooledCopy is the length from which the copy of a held reply is worth a pooled buffer.
const pooledCopy = 1 << 10

// recheckEvery is the period of watchLimit. The soft limit's duration is a number of seconds.
const recheckEvery = time.Second

// mark says that the replies up to end (an offset) wait for seq.
type mark struct {
	end int
	seq uint64
}

func newOutput(nc net.Conn, owner outputOwner) *output {
	return &output{nc: newAtOnce(nc), owner: owner}
}

// speak switches to nc, and to loop l, which may be nil. No write may be in progress.
func (o *output) speak(nc net.Conn, l *loop) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.nc, o.loop = newAtOnce(nc), l
	if o.err != nil {
		nc.Close()
	}
}

// send takes the replies of one batch, executed in generation gen. b may be reused then, unless it
// is longer than maxBatchReply: what is held of it is not copied.
func (o *output) send(b []byte, marks []mark, g *engine.Commits, gen uint64) error {
	free, err := o.take(b, marks, g, gen, 0)
	if err != nil {
		return err
	}
	return o.flush(b[:free])
}

// take is the part of send that does not wait for the client: it holds back what
// has to wait for a commit and returns how much of b has not, for flush. The last reply to a write ends within upToWrite
// bytes of b; 0: it has none.
func (o *output) take(b []byte, marks []mark, g *engine.Commits, gen uint64, upToWrite int) (free int, err error) {
	o.mu.Lock()
	if upToWrite > 0 {
		o.writeEnd = o.written.Load() + o.heldSize + int64(upToWrite)
	}
	if o.err != nil {
		o.mu.Unlock()
		return 0, o.err
	}
	released := o.released
	if len(o.held) == 0 && !o.writing {
		for len(marks) > 0 && marks[0].seq <= released {
			free, marks = marks[0].end, marks[1:]
		}
	}
	start := free
	late := o.late
	o.owed, o.late = false, nil
	for _, m := range marks {
		h := keep(m.seq, b[start:m.end:m.end], len(b))
		if len(b) > maxBatchReply && m.end == len(b) {
			h.extra = cap(b) - len(b)
		}
		o.held = append(o.held, h)
		o.countMade(h, len(b))
		start = m.end
	}
	o.held = append(o.held, late...)
	o.findReady()
	o.noteOwed()
	if err = o.judge(int64(free)); err == nil {
		o.writing = o.writing || free > 0 // what is held must not overtake it
		o.see()
	}
	o.mu.Unlock()
	if err != nil {
		return 0, err
	}
	// Registered without the lock: Commits takes its own lock first.
	for _, m := range marks {
		if m.seq > released {
			g.Hold(gen, m.seq, o)
		}
	}
	return free, nil
}

// flush writes what take has left to be written at once. What the client does not take is held, in front.
func (o *output) flush(b []byte) error {
	if len(b) == 0 {
		return nil
	}
	n, err := o.nc.WriteNow(b)
	o.mu.Lock()
	defer o.mu.Unlock()
	if rest := b[n:]; err == nil && len(rest) > 0 && o.err == nil {
		h := keep(0, rest, len(b))
		if len(b) > maxBatchReply { // what is written stays in memory with the rest
			h.extra = max(cap(b)-len(rest)-int(o.heldSize), 0)
		}
		o.countMade(h, len(b))
		o.putBack(h)
		o.judge(0)
	} else if o.watch != nil && !o.watch.softAt.IsZero() {
		o.judge(0) // b no longer counts toward the soft limit
	}
	return o.wrote(n, err)
}

// recycle takes over the buffer of the replies that were last flushed, and has it reused once they are written.
// If their last write is in progress, the buffer is left to the garbage collector.
func (o *output) recycle(buffer []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if n := len(o.held); n > 0 {
		o.held[n-1].buffer = new(buffer)
	} else if !o.writing {
		iobuf.Put(buffer)
	}
}

// findReady finds out which of the held replies wait for the client alone.
func (o *output) findReady() {
	for int(o.ready) < len(o.held) && o.held[o.ready].seq <= o.released {
		o.unread += int64(len(o.held[o.ready].b))
		o.ready++
	}
}

// write sends b without the lock held; it returns with the lock. It writes in parts, so that a slow client's
// progress shows.
func (o *output) write(b []byte) error {
	o.writing = true
	o.watchLimit()
	nc, extra := o.nc, ciphertext(o.nc, len(b))
	o.charge(extra)
	o.mu.Unlock()
	n, err := nc.Write(b[:min(len(b), maxBatchReply)])
	for err == nil && n < len(b) {
		o.written.Add(int64(n))
		o.owner.sent(n)
		b = b[n:]
		n, err = nc.Write(b[:min(len(b), maxBatchReply)])
	}
	o.mu.Lock()
	o.charge(-extra)
	return o.wrote(n, err)
}

// wrote notes that n bytes were written, and why not more if that is for good.
func (o *output) wrote(n int, err error) error {
	o.writing = false
	o.written.Add(int64(n))
	o.owner.sent(n)
	if err != nil {
		o.fail(writeError{err})
	}
	o.correctWriteEnd()
	o.see()
	return o.err
}

// see has somebody see to what is held, and wakes who waits for a change.
func (o *output) see() {
	switch {
	case o.err != nil || len(o.held) == 0:
	case o.loop == nil:
		o.startHeld()
	default:
		o.list()
	}
	o.changed.Broadcast()
}

// list has the loop send what may leave, unless somebody is at it.
func (o *output) list() {
	if o.ready > 0 && !o.started && !o.stalled && !o.writing && !o.listed {
		o.listed = true
		o.loop.release(o)
	}
}

// sendReleased is what a loop does with replies that may leave: it sends as many as the client takes at once, and leaves
// the others to awaitClient. joined is room to join replies in, which it returns.
func (o *output) sendReleased(joined []byte) []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	defer func() { o.listed = false }()
	for o.err == nil && o.ready > 0 && !o.writing && !o.started && !o.stalled {
		h := o.next(o.sendable(), &joined)
		o.writing = true
		o.mu.Unlock()
		sent, err := o.nc.WriteNow(h.b)
		o.mu.Lock()
		if err == nil && sent < len(h.b) && o.err == nil {
			o.deliveredPart(h, sent)
		} else {
			o.delivered(h)
		}
		if o.wrote(sent, err) == nil {
			o.judge(0)
		}
	}
	if cap(joined) > maxBatchReply {
		joined = nil
	}
	return joined
}

// next takes the first n held replies out for one write. Several are joined in joined.
func (o *output) next(n int, joined *[]byte) heldReply {
	defer o.remove(n)
	if n == 1 {
		return o.held[0]
	}
	*joined = (*joined)[:0]
	for _, h := range o.held[:n] {
		*joined = append(*joined, h.b...)
	}
	all := heldReply{b: *joined}
	o.exchange(all, o.held[:n]...)
	for _, h := range o.held[:n] {
		o.release(h)
	}
	return all
}

// delivered accounts for h having been written.
func (o *output) delivered(h heldReply) {
	o.unread -= int64(len(h.b))
	o.uncount(h)
	o.release(h)
}

// correctWriteEnd follows a write. writeEnd is too high if a write was in progress when it was set.
func (o *output) correctWriteEnd() {
	if o.heldSize == 0 && o.err == nil {
		o.writeEnd = min(o.writeEnd, o.written.Load())
	}
	o.noteOwed()
}

// deliveredPart accounts for n bytes of h having been written, and puts back the rest.
func (o *output) deliveredPart(h heldReply, n int) {
	rest := h.cut(n)
	o.exchange(rest, h)
	o.putBack(rest)
	o.unread -= int64(len(h.b))
	o.release(h)
}

// remove takes the first n held replies out, which are about to be written.
func (o *output) remove(n int) {
	if len(o.held)-n > keepHeld { // moving a long list for each write would take quadratic time
		clear(o.held[:n])
		o.held = o.held[n:]
	} else {
		o.held = slices.Delete(o.held, 0, n)
	}
	o.ready -= int32(n)
	if len(o.held) == 0 && cap(o.held) > keepHeld {
		o.held = nil
	}
}

// putBack holds what the client has not taken of a write, in front, until it takes more. rest has been counted.
func (o *output) putBack(rest heldReply) {
	o.held = slices.Insert(o.held, 0, rest)
	o.ready++
	o.unread += int64(len(rest.b))
	o.awaitClient()
}

// judge applies client-output-buffer-limit to what waits plus more bytes.
func (o *output) judge(more int64) error {
	lim, size := o.owner.outputLimit(), o.heldSize+more
	switch {
	case o.err != nil:
	case lim.Hard > 0 && size > lim.Hard:
		o.fail(errOutputLimit)
	case lim.Soft > 0 && size > lim.Soft:
		if o.watchLimit(); o.watch.softAt.IsZero() {
			o.watch.softAt = time.Now()
		} else if time.Since(o.watch.softAt) > lim.SoftFor {
			o.fail(errOutputLimit)
		}
	case o.watch != nil:
		o.watch.softAt = time.Time{}
	}
	return o.err
}

// watchLimit applies the limit periodically for as long as replies are held. Otherwise it would be applied only when
// a reply is added or sent, and a stuck client would outlast both the soft limit and a limit that CONFIG SET has lowered.
func (o *output) watchLimit() {
	if o.watch != nil || o.err != nil {
		return
	}
	o.watch = &limitWatch{recheck: time.AfterFunc(recheckEvery, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.judge(0) != nil || o.heldSize == 0 {
			o.watch = nil
			return
		}
		o.watch.recheck.Reset(recheckEvery)
	})}
}

// writeHeld sends held replies as they are released.
func (o *output) writeHeld() {
	var joined []byte
	o.mu.Lock()
	defer o.mu.Unlock()
	defer func() {
		o.started = false
		o.changed.Broadcast()
	}()
	for {
		n := o.sendable()
		switch {
		case o.err != nil:
			return
		case o.loop != nil && o.ready == 0 && !o.writing: // the client has taken all, and the loop goes on
			return
		case n == 0 || o.writing:
			o.changed.Wait(&o.mu)
			continue
		}
		h := o.next(n, &joined)
		err := o.write(h.b)
		o.delivered(h)
		o.correctWriteEnd()
		if err != nil {
			return
		}
		o.judge(0)
		o.changed.Broadcast()
		if cap(joined) > keepJoined {
			joined = nil
		}
	}
}

// sendable is how many of the held replies may be sent now, in one write.
func (o *output) sendable() int {
	n, size := 0, 0
	for n < int(o.ready) && (n == 0 || size+len(o.held[n].b) <= maxBatchReply && !o.held[0].alone() && !o.held[n].alone()) {
		size += len(o.held[n].b)
		n++
	}
	return n
}

// push sends b, which nobody asked for, behind what is held and once seq is committed,
// which was executed in generation gen. It does not wait for the client. b must not be
// changed any more.
func (o *output) push(b []byte, seq uint64, g *engine.Commits, gen uint64) {
	o.pushHeld(heldReply{seq: seq, b: b, pushed: len(b) + heldMemory}, g, gen)
}

// pushMessage is push for a message that counts once for all of its receivers.
func (o *output) pushMessage(m *flow.Message, seq uint64, g *engine.Commits, gen uint64) {
	o.pushHeld(heldReply{seq: seq, b: m.Data, extra: -len(m.Data), message: m, pushed: heldMemory}, g, gen)
}

func (o *output) pushHeld(h heldReply, g *engine.Commits, gen uint64) {
	o.mu.Lock()
	if o.err != nil || o.muted {
		o.mu.Unlock()
		return
	}
	if o.owed {
		o.late = append(o.late, h)
	} else {
		o.held = append(o.held, h)
		o.findReady()
	}
	if h.message != nil {
		o.owner.account().Budget().Hold(h.message)
	}
	o.count(h)
	o.judge(0)
	o.see()
	waits := h.seq > o.released
	o.mu.Unlock()
	if waits { // without the lock: Commits takes its own lock first
		g.Hold(gen, h.seq, o)
	}
}

// owe says that replies were made which take is still to be given: what is pushed until then comes
// behind them.
func (o *output) owe() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.owed = true
}

// mute drops the pushes that follow the replies owed, for a connection that ends with those replies.
func (o *output) mute() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, h := range o.late {
		o.uncount(h)
		o.release(h)
	}
	o.muted, o.late = true, nil
}

// startHeld starts the second goroutine, if it does not run.
func (o *output) startHeld() {
	if !o.started {
		o.started = true
		go o.writeHeld()
	}
}

// Release implements engine.Held: it lets replies leave that wait for seq or less.
func (o *output) Release(seq uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if seq > o.released {
		o.released = seq
		o.findReady()
		if o.loop != nil {
			o.list()
		}
	}
}

// Wake implements engine.Held: it wakes the second goroutine, and who waits for a change.
func (o *output) Wake() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.changed.Broadcast()
}

// Cut implements engine.Held: it ends the connection without sending what is held.
func (o *output) Cut() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.fail(engine.ErrLost)
}

func (o *output) fail(err error) (first bool) {
	if o.err != nil {
		return false
	}
	o.err = err
	o.nc.Close()
	o.ended.Store(true)
	if o.watch != nil {
		o.watch.recheck.Stop()
	}
	if o.cancel != nil {
		o.cancel()
	}
	o.changed.Broadcast()
	return true
}

// shrink gives back what a busier time has left. Nobody is in during.
func (o *output) shrink() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.cancel = nil
	if len(o.held) == 0 {
		o.held = nil
	}
}

// over is why nothing is sent any more; nil as long as something may be.
func (o *output) over() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.err
}

// size is how many bytes of replies are held, for CLIENT LIST.
func (o *output) size() (bytes int64, replies int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.heldSize, len(o.held)
}

// end ends the connection because of err, and reports whether it had not ended
// before. What runs on it finds that out.
func (o *output) end(err error) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.fail(err)
}

// close ends the connection and waits for the second goroutine, and for a write of the loop.
func (o *output) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.fail(net.ErrClosed)
	for o.started || o.writing {
		o.changed.Wait(&o.mu)
	}
	for _, h := range slices.Concat(o.held, o.late) {
		o.uncount(h)
		h.buffer = nil // a batch may still refer to it
		o.release(h)
	}
	o.held, o.late, o.ready, o.unread = nil, nil, 0, 0
}

package server

import (
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/mem/argv"
	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// Bounds of a batch.
const (
	// maxBatch is how many pipelined commands run under one hold of the
	// engine's lock.
	maxBatch = 128
	// enoughReplies is how many bytes of replies a batch produces before it releases the lock,
	// give or take one reply. It leaves room for that reply in a buffer that is reused.
	enoughReplies = maxBatchReply / 2
	// maxBatchReply is the most bytes of replies whose buffer is reused, or that are joined in one write.
	maxBatchReply = 256 << 10
	// maxBatchArgs is how many arguments the commands of a batch have before it
	// takes no more, give or take one command.
	maxBatchArgs = 16 << 10
	// maxBatchBytes is the same for their size. A batch that has to wait is copied.
	maxBatchBytes = 256 << 10
)

// batch is the memory of one round of commands. It is pooled, so that idle
// connections hold none.
type batch struct {
	w     *resp.Writer
	args  [][]byte // arguments of all commands
	ends  []int    // ends[i] is where command i ends in args
	marks []mark

	wrote      bool // one of the replies is a write's
	afterWrite int  // bytes of replies that follow the last such one, at least
	atGate     bool // the next command waits for a budget

	// Only on a resumable link.
	offsets       []uint64 // offsets[i] is the request offset after command i
	confirmations []confirmation
	framer        channel.Framer

	protocolErr error // of the bytes behind the commands
	resumeAt    int   // the command that a suspended batch goes on with
	rest        int64 // bytes of commands that were copied, as they wait for the one before them

	sharesLock bool      // it may run in a group
	executed   execution // between runLocked and respond; otherwise zero

	finishBy time.Time // zero unless the input has ended during a wait, see halfclose.go
	gaveUp   bool      // that was a wait for a budget

	shared [][]byte // large arguments, which the engine may keep
	copied int64    // bytes of them that were copied for that
}

// execution is the result of running commands under one hold of the lock.
type execution struct {
	unanswered bool
	batch      engine.Batch
	next       int        // the first command that has not run
	last       engine.Ran // of the last command that was tried
	lastReply  int        // where its reply begins
	err        error
}

var batches = sync.Pool{New: func() any { return &batch{w: &resp.Writer{Proto: 2}} }}

func (b *batch) release() {
	b.unshare()
	// One huge reply or pipeline must not stay in the pool. Room for many
	// arguments would make whoever gets it next look like somebody who sent them.
	if cap(b.w.B) > 2*maxBatchReply || argv.Overhead*cap(b.args) > maxBatchReply/2 {
		return
	}
	clear(b.args[:cap(b.args)])
	b.w.B, b.args, b.ends, b.marks = b.w.B[:0], b.args[:0], b.ends[:0], b.marks[:0]
	b.w.Over, b.finishBy, b.confirmations = false, time.Time{}, b.confirmations[:0]
	b.wrote, b.atGate, b.gaveUp, b.rest = false, false, false, 0
	batches.Put(b)
}

// parse collects whole commands from the reader's buffer, up to maxBatch. l may be nil.
func (b *batch) parse(rd *resp.Reader, s *engine.Session, l *link) error {
	b.args, b.ends, b.offsets = b.args[:0], b.ends[:0], b.offsets[:0]
	b.rest = 0
	rd.SetAuthenticated(s.Authenticated())
	buffered := rd.Buffered()
	for len(b.ends) < maxBatch && len(b.args) < maxBatchArgs && (len(b.ends) == 0 || buffered-rd.Buffered() < maxBatchBytes) {
		args, ok, err := rd.Next()
		if err == resp.ErrDiscarded {
			args, ok, err = [][]byte{[]byte(engine.Oversized)}, true, nil
		}
		if err != nil || !ok {
			return err
		}
		if len(args) == 0 {
			continue
		}
		b.args = append(b.args, args...)
		b.ends = append(b.ends, len(b.args))
		if l != nil {
			b.offsets = append(b.offsets, l.received-uint64(rd.Buffered()))
		}
		if !s.Authenticated() {
			return nil // AUTH changes the limits that the next one is read under
		}
	}
	return nil
}

// share lets the engine keep large arguments instead of copying them under its lock. One that is most of
// the reader's buffer takes that with it; others would keep what is none of theirs.
func (b *batch) share(rd *resp.Reader) {
	b.unshare()
	if rd.Size() < large.From {
		return
	}
	for i, a := range b.args {
		switch {
		case len(a) < large.From:
			continue
		case len(a) >= rd.Size()/2:
			rd.Give()
		default:
			a = large.Clone(a, len(a))
			b.args[i] = a
			b.copied += int64(len(a))
		}
		large.Share(a)
		b.shared = append(b.shared, a)
	}
}

// unshare ends share, once the batch has run.
func (b *batch) unshare() {
	for _, a := range b.shared {
		large.Unshare(a)
	}
	b.shared, b.copied = nil, 0
}

// start is where command number i begins in args.
func (b *batch) start(i int) int {
	if i == 0 {
		return 0
	}
	return b.ends[i-1]
}

// command is command number i.
func (b *batch) command(i int) [][]byte { return b.args[b.start(i):b.ends[i]] }

// keepRest detaches the batch from the read buffer, which a further read may move or give to another connection.
// It copies the commands from number next on, and forgets the arguments of those that have run.
func (b *batch) keepRest(next int) {
	if b.rest > 0 { // an earlier wait has copied them
		return
	}
	start := b.start(next)
	rest := argv.Copy(b.args[start:])
	copy(b.args[start:], rest)
	clear(b.args[:start])
	b.rest = argv.Memory(rest)
}

// restart makes the batch a request, followed by the commands from number next on.
func (b *batch) restart(request [][]byte, next int) {
	start := b.start(next)
	b.args = slices.Replace(b.args, 0, start, request...)
	b.ends = slices.Replace(b.ends, 0, next, start)
	if len(b.offsets) > 0 {
		b.offsets = slices.Delete(b.offsets, 0, next-1)
	}
	for i := range b.ends {
		b.ends[i] += len(request) - start
	}
}

// mark notes that what was written since the last mark waits for
// seq. Replies of one connection keep their order, so a reply may as well wait
// with the one before it.
func (b *batch) mark(seq uint64) {
	end := len(b.w.B)
	if n := len(b.marks); n > 0 {
		if seq <= b.marks[n-1].seq {
			b.marks[n-1].end = end
			return
		}
	}
	b.marks = append(b.marks, mark{end: end, seq: seq})
}

// dropReplies takes back the replies from an offset on, and their confirmations.
func (b *batch) dropReplies(from int) {
	b.w.Truncate(from)
	for i := range b.marks {
		b.marks[i].end = min(b.marks[i].end, from)
	}
	b.confirmations = slices.DeleteFunc(b.confirmations, func(c confirmation) bool { return c.end > from })
}

// memory is what the batch's requests take, and what its replies do.
func (b *batch) memory() (input, making int64) {
	input = b.copied + b.rest + int64(argv.Overhead*cap(b.args)+8*cap(b.ends)+16*cap(b.marks))
	return input, int64(b.w.Memory())
}

// small reports whether the arguments of the commands from number next on are few and short.
func (b *batch) small(next int) bool {
	args := b.args[b.start(next):]
	if len(args) > engine.FewArgs {
		return false
	}
	size := 0
	for _, a := range args {
		size += len(a)
	}
	return size <= fewBytes
}

// all reports whether is holds for every command from number next on. An unknown command is nil.
func (b *batch) all(next int, t *command.Table, is func(cmd *command.Command, args int) bool) bool {
	for i := next; i < len(b.ends); i++ {
		args := b.command(i)
		if cmd, _ := t.Lookup(args); !is(cmd, len(args)) {
			return false
		}
	}
	return true
}

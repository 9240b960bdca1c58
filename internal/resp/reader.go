package resp

import (
	"io"

	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// Sizes of a Reader's buffer, in bytes.
const (
	// minBuffer holds a connection that talks request by request, and pipelines
	// of some twenty small commands; it is all that an idle connection costs.
	minBuffer = 1 << 10
	// busyBuffer is what a pipelining connection reads into, Redis's
	// PROTO_IOBUF_LEN. Larger reads do not parse faster, and the commands of one
	// read are executed together, so they also are how long others wait.
	busyBuffer = 16 << 10
	// keepBuffer is the largest buffer that outlives the command it was needed
	// for.
	keepBuffer = 64 << 10
	// longArgument is the length from which a pipeline is read into keepBuffer bytes: busyBuffer
	// would cost two system calls for every few commands.
	longArgument = 4 << 10
	// keepArgs is the same for the list of arguments.
	keepArgs = 1 << 10
	// carefulFrom is the buffer from which on memory is dearer than copying.
	carefulFrom = 1 << 20
	// slackFills is after how many reads that used less than a quarter of the
	// buffer it shrinks.
	slackFills = 16
)

// Reader turns the bytes of one client into commands. It is used by one
// goroutine:
//
//	for {
//		if err := r.Fill(conn); err != nil { ... }
//		for {
//			args, ok, err := r.Next()
//			...
//		}
//	}
//
// The buffer begins with 1 KiB and grows when received bytes fill it: up to
// 16 KiB for a client that pipelines (64 KiB with long arguments), and as far as it must for a command that
// is larger. A buffer of more than 64 KiB is given up as soon as less than a quarter
// of it is needed, a smaller one step by step. So a Reader's buffer is at most
// 64 KiB or four times the bytes that wait in it, whichever is more; Memory tells
// what it holds beside that for commands of many arguments.
type Reader struct {
	buf  []byte
	r, w int // buf[r:w] is received and not consumed; r is where a command begins

	// The command at r as far as it has arrived. Offsets count from r.
	pos     int    // next byte to parse
	scanned int    // the line at pos has no end before this
	hidden  bool   // a NUL byte hides the end of the line at pos
	left    int    // arguments still missing, 0 before the count is known
	bulk    int    // length of the argument at pos, -1 before it is known
	spans   []span // the arguments that have arrived

	args          [][]byte
	limits        Limits
	authenticated bool
	err           error // the stream cannot be read on

	peak  int  // most bytes that waited since the buffer was empty
	slack int  // reads in a row that used little of the buffer
	full  bool // the last read filled the buffer, there probably is more
	given bool // the buffer is somebody else's

	frugal     bool // see SetFrugal
	discarding bool // see ErrDiscarded
}

type span struct{ start, end int }

// NewReader returns a Reader with the limits l, for a client that has not
// authenticated.
func NewReader(l Limits) *Reader {
	return &Reader{limits: l.withDefaults()}
}

// SetLimits replaces the limits; they apply to what is parsed from now on.
func (r *Reader) SetLimits(l Limits) { r.limits = l.withDefaults() }

// SetAuthenticated says whether the client has authenticated or need not. Until
// then the limits on count and length are UnauthenticatedMultibulk and
// UnauthenticatedBulk. It applies to what is parsed from now on, so an AUTH must
// be executed before the next call of Next.
func (r *Reader) SetAuthenticated(yes bool) { r.authenticated = yes }

// SetFrugal says whether memory is scarce. The buffer then grows only if it must, not to save reads.
func (r *Reader) SetFrugal(yes bool) { r.frugal = yes }

// Needs returns the size of the buffer that the Reader must have to continue, or 0 if the next Fill needs no larger
// one. Within a long argument, that is the size for all of it, although the buffer grows as the bytes arrive.
func (r *Reader) Needs() int {
	waiting := r.Buffered()
	if r.w < len(r.buf) || r.r >= waiting {
		return 0
	}
	size := r.grown(waiting)
	if waiting >= keepBuffer { // a mere header must not take memory from others
		size = max(size, min(r.announced(), r.mostBuffer()))
	}
	if size <= len(r.buf) {
		return 0
	}
	return size
}

// Saturated reports whether so many whole commands wait that none should be read before some have been consumed.
func (r *Reader) Saturated() bool {
	if r.limits.Request >= r.limits.QueryBuffer {
		return false
	}
	most := r.mostBuffer()
	if r.w == len(r.buf) && r.w >= most {
		// The buffer cannot grow, so the next read would move all that waits. That must gain more than a few commands.
		most -= most / 8
	}
	return r.Buffered() >= most
}

// NearLimit reports whether the next Fill could end with ErrQueryBufferLimit.
func (r *Reader) NearLimit() bool {
	limit := r.limits.QueryBuffer
	// Fill leaves a large buffer at no more than four times what waits in it.
	return r.Buffered() >= limit/4 && max(len(r.buf), r.Needs()) > limit
}

// Trim gives up a buffer that a large command has left, which would otherwise stay until the next Fill.
// Arguments that Next has returned are invalid from then on.
func (r *Reader) Trim() {
	switch waiting := r.Buffered(); {
	case r.frugal && len(r.buf) > max(4*waiting, minBuffer) && !r.discarding:
		r.replace(max(2*waiting, minBuffer))
	case len(r.buf) > keepBuffer && len(r.buf) > 4*waiting:
		r.replace(max(2*waiting, busyBuffer))
	}
	if r.left == 0 && max(cap(r.spans), cap(r.args)) > keepArgs {
		r.spans, r.args = nil, nil
	}
}

// Buffered returns how many received bytes are not yet part of a command that
// Next has returned.
func (r *Reader) Buffered() int { return r.w - r.r }

// StartsWith tells whether something waits in the buffer and begins with b.
func (r *Reader) StartsWith(b byte) bool { return r.w > r.r && r.buf[r.r] == b }

// Take takes what waits out of the buffer, for another reader.
func (r *Reader) Take() []byte {
	b := append([]byte(nil), r.buf[r.r:r.w]...)
	r.r = r.w
	return b
}

// Give gives the buffer away to whoever has arguments in it: they stay as they are, and the
// next Fill makes another one.
func (r *Reader) Give() { r.given = true }

// Received returns how many bytes are in the buffer, those of commands that Next
// has returned among them.
func (r *Reader) Received() int { return r.w }

// Size returns the size of the buffer in bytes.
func (r *Reader) Size() int { return len(r.buf) }

// Memory returns how many bytes the Reader holds: its buffer and the lists of
// arguments, which take more than the arguments themselves where those are short.
func (r *Reader) Memory() int {
	const spanSize, argSize = 16, 24
	return cap(r.buf) + spanSize*cap(r.spans) + argSize*cap(r.args)
}

// Fill reads from src once, into the free space of the buffer, which it makes
// if there is none. Arguments that Next has returned are invalid from then on.
//
// The error is that of src, or ErrQueryBufferLimit, or the error of the stream
// that Next returned. Bytes that src returned together with an error have been
// taken; commands may still follow from Next.
func (r *Reader) Fill(src io.Reader) error {
	if r.err != nil {
		return r.err
	}
	r.makeRoom()
	n, err := src.Read(r.buf[r.w:])
	r.w += n
	r.full = r.w == len(r.buf)
	r.peak = max(r.peak, r.Buffered())
	if r.Buffered() > r.limits.QueryBuffer {
		r.err = ErrQueryBufferLimit
		return r.err
	}
	return err
}

// Release gives the buffer back if nothing waits in it. It is meant for a
// connection found idle; the next Fill begins again with a small buffer.
// Arguments that Next has returned stay valid.
func (r *Reader) Release() {
	if r.Buffered() == 0 && !r.discarding {
		*r = Reader{limits: r.limits, authenticated: r.authenticated, err: r.err}
	}
}

// makeRoom prepares the buffer for a read.
func (r *Reader) makeRoom() {
	if r.left == 0 && max(cap(r.spans), cap(r.args)) > keepArgs {
		r.spans, r.args = nil, nil
	}
	waiting := r.Buffered()
	if r.given {
		r.replace(max(r.grown(waiting), busyBuffer))
		return
	}
	if waiting == 0 {
		r.r, r.w = 0, 0
		r.resizeEmpty()
		return
	}
	if len(r.buf) > keepBuffer && len(r.buf) > 4*waiting {
		r.replace(max(2*waiting, busyBuffer))
		return
	}
	if r.full && !r.frugal && r.r > 0 && r.left > 0 && r.bulk >= longArgument && busyBuffer <= len(r.buf) && len(r.buf) < keepBuffer {
		r.replace(keepBuffer)
		return
	}
	// Moving pays when it moves no more than has been consumed in front of it.
	if r.r >= waiting && len(r.buf)-r.w < len(r.buf)/2 {
		r.w = copy(r.buf, r.buf[r.r:r.w])
		r.r = 0
	}
	switch {
	case r.w == len(r.buf):
		r.replace(r.grown(waiting))
	case r.full && !r.frugal && len(r.buf) < busyBuffer:
		r.replace(min(4*len(r.buf), busyBuffer))
	}
}

// grown returns a size with room for more than the waiting bytes that fill the
// buffer. Growth depends on what was received; what was announced only keeps it
// from overshooting, so that larger steps are cheap.
func (r *Reader) grown(waiting int) int {
	size := 2 * waiting
	if need := r.announced(); need > waiting {
		step := 4
		if waiting >= carefulFrom {
			step = 2 // what was announced may never come
		}
		size = min(step*waiting, need)
	}
	return max(minBuffer, min(size, max(r.mostBuffer(), waiting+1), r.limits.QueryBuffer+1))
}

// announced returns the size of a buffer for the command up to the end of its current argument, with room for
// the arguments that follow, or 0 if that is not known.
func (r *Reader) announced() int {
	if r.left == 0 || r.bulk < 0 || r.discarding {
		return 0
	}
	need := r.pos + r.bulk + 2
	if r.left == 1 {
		return need
	}
	if need > keepBuffer {
		need += minBuffer // for options such as EX, which would otherwise double the buffer
	}
	// Growing by one argument at a time would copy the command once for each. Only the earlier arguments count
	// here: they have arrived, and a single large value still gets a buffer of its own size.
	return max(need, r.pos+r.pos/2)
}

// mostBuffer has room for the largest request, and for the line that shows a request to be larger.
func (r *Reader) mostBuffer() int { return r.limits.Request + r.limits.Inline + minBuffer }

// resizeEmpty chooses the size of the buffer when it is empty.
func (r *Reader) resizeEmpty() {
	size := len(r.buf)
	little := r.peak <= size/4
	r.peak = 0
	switch {
	case size == 0:
		r.replace(minBuffer)
	case size > keepBuffer:
		r.replace(busyBuffer)
	case r.full && (!r.frugal || r.discarding) && size < busyBuffer:
		r.replace(min(4*size, busyBuffer))
	case !little || size == minBuffer:
		r.slack = 0
	default:
		if r.slack++; r.slack >= slackFills {
			r.replace(max(size/4, minBuffer))
		}
	}
}

// replace moves what waits to the start of a new buffer of the given size.
func (r *Reader) replace(size int) {
	var buf []byte
	if size <= large.From { // a longer one may become a stored value
		buf = iobuf.Get(size)[:size]
	} else {
		buf = large.Make(size, size)
	}
	r.w = large.Copy(buf, r.buf[r.r:r.w])
	if !r.given && len(r.buf) <= large.From {
		iobuf.Put(r.buf)
	}
	r.r = 0
	r.buf = buf
	r.given = false
	r.slack = 0
	clear(r.args[:cap(r.args)]) // they hold on to the old buffer
}

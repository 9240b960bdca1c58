package channel

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"io"
	"net"
	"sync"
	"time"
)

// A conversation that was passed on: the node that passes it sends what the client says as it
// is; the one that serves it answers in frames, so that it can say more than replies.
//
//	kind, 1 byte   what the frame holds
//	size, 4 bytes  of what follows, big-endian
//
// When the term ends as planned, the serving node says Moved once the client has its replies,
// with what the client has set. The passing node then stops sending and closes its side; it gets back, as
// Rest, all that was sent and not executed, and goes on with the next primary.

// Kind is what a frame holds.
type Kind byte

// The kinds of frames.
const (
	Replies Kind = iota // for the client
	Moved               // the conversation goes on elsewhere: what the client has set, as JSON
	Rest                // bytes of the client that were not executed
)

// maxFrame is how much one frame holds: with its head it fits a record of TLS.
const maxFrame = 16<<10 - frameHead

const frameHead = 5

// MaxState bounds what a client may have set.
const MaxState = 1 << 20

// Framed is the serving node's side. What is written are replies. One goroutine writes at a time.
type Framed struct {
	net.Conn
	frame  *[]byte // the frame in progress, from frameBuffers; nil: there is none
	unsent []byte  // its rest
}

// frameBuffers are shared, so that a connection has none between writes.
var frameBuffers = sync.Pool{New: func() any { return new([]byte) }}

// Write sends replies.
func (f *Framed) Write(b []byte) (int, error) { return f.write(Replies, b, f.Conn.Write) }

// WriteNow sends as many replies as the connection accepts without blocking. A frame counts as written once all of
// it is. After a short write, the next Write or WriteNow must begin with the rest of b.
func (f *Framed) WriteNow(b []byte) (int, error) {
	now, ok := f.Conn.(interface{ WriteNow([]byte) (int, error) })
	if !ok {
		return 0, nil
	}
	return f.write(Replies, b, now.WriteNow)
}

func (f *Framed) write(k Kind, b []byte, write func([]byte) (int, error)) (int, error) {
	sent := 0
	for first := true; first || sent < len(b); first = false {
		if f.frame == nil {
			part := b[sent:min(len(b), sent+maxFrame)]
			f.frame = frameBuffers.Get().(*[]byte)
			*f.frame = appendFrame((*f.frame)[:0], k, part)
			f.unsent = *f.frame
		}
		n, err := write(f.unsent)
		if f.unsent = f.unsent[n:]; err != nil || len(f.unsent) > 0 {
			return sent, err
		}
		sent += len(*f.frame) - frameHead
		frameBuffers.Put(f.frame)
		f.frame, f.unsent = nil, nil
	}
	return sent, nil
}

// MoveOn hands the conversation back: state is what the client has set, rest what it has sent and was
// not executed. What else comes until the other side is done is added to it, up to most bytes.
func (f *Framed) MoveOn(state json.RawMessage, rest []byte, most int, within time.Duration) error {
	more, err := announceMove(f.Conn, state, most, within)
	if err != nil {
		return err
	}
	_, err = f.write(Rest, append(rest, more...), f.Conn.Write)
	return err
}

// Frames reads the frames of a conversation that was passed on.
type Frames struct {
	src unread
	r   *bufio.Reader // of src; nil until it is needed
}

// NewFrames reads from the serving node.
func NewFrames(nc net.Conn) *Frames { return &Frames{src: unread{Conn: nc}} }

// Buffered reports whether input has been taken from the connection and not yet returned.
func (f *Frames) Buffered() bool { return len(f.src.early) > 0 || f.r != nil && f.r.Buffered() > 0 }

// Unread supplies bytes that the caller has read from the connection itself, while nothing was Buffered.
func (f *Frames) Unread(b []byte) { f.src.early = b }

// JoinReplies joins, in place, the contents of the complete frames of replies at the start of b. rest is what follows them.
func JoinReplies(b []byte) (replies, rest []byte) {
	for replies = b[:0]; len(b) >= frameHead && Kind(b[0]) == Replies; {
		size := binary.BigEndian.Uint32(b[1:])
		if size > MaxState || int(size) > len(b)-frameHead {
			break
		}
		replies, b = append(replies, b[frameHead:frameHead+size]...), b[frameHead+size:]
	}
	return replies, b
}

// ReplyStream takes replies out of their frames as they arrive. The zero value is between two frames.
type ReplyStream struct {
	left int // bytes of the current frame
}

// InFrame reports whether the rest of a frame is still to come.
func (s *ReplyStream) InFrame() bool { return s.left > 0 }

// Join is JoinReplies for input that may begin and end within a frame's content.
func (s *ReplyStream) Join(b []byte) (replies, rest []byte) {
	n := min(s.left, len(b))
	whole, rest := JoinReplies(b[n:])
	s.left, replies = s.left-n, b[:n+len(whole)]
	if len(rest) < frameHead || Kind(rest[0]) != Replies || binary.BigEndian.Uint32(rest[1:]) > MaxState {
		return replies, rest
	}
	s.left = Missing(rest)
	return append(replies, rest[frameHead:]...), nil
}

// Copy writes what a frame of size bytes holds to w, without a buffer of its own.
func (f *Frames) Copy(w io.Writer, size int) error {
	for size > 0 {
		if _, err := f.r.Peek(1); err != nil {
			return err
		}
		b, err := f.r.Peek(min(size, f.r.Buffered()))
		if err != nil {
			return err
		}
		if _, err := w.Write(b); err != nil {
			return err
		}
		size -= len(b)
		if _, err := f.r.Discard(len(b)); err != nil {
			return err
		}
	}
	return nil
}

// Next is the next frame's kind and what it holds, to be read before the next call.
func (f *Frames) Next() (Kind, io.Reader, int, error) {
	if f.r == nil {
		f.r = bufio.NewReaderSize(&f.src, maxFrame+frameHead)
	}
	head := make([]byte, frameHead)
	if _, err := io.ReadFull(f.r, head); err != nil {
		return 0, nil, 0, err
	}
	k, size := Kind(head[0]), binary.BigEndian.Uint32(head[1:])
	if k > Rest || size > MaxState {
		return 0, nil, 0, badFrame(k, size)
	}
	return k, io.LimitReader(f.r, int64(size)), int(size), nil
}

package channel

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/relay/resume"
)

// A resumable link (package resume) has frames in both directions, with the same head as on other links. Offsets are
// 8 bytes, big-endian. A planned move ends with End after Rest.
//
// A Confirm that directly repeats the last one, without replies, asks for an acknowledgement: a request frame without
// bytes of the client. Older versions accept both frames, and refuse any new kind. An older relay does not answer.

// The kinds of frames that only a resumable link has.
const (
	Confirm Kind = iota + Rest + 1 // a request offset, and the last of the replies to the requests before it
	Token                          // takes effect with the next Confirm
	Pin                            // a resume.Reason: the connection is not resumable until the next token
	End                            // a resume.Reason: the connection is over

	request // from the relay: the reply offset of the last Confirm, and bytes of the client
	finish  // from the relay: the client's input has ended, and the connection will not be resumed
	renewal // from a sidecar whose Login a node has confirmed: an unused offset, and a newer token
)

const offsetSize = 8

// answerResumable accepts a client on a resumable link.
const answerResumable = "ok resumable"

// AnswerResumable takes a client whose relay has offered Passed.Resumable.
func AnswerResumable(nc net.Conn) error { return Answer(nc, answerResumable) }

func appendHead(dst []byte, k Kind, size int) []byte {
	return binary.BigEndian.AppendUint32(append(dst, byte(k)), uint32(size))
}

func appendFrame(dst []byte, k Kind, b []byte) []byte {
	return append(appendHead(dst, k, len(b)), b...)
}

func appendWithOffset(dst []byte, k Kind, offset uint64, b []byte) []byte {
	return append(binary.BigEndian.AppendUint64(appendHead(dst, k, offsetSize+len(b)), offset), b...)
}

func appendSplit(dst []byte, k Kind, b []byte) []byte {
	for part := range slices.Chunk(b, maxFrame) {
		dst = appendFrame(dst, k, part)
	}
	return dst
}

// AppendReplies appends frames of unconfirmed replies.
func AppendReplies(dst, replies []byte) []byte { return appendSplit(dst, Replies, replies) }

// AppendConfirm appends frames of replies, and confirms with the last of them that the requests before offset in are
// executed, committed and answered.
func AppendConfirm(dst []byte, in uint64, replies []byte) []byte {
	last := max(0, len(replies)-(maxFrame-offsetSize))
	return appendWithOffset(AppendReplies(dst, replies[:last]), Confirm, in, replies[last:])
}

// AppendToken appends a token of at most MaxState bytes.
func AppendToken(dst, token []byte) []byte { return appendFrame(dst, Token, token) }

// AppendPin appends why the connection is not resumable for now.
func AppendPin(dst []byte, why resume.Reason) []byte { return appendFrame(dst, Pin, []byte(why)) }

// AppendEnd appends why the connection is over.
func AppendEnd(dst []byte, why resume.Reason) []byte { return appendFrame(dst, End, []byte(why)) }

// AppendRequests appends frames with bytes of the client. acked is the reply offset of the last confirmation.
func AppendRequests(dst []byte, acked uint64, b []byte) []byte {
	for part := range slices.Chunk(b, maxFrame-offsetSize) {
		dst = appendWithOffset(dst, request, acked, part)
	}
	return dst
}

// AppendAck appends the reply offset of the last confirmation.
func AppendAck(dst []byte, acked uint64) []byte { return appendWithOffset(dst, request, acked, nil) }

// AppendFinish appends the end of the client's input.
func AppendFinish(dst []byte) []byte { return appendHead(dst, finish, 0) }

// Frame is a frame from the serving node.
type Frame struct {
	Kind    Kind
	In      uint64 // of Confirm
	Content []byte
}

// HasReplies reports whether the content is for the client.
func (f Frame) HasReplies() bool { return f.Kind == Replies || f.Kind == Confirm }

// Reason returns the content of Pin or End.
func (f Frame) Reason() resume.Reason {
	if why := resume.Reason(f.Content); why == resume.Ended || slices.Contains(resume.Failures(), why) {
		return why
	}
	return resume.Protocol
}

func badFrame(k Kind, size uint32) error {
	return fmt.Errorf("channel: a frame of kind %d with %d bytes", k, size)
}

// ParseFrame returns the frame at the start of b and its length, which is 0 if it is incomplete.
func ParseFrame(b []byte) (f Frame, n int, _ error) {
	if len(b) < frameHead {
		return f, 0, nil
	}
	k, size := Kind(b[0]), binary.BigEndian.Uint32(b[1:])
	if k > End || size > MaxState || k == Confirm && size < offsetSize {
		return f, 0, badFrame(k, size)
	}
	if n = frameHead + int(size); len(b) < n {
		return f, 0, nil
	}
	if f = (Frame{Kind: k, Content: b[frameHead:n]}); k == Confirm {
		f.In, f.Content = binary.BigEndian.Uint64(f.Content), f.Content[offsetSize:]
	}
	return f, n, nil
}

// JoinFrames is ParseFrame, but returns consecutive frames of Replies as one, and as a Confirm if that follows them. It
// appends the replies of either kind to dst, so their Content is the end of joined.
func JoinFrames(dst, b []byte) (joined []byte, f Frame, n int, err error) {
	f, n, err = ParseFrame(b)
	if n == 0 || !f.HasReplies() {
		return dst, f, n, err
	}

	joined = append(dst, f.Content...)
	for f.Kind == Replies {
		next, size, _ := ParseFrame(b[n:]) // an error recurs in the next call
		if size == 0 || !next.HasReplies() {
			break
		}
		joined = append(joined, next.Content...)
		f, n = next, n+size
	}
	f.Content = joined[len(dst):]
	return joined, f, n, nil
}

// Missing returns how many more bytes are needed, at least, for a frame that ParseFrame has found incomplete.
func Missing(b []byte) int {
	if len(b) < frameHead {
		return frameHead - len(b)
	}
	return frameHead + int(binary.BigEndian.Uint32(b[1:])) - len(b)
}

// Requests decodes the relay's frames. The zero value is at the start of a link.
type Requests struct {
	head     [frameHead + offsetSize]byte
	have     int // bytes of head
	left     int // client bytes that remain of the current frame
	acked    uint64
	finished bool

	token    []byte // of the current frame, if that is a renewal
	renewing bool
	renewed  []byte // of the last complete one
}

// Acked returns the reply offset of the last confirmation that the relay has acknowledged on this link.
func (d *Requests) Acked() uint64 { return d.acked }

// Finished reports whether the client's input has ended.
func (d *Requests) Finished() bool { return d.finished }

// TakeRenewal returns the token that has arrived since the last call, or nil.
func (d *Requests) TakeRenewal() (token []byte) {
	token, d.renewed = d.renewed, nil
	return token
}

// Decode takes the link's next bytes, moves the client's among them to the start of b, and returns their number.
func (d *Requests) Decode(b []byte) (n int, _ error) {
	for rest := b; len(rest) > 0; {
		if d.renewing {
			rest = d.readRenewal(rest)
			continue
		}
		if d.left > 0 {
			moved := copy(b[n:], rest[:min(d.left, len(rest))])
			n, d.left, rest = n+moved, d.left-moved, rest[moved:]
			continue
		}
		copied := copy(d.head[d.have:], rest)
		if d.have, rest = d.have+copied, rest[copied:]; d.have < frameHead {
			break
		}
		switch k, size := Kind(d.head[0]), binary.BigEndian.Uint32(d.head[1:]); {
		case k == finish && size == 0 && d.have == frameHead:
			d.finished = true
		case k == renewal && size > offsetSize && size <= offsetSize+idtoken.MaxSize:
			if d.have == len(d.head) {
				d.renewing, d.left, d.have = true, int(size)-offsetSize, 0
			}
		case k != request || size < offsetSize || size > MaxState:
			return 0, badFrame(k, size)
		case d.have == len(d.head):
			d.acked, d.left, d.have = binary.BigEndian.Uint64(d.head[frameHead:]), int(size)-offsetSize, 0
		}
	}
	return n, nil
}

// readRenewal takes the bytes of a token from b, and returns what follows them.
func (d *Requests) readRenewal(b []byte) (rest []byte) {
	n := min(d.left, len(b))
	d.token, d.left = append(d.token, b[:n]...), d.left-n
	if d.left == 0 {
		d.renewed, d.token, d.renewing = d.token, nil, false
	}
	return b[n:]
}

// MoveOnResumable is Framed.MoveOn for a resumable link, whose input so far has gone through d.
func MoveOnResumable(nc net.Conn, d *Requests, state json.RawMessage, rest []byte, most int, within time.Duration) error {
	more, err := announceMove(nc, state, most, within)
	if err != nil {
		return err
	}
	n, err := d.Decode(more)
	if err != nil {
		return err
	}
	_, err = nc.Write(AppendEnd(appendSplit(appendSplit(nil, Rest, rest), Rest, more[:n]), resume.Ended))
	return err
}

// announceMove sends Moved, and returns what arrives until the relay has closed its side.
func announceMove(nc net.Conn, state json.RawMessage, most int, within time.Duration) ([]byte, error) {
	if err := nc.SetDeadline(time.Now().Add(within)); err != nil {
		return nil, err
	}
	if _, err := nc.Write(appendFrame(nil, Moved, state)); err != nil {
		return nil, err
	}
	more, err := io.ReadAll(io.LimitReader(nc, int64(most)+1))
	if err == nil && len(more) > most {
		err = errors.New("channel: the client has sent too much to be moved")
	}
	return more, err
}

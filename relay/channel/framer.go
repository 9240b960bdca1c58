package channel

import (
	"encoding/binary"
	"slices"

	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
)

// Framer turns replies into the frames of a resumable link, within their own buffer. Its methods describe the frames in
// order, and Apply inserts the heads. The zero value is at the start of the replies.
type Framer struct {
	// Inserted is all that is not replies. The caller may append whole frames to it before Confirm.
	Inserted []byte
	cuts     []cut
	end      int // of the replies that have a frame
}

// cut says that the replies from an offset on are preceded by so many inserted bytes in all.
type cut struct{ at, inserted int }

// Replies adds frames of unconfirmed replies up to offset end.
func (f *Framer) Replies(end int) {
	for f.end < end {
		n := min(end-f.end, maxFrame)
		f.add(appendHead(f.Inserted, Replies, n), n)
	}
}

// Confirm adds the frames of AppendConfirm for the replies up to offset end.
func (f *Framer) Confirm(in uint64, end int) {
	f.Replies(end - (maxFrame - offsetSize))
	n := end - f.end
	f.add(binary.BigEndian.AppendUint64(appendHead(f.Inserted, Confirm, offsetSize+n), in), n)
}

func (f *Framer) add(inserted []byte, replies int) {
	f.Inserted, f.cuts = inserted, append(f.cuts, cut{f.end, len(inserted)})
	f.end += replies
}

// Len is the size of the frames so far.
func (f *Framer) Len() int { return f.end + len(f.Inserted) }

// Apply returns the frames, and resets f. It takes over the buffer of replies, and recycles it if it is too small.
func (f *Framer) Apply(replies []byte) []byte {
	frames := replies
	if cap(frames) < f.Len() {
		frames = iobuf.Get(f.Len())
		defer iobuf.Put(replies)
	}
	frames = frames[:f.Len()]
	for i, c := range slices.Backward(f.cuts) {
		before := 0
		if i > 0 {
			before = f.cuts[i-1].inserted
		}
		place(frames[c.at+before:], f.Inserted[before:c.inserted], replies[c.at:f.end])
		f.end = c.at
	}
	if f.Inserted, f.cuts = f.Inserted[:0], f.cuts[:0]; cap(f.Inserted) > maxFrame {
		*f = Framer{}
	}
	return frames
}

// place is a call, so that a goroutine with a huge reply can be preempted between frames.
//
//go:noinline
func place(dst, head, content []byte) {
	copy(dst[len(head):], content)
	copy(dst, head)
}

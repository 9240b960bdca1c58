package server

import (
	"net"

	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/mux"
)

// A stream takes a long reply in parts, however fast its client is. Waking a goroutine for each part would cost more than
// the copy, so the loop continues such a write.

// stall is a write that waits for its stream. The reply stays held, and counts in full, until all of it is written.
type stall struct {
	stream  *mux.Stream
	written int    // bytes of the first held reply
	resume  func() // output.continueWrite, allocated once
}

// awaitClient has the held replies written when the client takes them.
func (o *output) awaitClient() {
	nc := net.Conn(o.nc)
	if framed, ok := nc.(*channel.Framed); ok {
		nc = framed.Conn
	}
	st, ok := nc.(*mux.Stream)
	if !ok || o.loop == nil {
		o.startHeld()
		return
	}
	s := &stall{stream: st}
	s.resume, o.stalled = func() { o.continueWrite(s) }, true
	o.watchLimit()
	st.WhenWritable(s.resume)
}

// continueWrite runs on the loop. It keeps the lock, since a write to a stream is only a short copy.
func (o *output) continueWrite(s *stall) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err != nil { // the owner may be gone
		return
	}
	total := 0
	var err error
	for o.ready > 0 {
		h, n := o.held[0], 0
		if len(h.b) > 0 { // channel.Framed would begin an empty frame
			n, err = o.nc.WriteNow(h.b[s.written:])
		}
		if total, s.written = total+n, s.written+n; err != nil || s.written < len(h.b) {
			break
		}
		if len(o.held) == 1 {
			o.remove(1)
		} else { // without moving the others, which may be many
			o.held[0], o.held, o.ready = heldReply{}, o.held[1:], o.ready-1
		}
		s.written = 0
		o.delivered(h)
	}
	if o.wrote(total, err) == nil && o.judge(0) == nil && o.ready > 0 {
		s.stream.WhenWritable(s.resume)
	} else {
		o.stalled = false
	}
}

package memnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

// bufferSize is how many unread bytes a pipe takes before its writer waits.
const bufferSize = 256 << 10

// pipe is one direction of a connection, with one reader and one writer at a time. Each of them waits on
// a timer, which the other side resets to wake it. A message thus costs a single wake-up, at its arrival.
type pipe struct {
	route                  fabric.Route
	wakeReader, wakeWriter *time.Timer

	mu                          sync.Mutex
	packets                     []packet
	buffered                    int
	readDeadline, writeDeadline time.Time
	readerWaits, writerWaits    bool
	readerClosed, writerClosed  bool
	reset                       bool // writes fail: one came after the reader had closed, or see sever
	severed                     bool // nothing arrives any more
	readerReset                 bool // reads fail
}

// packet is the bytes of one write, or the end of the stream if there are none.
type packet struct {
	data []byte
	due  time.Time
}

func newPipe(route fabric.Route) *pipe {
	p := &pipe{route: route, wakeReader: time.NewTimer(time.Hour), wakeWriter: time.NewTimer(time.Hour)}
	p.wakeReader.Stop()
	p.wakeWriter.Stop()
	return p
}

func expired(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }

// wakeAt sets a timer to the earlier of two times. The zero time is never.
func wakeAt(timer *time.Timer, a, b time.Time) {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		a = b
	}
	if a.IsZero() {
		timer.Stop()
		return
	}
	timer.Reset(time.Until(a))
}

func (p *pipe) read(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		var due time.Time
		var unblocked <-chan struct{}
		switch {
		case p.readerClosed:
			return 0, net.ErrClosed
		case p.readerReset:
			return 0, syscall.ECONNRESET
		case expired(p.readDeadline):
			return 0, os.ErrDeadlineExceeded
		case len(b) == 0:
			return 0, nil
		case len(p.packets) == 0:
		case !expired(p.packets[0].due):
			due = p.packets[0].due
		default:
			var effect fabric.Effect
			if effect, unblocked = p.route.Effect(); effect == fabric.Pass {
				return p.take(b)
			}
		}
		wakeAt(p.wakeReader, due, p.readDeadline)
		p.readerWaits = true
		p.mu.Unlock()
		select {
		case <-p.wakeReader.C:
		case <-unblocked:
		}
		p.mu.Lock()
		p.readerWaits = false
	}
}

// take copies the packets that have arrived; the first one has.
func (p *pipe) take(b []byte) (n int, _ error) {
	if p.packets[0].data == nil {
		return 0, io.EOF
	}
	for n < len(b) && len(p.packets) > 0 && p.packets[0].data != nil && expired(p.packets[0].due) {
		first := &p.packets[0]
		copied := copy(b[n:], first.data)
		n += copied
		if first.data = first.data[copied:]; len(first.data) == 0 {
			p.packets = p.packets[1:]
		}
	}
	p.buffered -= n
	p.notifyWriter()
	return n, nil
}

// write takes what there is room for. If that is not all of b, wakeWriter fires when it is worth trying again.
func (p *pipe) write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.writerClosed:
		return 0, net.ErrClosed
	case expired(p.writeDeadline):
		return 0, os.ErrDeadlineExceeded
	case p.reset:
		return 0, syscall.EPIPE
	case p.severed:
		return len(b), nil
	case p.readerClosed: // as in TCP, the first write does not notice
		p.reset = true
		return len(b), nil
	}
	n := min(len(b), bufferSize-p.buffered)
	if n > 0 {
		p.buffered += n
		p.send(bytes.Clone(b[:n]))
	}
	if p.writerWaits = n < len(b); p.writerWaits {
		wakeAt(p.wakeWriter, p.writeDeadline, time.Time{})
	}
	return n, nil
}

func (p *pipe) send(data []byte) {
	p.packets = append(p.packets, packet{data, p.route.Due()})
	if p.readerWaits && len(p.packets) == 1 {
		wakeAt(p.wakeReader, p.packets[0].due, p.readDeadline)
	}
}

func (p *pipe) notifyReader() {
	if p.readerWaits {
		p.wakeReader.Reset(0)
	}
}

func (p *pipe) notifyWriter() {
	if p.writerWaits {
		p.wakeWriter.Reset(0)
	}
}

// sever discards all packets, now and later, and tells the chosen ends.
func (p *pipe) sever(tellReader, tellWriter bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.severed, p.packets, p.readerReset, p.reset = true, nil, tellReader, tellWriter
	p.notifyReader()
	p.notifyWriter()
}

func (p *pipe) closeReader() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.readerClosed, p.packets = true, nil
	p.notifyReader()
	p.notifyWriter()
}

func (p *pipe) closeWriter() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.writerClosed && !p.readerClosed && !p.severed {
		p.send(nil)
	}
	p.writerClosed = true
	p.notifyWriter()
}

func (p *pipe) setReadDeadline(t time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.readDeadline = t
	p.notifyReader()
}

func (p *pipe) setWriteDeadline(t time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.writeDeadline = t
	p.notifyWriter()
}

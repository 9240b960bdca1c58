package relay

import (
	"net"
	"sync"

	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
)

// linkWriter keeps the frames of a resumable link whole. Requests and acknowledgements come from different goroutines.
type linkWriter struct {
	mu    sync.Mutex
	port  port
	rest  []byte // of an offer, which precedes any other frame
	ended bool
}

// offer writes frames as far as that does not block. Unless it is done, write must follow with unwritten, which is from iobuf.
func (w *linkWriter) offer(frames []byte) (unwritten []byte, done bool) {
	if !w.mu.TryLock() {
		return iobuf.Append(nil, frames), false
	}
	defer w.mu.Unlock()
	w.rest = w.port.offer(frames)
	return nil, w.rest == nil
}

// write blocks until frames, which may be empty, and all earlier ones are written.
func (w *linkWriter) write(frames []byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.writeLocked(frames)
}

// end is write for the last frames.
func (w *linkWriter) end(frames []byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	err := w.writeLocked(frames)
	w.ended = true
	return err
}

func (w *linkWriter) writeLocked(frames []byte) error {
	if w.ended {
		return net.ErrClosed
	}
	if w.rest != nil {
		_, err := w.port.Write(w.rest)
		iobuf.Put(w.rest)
		w.rest = nil
		if err != nil {
			return err
		}
	}
	if len(frames) == 0 {
		return nil
	}
	_, err := w.port.Write(frames)
	return err
}

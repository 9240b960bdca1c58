package resume

// idleCapacity is the largest buffer that a window keeps however little it holds.
const idleCapacity = 1 << 10

// window is the tail of a byte stream.
type window struct {
	buf  []byte
	dead int    // bytes at the start of buf that were trimmed
	end  uint64 // the stream's length
}

func (w *window) len() int { return len(w.buf) - w.dead }

func (w *window) add(b []byte) {
	w.buf = append(w.buf, b...)
	w.end += uint64(len(b))
}

// from returns the stream from an offset on, if the window reaches back that far.
func (w *window) from(offset uint64) ([]byte, bool) {
	if offset > w.end || w.end-offset > uint64(w.len()) {
		return nil, false
	}
	return w.buf[len(w.buf)-int(w.end-offset):], true
}

// trim drops what precedes an offset.
func (w *window) trim(offset uint64) {
	rest, ok := w.from(offset)
	switch {
	case !ok:
	case cap(w.buf) <= idleCapacity:
		w.buf, w.dead = append(w.buf[:0], rest...), 0
	case len(rest) <= len(w.buf)/2:
		w.buf, w.dead = append([]byte(nil), rest...), 0
	default:
		w.dead = len(w.buf) - len(rest)
	}
}

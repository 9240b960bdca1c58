package resp

import "errors"

// A client sends all of a request before it reads the reply. If its connection were closed at the header of a request
// that is too large, it would see a reset and never the reason. So such a request is read to its end, and not kept.

// ErrDiscarded takes the place of a command that has exceeded Limits.Request.
var ErrDiscarded = errors.New("resp: the request is too large and was discarded")

// Discarding reports whether the Reader is within such a command. What follows on its stream is then not the start of one.
func (r *Reader) Discarding() bool { return r.discarding }

// oversized reports whether the incomplete multibulk at r.r is known to exceed Limits.Request.
func (r *Reader) oversized() bool {
	if r.err != nil || r.left == 0 || r.limits.Request >= r.limits.QueryBuffer {
		return false
	}
	return r.pos+max(r.bulk, 0) > r.limits.Request
}

// beginDiscarding drops what has been parsed of the command. From now on, r.bulk counts down the bytes of the
// current argument and its line end.
func (r *Reader) beginDiscarding() {
	r.r += r.pos
	r.pos, r.scanned, r.spans = 0, 0, nil
	if r.bulk >= 0 {
		r.bulk += 2
	}
	r.discarding = true
}

// discard drops what has arrived of the command, and reports whether that is all of it.
func (r *Reader) discard() bool {
	for r.left > 0 {
		if r.bulk < 0 {
			length, next := r.bulkHeader(r.r)
			if next == 0 {
				return false
			}
			r.r, r.scanned, r.bulk = next, 0, length+2
		}
		n := min(r.bulk, r.Buffered())
		r.r += n
		r.bulk -= n
		if r.bulk > 0 {
			return false
		}
		r.bulk = -1
		r.left--
	}
	r.discarding = false
	return true
}

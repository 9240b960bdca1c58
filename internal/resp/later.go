package resp

import (
	"strconv"

	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// spareShare is the part of a large string's length that its buffer has in addition, for some replies behind it.
const spareShare = 16

// Deferred is a bulk string that takes long to make.
type Deferred interface {
	// Least is how many bytes it has at least. If it can have more, a method Most() int must say how many.
	Least() int
	// Parts makes it, in pieces. It may give up, with false, when they have more than limit bytes; 0 is no
	// limit.
	Parts(limit int) ([][]byte, bool)
	// Release is called once, when it is not needed any more.
	Release()
}

// rest is a bulk string of which B has only the first byte, before at.
type rest struct {
	at int
	Deferred
}

// excerpt is a part of a string, which is shared unless it is nil.
type excerpt struct{ whole, part []byte }

func (e excerpt) Least() int                 { return len(e.part) }
func (e excerpt) Parts(int) ([][]byte, bool) { return [][]byte{e.part}, true }
func (e excerpt) Release()                   { large.Unshare(e.whole) }

// Part writes whole[from:to] as a bulk string. With Later a large one is copied by Fill only:
// until then whole is shared (package large), and must be changed by nobody who does not mind that.
func (w *Writer) Part(whole []byte, from, to int) {
	if to-from < large.From {
		w.Bulk(whole[from:to])
		return
	}
	large.Share(whole)
	w.Defer(excerpt{whole, whole[from:to]})
}

// Element is Bulk of a string that never changes if it is large, as the elements of lists, hashes
// and the like. With Later such a one is copied by Fill only.
func (w *Writer) Element(b []byte) {
	if len(b) < large.From {
		w.Bulk(b)
		return
	}
	w.Defer(excerpt{part: b})
}

// Defer writes a bulk string. With Later it is made by Fill only.
func (w *Writer) Defer(d Deferred) {
	if !w.room(d.Least()) {
		d.Release()
		return
	}
	w.B = append(w.B, '$')
	w.rest = append(w.rest, rest{len(w.B), d})
	w.left += d.Least()
	if !w.Later {
		w.Fill()
	}
}

// copyBulk writes a large bulk string, which Go could not interrupt if append copied it.
func (w *Writer) copyBulk(b []byte) {
	w.reserve(len(b) + len(b)/spareShare)
	w.B = large.Grow(w.B, len(b)+len(b)/spareShare)
	w.header('$', len(b))
	w.B = append(large.Append(w.B, b), "\r\n"...)
}

// Len is the length of B, and what Fill is known to add.
func (w *Writer) Len() int { return len(w.B) + w.left }

// Memory is the size of the buffer, or of the one that Fill is going to need.
func (w *Writer) Memory() int {
	if w.Complete() {
		return cap(w.B)
	}
	return max(cap(w.B), iobuf.Size(w.Len()+w.Len()/spareShare+framing))
}

// MaxLen is Len, with the most that Fill may add.
func (w *Writer) MaxLen() int {
	n := len(w.B)
	for _, r := range w.rest {
		if d, ok := r.Deferred.(interface{ Most() int }); ok {
			n += d.Most() + framing
		} else {
			n += r.Least() + framing
		}
	}
	return n
}

// Discard is Truncate that also gives up a long buffer.
func (w *Writer) Discard(n int) {
	if w.Truncate(n); cap(w.B) > n+2*pooledAbove {
		w.B = large.Clone(w.B, 0)
	}
}

// Complete tells whether nothing is left to Fill.
func (w *Writer) Complete() bool { return len(w.rest) == 0 }

// Truncate takes back what was written since B had n bytes.
func (w *Writer) Truncate(n int) {
	for last := len(w.rest) - 1; last >= 0 && w.rest[last].at > n; last-- {
		w.left -= w.rest[last].Least()
		w.rest[last].Release()
		w.rest[last], w.rest = rest{}, w.rest[:last]
	}
	w.B = w.B[:n]
}

// Hoist moves the few bytes that B has from header on to the place from: a header that is known only
// after its elements.
func (w *Writer) Hoist(from, header int) {
	var buf [64]byte
	h := append(buf[:0], w.B[header:]...)
	copy(w.B[from+len(h):], w.B[from:header])
	copy(w.B[from:], h)
	for i := len(w.rest) - 1; i >= 0 && w.rest[i].at > from; i-- {
		w.rest[i].at += len(h)
	}
}

// Fill puts in what was left for later, which moves what is behind it. B is complete then, or Over is set.
func (w *Writer) Fill() {
	if !w.Complete() {
		w.fill()
	}
}

func (w *Writer) fill() {
	first := w.rest[0].at
	if pieces := w.pieces(); !w.Over {
		n := size(pieces)
		w.B = w.B[:first]
		w.reserve(n + n/spareShare)
		w.B = large.Grow(w.B, n+n/spareShare)
		for _, p := range pieces {
			w.B = large.Append(w.B, p)
		}
	}
	for _, r := range w.rest {
		r.Release()
	}
	w.rest, w.left = nil, 0
}

// pieces are all that follows the place of the first rest, unless Over is set.
func (w *Writer) pieces() (pieces [][]byte) {
	at := w.rest[0].at
	between := large.Clone(w.B[at:], 0) // B may be filled in place
	for _, r := range w.rest {
		if w.Over {
			return nil
		}
		parts, ok := r.Parts(w.Limit)
		n := size(parts)
		w.left += n - r.Least()
		w.Over = !ok || n > r.Least() && !w.room(0)
		pieces = append(pieces, between[:r.at-at], append(strconv.AppendInt(nil, int64(n), 10), "\r\n"...))
		pieces = append(append(pieces, parts...), []byte("\r\n"))
		between, at = between[r.at-at:], r.at
	}
	return append(pieces, between)
}

func size(pieces [][]byte) (n int) {
	for _, p := range pieces {
		n += len(p)
	}
	return n
}

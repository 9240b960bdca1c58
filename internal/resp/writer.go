package resp

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/tidwall/redcon"

	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// Writer builds replies in memory.
//
// The zero value is an empty RESP2 writer. B is the replies so far; the owner
// may take it, truncate it or append to it between replies. Proto is the
// protocol version, 3 for RESP3 and RESP2 otherwise; it may change between
// replies (HELLO).
//
// The aggregate methods (Array, Map, Set, Push, Attribute) write only the
// header; the caller then writes exactly as many replies as it announced.
//
// With a Limit, text that would make B longer is left out and Over set: what is
// in B is of no use then, and the owner gives up the conversation. A short
// request can ask for a reply of any size; whoever writes one in a loop that
// only its size would end looks at Over.
type Writer struct {
	B     []byte
	Proto int
	Limit int // bytes of B; 0: none
	Over  bool

	// Later leaves large strings of Part, Element and Defer to Fill, and takes long buffers from the pool of package iobuf.
	Later bool
	rest  []rest
	left  int // bytes of rest, at least

	outgrown []byte // B before it moved to a pooled buffer
}

// room reports whether n more bytes of text are within the limit. Numbers and
// headers are not asked about: there are not many more of them than arguments
// in the request.
func (w *Writer) room(n int) bool {
	if w.Limit > 0 && w.Len()+n > w.Limit {
		w.Over = true
		return false
	}
	return true
}

// Fits reports whether n more bulk strings can be within the limit; Over is set
// otherwise. So a request for absurdly many is found out before they are made.
func (w *Writer) Fits(n int64) bool {
	const least = int64(len("$0\r\n\r\n"))
	if w.Limit > 0 && n > int64(w.Limit-w.Len())/least {
		w.Over = true
	}
	return !w.Over
}

func (w *Writer) resp3() bool { return w.Proto >= 3 }

// OK writes the status +OK.
func (w *Writer) OK() { w.B = redcon.AppendOK(w.B) }

// SimpleString writes a status reply. CR and LF, which would end it, become
// spaces.
func (w *Writer) SimpleString(s string) {
	if !w.room(len(s)) {
		return
	}
	w.B = redcon.AppendString(w.B, s)
}

// Error writes an error reply. msg begins with the error code and has no '-',
// for example "ERR syntax error". As in Redis, CR and LF are cut off at both
// ends and become spaces elsewhere.
func (w *Writer) Error(msg string) {
	if !w.room(len(msg)) {
		return
	}
	w.B = redcon.AppendError(w.B, strings.Trim(msg, "\r\n"))
}

// Errorf writes an error reply formatted as by fmt.Sprintf; see Error.
func (w *Writer) Errorf(format string, a ...any) {
	w.Error(fmt.Sprintf(format, a...))
}

// Int writes an integer reply.
func (w *Writer) Int(n int64) { w.B = redcon.AppendInt(w.B, n) }

// Bulk writes a bulk string. A nil b is the empty string; see Null for absence.
func (w *Writer) Bulk(b []byte) {
	switch {
	case !w.room(len(b)):
	case w.fitsShort(len(b)):
		copy(w.shortBulk(len(b)), b)
	case len(b) >= large.From:
		w.copyBulk(b)
	default:
		w.reserve(len(b))
		w.B = redcon.AppendBulk(w.B, b)
	}
}

// BulkString writes a bulk string.
func (w *Writer) BulkString(s string) {
	switch {
	case !w.room(len(s)):
	case w.fitsShort(len(s)):
		copy(w.shortBulk(len(s)), s)
	default:
		w.reserve(len(s))
		w.B = redcon.AppendBulkString(w.B, s)
	}
}

// fitsShort reports whether n has at most two digits, and B has the capacity for a bulk string of n bytes.
func (w *Writer) fitsShort(n int) bool { return n < 100 && cap(w.B)-len(w.B) >= n+framing }

// shortBulk writes the framing of a bulk string that fitsShort, and returns the n bytes for the caller to fill.
func (w *Writer) shortBulk(n int) []byte {
	b, at := w.B[len(w.B):cap(w.B)], len("$0\r\n")
	if head := (*[5]byte)(b); n < 10 {
		head[0], head[1], head[2], head[3] = '$', '0'+byte(n), '\r', '\n'
	} else {
		head[0], head[1], head[2], head[3], head[4] = '$', '0'+byte(n)/10, '0'+byte(n)%10, '\r', '\n'
		at++
	}
	b[at+n], b[at+n+1] = '\r', '\n'
	w.B = w.B[:len(w.B)+at+n+2]
	return b[at : at+n]
}

// BulkInt writes n in decimal as a bulk string.
func (w *Writer) BulkInt(n int64) {
	var digits [20]byte
	w.Bulk(strconv.AppendInt(digits[:0], n, 10))
}

// Null writes the absence of a bulk string: $-1, in RESP3 _.
func (w *Writer) Null() {
	if w.resp3() {
		w.B = append(w.B, "_\r\n"...)
	} else {
		w.B = redcon.AppendNull(w.B)
	}
}

// NullArray writes the absence of an array: *-1, in RESP3 _.
func (w *Writer) NullArray() {
	if w.resp3() {
		w.B = append(w.B, "_\r\n"...)
	} else {
		w.B = append(w.B, "*-1\r\n"...)
	}
}

// Array begins an array of n replies.
func (w *Writer) Array(n int) { w.B = redcon.AppendArray(w.B, n) }

// Map begins a map of n pairs, each a key and then its value: in RESP2 an array
// of 2n replies.
func (w *Writer) Map(n int) {
	if w.resp3() {
		w.header('%', n)
	} else {
		w.Array(2 * n)
	}
}

// Set begins a set of n replies: in RESP2 an array.
func (w *Writer) Set(n int) { w.header(w.prefix('~', '*'), n) }

// Push begins an out-of-band message of n replies: in RESP2 an array.
func (w *Writer) Push(n int) { w.header(w.prefix('>', '*'), n) }

// Attribute begins n pairs of information about the reply that follows them, and
// reports whether it did: RESP2 has no attributes, there nothing is written and
// the caller leaves the pairs out.
func (w *Writer) Attribute(n int) bool {
	if !w.resp3() {
		return false
	}
	w.header('|', n)
	return true
}

// Double writes f in the notation of AppendDouble: in RESP2 a bulk string.
func (w *Writer) Double(f float64) {
	var text [32]byte
	w.number(',', AppendDouble(text[:0], f))
}

// LongDouble writes x in the notation of LongDouble.Append: in RESP2 a bulk
// string.
func (w *Writer) LongDouble(x LongDouble) {
	var text [64]byte
	w.number(',', x.Append(text[:0]))
}

// Bool writes #t or #f: in RESP2 :1 or :0.
func (w *Writer) Bool(b bool) {
	switch {
	case w.resp3() && b:
		w.B = append(w.B, "#t\r\n"...)
	case w.resp3():
		w.B = append(w.B, "#f\r\n"...)
	case b:
		w.B = append(w.B, ":1\r\n"...)
	default:
		w.B = append(w.B, ":0\r\n"...)
	}
}

// BigNumber writes an integer of any size, given in decimal: in RESP2 a bulk
// string.
func (w *Writer) BigNumber(s string) {
	if !w.resp3() {
		w.BulkString(s)
		return
	}
	if !w.room(len(s)) {
		return
	}
	at := len(w.B)
	w.B = redcon.AppendString(w.B, s)
	w.B[at] = '('
}

// Verbatim writes text together with its format, "txt" or "mkd": in RESP2 a
// bulk string without the format. A format is three bytes; a longer one is cut,
// a shorter one padded with spaces.
func (w *Writer) Verbatim(format, s string) {
	if !w.resp3() {
		w.BulkString(s)
		return
	}
	if !w.room(len(s)) {
		return
	}
	const formatLen = 3
	w.header('=', formatLen+1+len(s))
	for i := range formatLen {
		if i < len(format) {
			w.B = append(w.B, format[i])
		} else {
			w.B = append(w.B, ' ')
		}
	}
	w.B = append(w.B, ':')
	w.B = append(w.B, s...)
	w.B = append(w.B, '\r', '\n')
}

// Raw appends whole replies that are encoded already.
func (w *Writer) Raw(b []byte) {
	if w.room(len(b)) {
		w.B = append(w.B, b...)
	}
}

// header begins an aggregate or a string of any type: they differ in the first byte only,
// and redcon has those of RESP2.
func (w *Writer) header(prefix byte, n int) {
	at := len(w.B)
	w.B = redcon.AppendArray(w.B, n)
	w.B[at] = prefix
}

func (w *Writer) prefix(resp3, resp2 byte) byte {
	if w.resp3() {
		return resp3
	}
	return resp2
}

func (w *Writer) number(prefix byte, text []byte) {
	if !w.resp3() {
		w.Bulk(text)
		return
	}
	w.B = append(w.B, prefix)
	w.B = append(w.B, text...)
	w.B = append(w.B, '\r', '\n')
}

// BulkStrings writes an array of bulk strings.
func (w *Writer) BulkStrings(all []string) {
	w.Array(len(all))
	for _, s := range all {
		w.BulkString(s)
	}
}

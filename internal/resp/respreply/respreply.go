// Package respreply reads RESP2 values from a server: replies, and the commands of a replication stream.
//
// A line ends with CRLF or a bare LF. Empty lines before a value are skipped, because a Redis primary
// sends them as keep-alives while it prepares a transfer.
//
// The server is not trusted. A line is limited to 64 KiB and nesting to 16 levels, and a declared
// length reserves at most 1 MiB before its data arrives, so memory use is proportional to the bytes
// received. Malformed input yields ErrProtocol.
package respreply

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/internal/text/printable"
)

const (
	maxLine  = 64 << 10
	maxDepth = 16
	// step is the most memory that is reserved for a declared length before its data arrives.
	step = 1 << 20
)

// ErrProtocol says that the other side does not speak RESP.
var ErrProtocol = errors.New("not the Redis protocol")

// Error is a server's error reply.
type Error string

func (e Error) Error() string { return printable.Line(string(e)) }

// Reply is a value of RESP2.
type Reply struct {
	Text []byte // of a string or a number
	List []Reply
	Null bool
	Err  error // an Error
	// Omitted counts the bytes of a string beyond Reader.MaxString.
	Omitted int
}

// String is the text of a string or a number.
func (r Reply) String() string { return string(r.Text) }

// Int is the reply as a number, 0 if it is none.
func (r Reply) Int() int64 {
	n, _ := strconv.ParseInt(string(r.Text), 10, 64)
	return n
}

// At is an element of a list, null if there is none.
func (r Reply) At(i int) Reply {
	if i >= len(r.List) {
		return Reply{Null: true}
	}
	return r.List[i]
}

// Field is a value in a list of names and values, null if there is none.
func (r Reply) Field(name string) Reply {
	for i := 0; i < len(r.List); i += 2 {
		if string(r.List[i].Text) == name {
			return r.At(i + 1)
		}
	}
	return Reply{Null: true}
}

// Reader reads replies, and the commands of a replication stream, which are lists of strings.
type Reader struct {
	*bufio.Reader
	// Taken counts the bytes that Line and Next have read.
	Taken int64
	// MaxString is how many bytes of a bulk string are kept; 0 keeps all.
	MaxString int
}

// NewReader returns a Reader of r.
func NewReader(r io.Reader) *Reader { return &Reader{Reader: bufio.NewReaderSize(r, maxLine)} }

// Line returns the next non-empty line without its ending. The result is valid until the next read.
func (r *Reader) Line() ([]byte, error) {
	for {
		line, err := r.ReadSlice('\n')
		r.Taken += int64(len(line))
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
			return nil, fmt.Errorf("%w: a line is longer than %d bytes", ErrProtocol, maxLine)
		case err != nil:
			return nil, err
		case len(line) > 2:
			return bytes.TrimSuffix(line[:len(line)-1], []byte("\r")), nil
		}
	}
}

// Next reads a value, which the caller may keep.
func (r *Reader) Next() (Reply, error) { return r.value(0) }

func (r *Reader) value(depth int) (Reply, error) {
	line, err := r.Line()
	if err != nil {
		return Reply{}, err
	}
	kind := line[0]
	switch kind {
	case '+', ':':
		return Reply{Text: slices.Clone(line[1:])}, nil
	case '-':
		return Reply{Err: Error(line[1:])}, nil
	}
	n, err := strconv.Atoi(string(line[1:]))
	switch {
	case err != nil || n < -1 || kind != '$' && kind != '*' || depth > maxDepth:
		return Reply{}, fmt.Errorf("%w: unexpected line %.40q", ErrProtocol, line)
	case n == -1:
		return Reply{Null: true}, nil
	case kind == '$':
		return r.bulk(n)
	}
	list := make([]Reply, 0, min(n, 1024))
	for range n {
		v, err := r.value(depth + 1)
		if err != nil {
			return Reply{}, err
		}
		list = append(list, v)
	}
	return Reply{List: list}, nil
}

func (r *Reader) bulk(n int) (Reply, error) {
	b, omitted := []byte{}, 0
	if r.MaxString > 0 && n > r.MaxString {
		n, omitted = r.MaxString, n-r.MaxString
	}
	for len(b) < n {
		have, more := len(b), min(n-len(b), max(step, len(b)))
		b = slices.Grow(b, more)[:have+more]
		if _, err := io.ReadFull(r, b[have:]); err != nil {
			return Reply{}, err
		}
	}
	r.Taken += int64(n+omitted) + 2
	_, err := r.Discard(omitted + 2)
	return Reply{Text: b, Omitted: omitted}, err
}

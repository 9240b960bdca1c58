package aof

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strconv"
)

const (
	readBuffer = 256 << 10
	// step is the most that is set aside ahead of bytes that arrived.
	step = 1 << 20
	// maxArgument is the longest argument in bytes, Redis's proto-max-bulk-len.
	maxArgument = 512 << 20
	// keep is the largest buffer that outlives its request.
	keep = 4 << 20
)

// errCut: the file ends in the middle of a request.
var errCut = errors.New("ends in the middle of a command")

// requests reads the requests of a file.
type requests struct {
	r      *bufio.Reader
	offset int64 // of the next unread byte

	buf  []byte // the arguments one behind the other
	ends []int  // of each in buf
	args [][]byte
}

func newRequests(r io.Reader, offset int64) *requests {
	return &requests{r: bufio.NewReaderSize(r, readBuffer), offset: offset}
}

// next returns the next request, valid until the next call. Errors: io.EOF behind the last
// one, errCut, ErrCorrupt, and those of the reader.
func (q *requests) next() ([][]byte, error) {
	count, err := q.count()
	if err != nil {
		return nil, err
	}
	if cap(q.buf) > keep {
		q.buf = nil
	}
	q.buf, q.ends = q.buf[:0], q.ends[:0]
	for range count {
		if err := q.argument(); err != nil {
			return nil, err
		}
	}
	q.args = q.args[:0]
	from := 0
	for _, end := range q.ends {
		q.args = append(q.args, q.buf[from:end:end])
		from = end
	}
	return q.args, nil
}

// count reads how many arguments a request has, behind the annotations before it.
func (q *requests) count() (int, error) {
	for {
		first, err := q.r.Peek(1)
		if err != nil {
			return 0, err // io.EOF is the end of the file
		}
		if first[0] != '#' {
			return q.number('*', 1)
		}
		for more := true; more; { // of any length
			line, err := q.r.ReadSlice('\n')
			q.offset += int64(len(line))
			if more = errors.Is(err, bufio.ErrBufferFull); err != nil && !more {
				return 0, cut(err)
			}
		}
	}
}

func (q *requests) argument() error {
	n, err := q.number('$', 0)
	if err != nil {
		return err
	}
	if n > maxArgument {
		return fmt.Errorf("%w: an argument of %d bytes at offset %d", ErrCorrupt, n, q.offset)
	}
	for n > 0 {
		have := len(q.buf)
		part := min(n, step)
		q.buf = append(q.buf, make([]byte, part)...)
		got, err := io.ReadFull(q.r, q.buf[have:])
		q.offset += int64(got)
		if err != nil {
			return cut(err)
		}
		n -= part
	}
	q.ends = append(q.ends, len(q.buf))
	var end [2]byte
	got, err := io.ReadFull(q.r, end[:])
	q.offset += int64(got)
	if err != nil {
		return cut(err)
	}
	if string(end[:]) != "\r\n" {
		return fmt.Errorf("%w: missing CRLF after an argument, at offset %d", ErrCorrupt, q.offset-2)
	}
	return nil
}

// number reads a line such as *3 or $5.
func (q *requests) number(mark byte, least int) (int, error) {
	line, err := q.r.ReadSlice('\n')
	at := q.offset
	q.offset += int64(len(line))
	if errors.Is(err, io.EOF) && (len(line) == 0 || line[0] == mark) {
		return 0, errCut
	}
	if err != nil && !errors.Is(err, bufio.ErrBufferFull) && !errors.Is(err, io.EOF) {
		return 0, err
	}
	if len(line) > 3 && line[0] == mark && line[len(line)-2] == '\r' {
		if n, err := strconv.ParseUint(string(line[1:len(line)-2]), 10, 31); err == nil && int(n) >= least {
			return int(n), nil
		}
	}
	return 0, fmt.Errorf("%w: %q at offset %d, expected a line such as %c3", ErrCorrupt, line[:min(len(line), 20)], at, mark)
}

func cut(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errCut
	}
	return err
}

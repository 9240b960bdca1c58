package workload

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
)

var errMalformed = errors.New("malformed reply")

// errorReply is an error that a server answered with.
type errorReply string

func (e errorReply) Error() string { return string(e) }

// isLogFull reports whether a reply is the refusal of a write for lack of room in the log. It is the
// only refusal that a client of the primary port may get.
func isLogFull(reply any) bool {
	e, _ := reply.(errorReply)
	return strings.Contains(string(e), "LOGFULL")
}

// readReply reads one RESP2 reply: nil, an int64, a string, an errorReply or a []any of these.
func readReply(r *bufio.Reader) (any, error) {
	line, err := r.ReadString('\n')
	if err != nil {
		return nil, err
	}
	kind, text := line[0], strings.TrimSuffix(line[1:], "\r\n")
	switch kind {
	case '+':
		return text, nil
	case '-':
		return errorReply(text), nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err != nil || kind != ':' && kind != '$' && kind != '*':
		return nil, fmt.Errorf("%w: %q", errMalformed, line)
	case kind == ':':
		return n, nil
	case n < 0:
		return nil, nil
	case kind == '$':
		b := make([]byte, n+2)
		if _, err := io.ReadFull(r, b); err != nil {
			return nil, err
		}
		return string(b[:n]), nil
	}
	list := make([]any, n)
	for i := range list {
		if list[i], err = readReply(r); err != nil {
			return nil, err
		}
	}
	return list, nil
}

package insight

import (
	"bufio"
	"cmp"
	"encoding/json"
	"io"
)

// maxLine bounds a message. The largest report has less than a megabyte.
const maxLine = 2 << 20

// Conn is either side of a conversation. After an error it is of no more use.
type Conn struct {
	in  *bufio.Scanner
	out *json.Encoder
}

// NewConn speaks over rw, whose deadlines and end stay the caller's.
func NewConn(rw io.ReadWriter) *Conn {
	c := &Conn{bufio.NewScanner(rw), json.NewEncoder(rw)}
	c.in.Buffer(nil, maxLine)
	return c
}

// Ask sends a question and reads its answer.
func (c *Conn) Ask(q Question) (r Report, err error) {
	if err = c.out.Encode(q); err == nil {
		err = c.read(&r)
	}
	return r, err
}

// Answer reads a question and sends what fn says to it.
func (c *Conn) Answer(fn func(Question) (Report, error)) error {
	var q Question
	if err := c.read(&q); err != nil {
		return err
	}
	r, err := fn(q)
	if err != nil {
		return err
	}
	return c.out.Encode(r)
}

func (c *Conn) read(into any) error {
	if !c.in.Scan() {
		return cmp.Or(c.in.Err(), io.EOF)
	}
	return json.Unmarshal(c.in.Bytes(), into)
}

package mux

import "github.com/redoubtdb/redoubt/internal/mem/iobuf"

// input is what a stream has received and not read. It has no buffer while it is empty.
type input struct {
	buf  []byte
	read int // bytes at the start of buf
}

func (in *input) unread() []byte { return in.buf[in.read:] }

func (in *input) add(b []byte) {
	if len(b) > cap(in.buf)-len(in.buf) {
		n := len(in.unread())
		moved := append(iobuf.Get(n+max(n/2, len(b))), in.unread()...)
		in.reset()
		in.buf = moved
	}
	in.buf = append(in.buf, b...)
}

func (in *input) take(b []byte) int {
	n := copy(b, in.unread())
	if in.read += n; in.read == len(in.buf) {
		in.reset()
	}
	return n
}

func (in *input) reset() {
	iobuf.Put(in.buf)
	*in = input{}
}

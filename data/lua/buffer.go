package lua

import (
	"strings"
	"unsafe"
)

// singleBytes has each byte at its own index, so that strings of one byte take no memory.
var singleBytes = func() string {
	b := make([]byte, 256)
	for i := range b {
		b[i] = byte(i)
	}
	return string(b)
}()

// NewString returns a copy of s as a value. A part of a longer string does not keep the whole alive.
func (l *Thread) NewString(s string) Value {
	if len(s) == 1 {
		return String(singleBytes[s[0]:][:1])
	}
	l.allocString(len(s))
	return String(strings.Clone(s))
}

// maxNameLen is the length up to which NewName shares strings.
const maxNameLen = 24

// NewName is NewString for a string that is likely a table key and likely to come again, such as a
// field's name in a document. Such strings share their memory and their hash.
func (l *Thread) NewName(s string) Value {
	if len(s) > maxNameLen {
		return l.NewString(s)
	}
	hash := hashString(s)
	cached := &l.vm.names[hash%uint32(len(l.vm.names))]
	if !cached.IsString() || cached.Str() != s {
		*cached = l.NewString(s)
		cached.n |= uint64(hash) << 32
	} else {
		l.allocString(len(s)) // a measurement counts each reference to a short string
	}
	return *cached
}

// NewStringFrom is NewString of bytes.
func (l *Thread) NewStringFrom(b []byte) Value {
	return l.NewString(unsafe.String(unsafe.SliceData(b), len(b)))
}

// Buffer builds a string in memory that counts against the limit.
type Buffer struct {
	// B is the content. Append to it only after Grow.
	B       []byte
	l       *Thread
	counted int
}

const (
	// keptScratch is the capacity up to which a buffer's memory is used again.
	keptScratch = 64 << 10
	// maxNumberLen bounds the text of a number.
	maxNumberLen = 24
)

// NewBuffer returns an empty buffer. Call Value when it is complete.
func (l *Thread) NewBuffer() Buffer {
	b := Buffer{B: l.vm.scratch[:0], l: l}
	l.vm.scratch = nil
	return b
}

// Grow makes room for n more bytes.
func (b *Buffer) Grow(n int) {
	if n > cap(b.B)-len(b.B) {
		b.grow(n)
	}
}

func (b *Buffer) grow(n int) {
	size := max(len(b.B)+n, cap(b.B)+cap(b.B)/2, 512)
	b.l.Alloc(size)
	b.l.vm.memory.buffers += size - b.counted
	b.B, b.counted = append(make([]byte, 0, size), b.B...), size
}

// Write appends a string.
func (b *Buffer) Write(s string) {
	b.Grow(len(s))
	b.B = append(b.B, s...)
}

// Add appends a byte.
func (b *Buffer) Add(c byte) {
	b.Grow(1)
	b.B = append(b.B, c)
}

// WriteText appends a string, or a number as text.
func (b *Buffer) WriteText(v Value) {
	if !v.IsNumber() {
		b.Write(v.Str())
		return
	}
	b.Grow(maxNumberLen)
	b.B = AppendNumber(b.B, v.Float(), 14)
}

// Value returns the content as a string. The buffer must not be used afterwards.
func (b *Buffer) Value() (v Value) {
	if cap(b.B) > keptScratch && len(b.B) >= cap(b.B)-cap(b.B)/16 {
		v = String(unsafe.String(unsafe.SliceData(b.B), len(b.B)))
	} else if v = b.l.NewStringFrom(b.B); cap(b.B) <= keptScratch {
		b.l.vm.scratch = b.B
	}
	b.l.vm.memory.buffers -= b.counted
	return v
}

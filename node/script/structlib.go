package script

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/data/lua"
	"github.com/redoubtdb/redoubt/data/lua/stdlib"
)

func openStruct(l *lua.Thread) *lua.Table {
	return stdlib.NewLibrary(l, []stdlib.Entry{
		{Name: "pack", Func: structPack},
		{Name: "unpack", Func: structUnpack},
		{Name: "size", Func: structSize},
	}...)
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }
func isAlpha(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' }

// layout reads a format of struct: what comes next, and where.
type layout struct {
	l      *lua.Thread
	format string
	big    bool // big-endian
	align  int
}

const maxIntSize = 32

// next takes an item: its option, its size in bytes, and the padding in front of it at pos.
func (f *layout) next(pos int) (opt byte, size, padding int, ok bool) {
	if f.format == "" || f.format[0] == 0 {
		return 0, 0, 0, false
	}
	f.l.Work(20)
	opt, f.format = f.format[0], f.format[1:]
	switch opt {
	case 'B', 'b', 'x':
		size = 1
	case 'H', 'h':
		size = 2
	case 'f':
		size = 4
	case 'L', 'l', 'T', 'd':
		size = 8
	case 'c':
		size = f.number(1)
	case 'i', 'I':
		if size = f.number(4); size > maxIntSize {
			f.l.Errorf("integral size %d is larger than limit of %d", size, maxIntSize)
		}
	}
	if size == 0 || opt == 'c' {
		return opt, size, 0, true
	}
	unit := min(size, f.align)
	return opt, size, (unit - pos&(unit-1)) & (unit - 1), true
}

func (f *layout) number(def int) int {
	if f.format == "" || !isDigit(f.format[0]) {
		return def
	}
	n := 0
	for f.format != "" && isDigit(f.format[0]) {
		if n = n*10 + int(f.format[0]-'0'); n > math.MaxInt32 {
			f.l.Errorf("integral size overflow")
		}
		f.format = f.format[1:]
	}
	return n
}

// control obeys an option that stands for no value.
func (f *layout) control(opt byte) {
	switch opt {
	case ' ':
	case '>':
		f.big = true
	case '<':
		f.big = false
	case '!':
		f.align = f.number(8)
		if f.align <= 0 || f.align&(f.align-1) != 0 {
			f.l.Errorf("alignment %d is not a power of 2", f.align)
		}
	default:
		f.l.ArgError(1, fmt.Sprintf("invalid format option '%c'", opt))
	}
}

func (f *layout) order(b []byte) []byte {
	if f.big {
		slices.Reverse(b)
	}
	return b
}

func structPack(l *lua.Thread) int {
	f, arg := layout{l: l, format: l.CheckString(1), align: 1}, 1
	b := l.NewBuffer()
	l.Push(lua.Nil) // a missing argument is reported as nil
	next := func() int { arg++; return arg }
	for {
		opt, size, padding, more := f.next(len(b.B))
		if !more {
			return l.Return(b.Value())
		}
		for range padding {
			b.Add(0)
		}
		switch opt {
		case 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I':
			b.Write(string(f.order(packInteger(l.CheckNumber(next()), size))))
		case 'x':
			b.Add(0)
		case 'f':
			b.Write(string(f.order(binary.LittleEndian.AppendUint32(nil, math.Float32bits(float32(l.CheckNumber(next())))))))
		case 'd':
			b.Write(string(f.order(binary.LittleEndian.AppendUint64(nil, math.Float64bits(l.CheckNumber(next()))))))
		case 'c', 's':
			s := l.CheckString(next())
			if size == 0 {
				size = len(s)
			}
			if len(s) < size {
				l.ArgError(arg+1, "string too short")
			}
			if b.Write(s[:size]); opt == 's' {
				b.Add(0)
			}
		default:
			f.control(opt)
		}
	}
}

// packInteger writes n, little-endian.
func packInteger(n float64, size int) []byte {
	v := lua.ToUint64(n)
	b := make([]byte, size)
	for i := range b {
		b[i] = byte(v)
		v >>= 8
	}
	return b
}

// unpackInteger reads a little-endian number.
func unpackInteger(b []byte, signed bool) float64 {
	v := uint64(0)
	for i := len(b) - 1; i >= 0; i-- {
		v = v<<8 | uint64(b[i])
	}
	if !signed {
		return float64(v)
	}
	if sign := ^uint64(0) << ((len(b)*8 - 1) & 63); v&sign != 0 {
		v |= sign
	}
	return float64(int64(v))
}

func structUnpack(l *lua.Thread) int {
	f, data := layout{l: l, format: l.CheckString(1), align: 1}, l.CheckString(2)
	pos := l.OptInteger(3, 1)
	if pos == 0 { // as in Redis, a negative offset fails at the first item
		l.ArgError(3, "offset must be 1 or greater")
	}
	pos--
	l.SetTop(2)
	need := func(size int) {
		if pos < 0 || size < 0 || size > len(data) || pos > len(data)-size {
			l.ArgError(2, "data string too short")
		}
	}
	for {
		opt, size, padding, more := f.next(pos)
		if !more {
			break
		}
		pos += padding
		need(size)
		if !l.HasRoom(2) {
			l.Errorf("stack overflow (too many results)")
		}
		item := data[pos : pos+size]
		switch opt {
		case 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I':
			l.Push(lua.Number(unpackInteger(f.order([]byte(item)), opt >= 'a')))
		case 'x':
		case 'f':
			l.Push(lua.Number(float64(math.Float32frombits(binary.LittleEndian.Uint32(f.order([]byte(item)))))))
		case 'd':
			l.Push(lua.Number(math.Float64frombits(binary.LittleEndian.Uint64(f.order([]byte(item))))))
		case 'c':
			if size == 0 {
				previous, ok := l.Arg(l.Top()).ToNumber()
				if l.Top() == 2 || !ok {
					l.Errorf("format 'c0' needs a previous size")
				}
				l.Pop()
				size = int(lua.ToInt64(previous))
				need(size)
				item = data[pos : pos+size]
			}
			l.Push(l.NewString(item))
		case 's':
			s, _, ended := strings.Cut(data[pos:], "\x00")
			if !ended {
				l.Errorf("unfinished string in data")
			}
			size = len(s) + 1
			l.Push(l.NewString(s))
		default:
			f.control(opt)
		}
		pos += size
	}
	l.Push(lua.Int(pos + 1))
	return l.Top() - 2
}

func structSize(l *lua.Thread) int {
	f, pos := layout{l: l, format: l.CheckString(1), align: 1}, 0
	for {
		opt, size, padding, more := f.next(pos)
		switch {
		case !more:
			return l.Return(lua.Int(pos))
		case opt == 's':
			l.ArgError(1, "option 's' has no fixed size")
		case opt == 'c' && size == 0:
			l.ArgError(1, "option 'c0' has no fixed size")
		case !isAlpha(opt) && !isDigit(opt):
			f.control(opt)
		}
		pos += padding + size
	}
}

package script

import (
	"encoding/binary"
	"math"

	"github.com/redoubtdb/redoubt/data/lua"
	"github.com/redoubtdb/redoubt/data/lua/stdlib"
)

func openMsgpack(l *lua.Thread) *lua.Table {
	t := stdlib.NewLibrary(l, []stdlib.Entry{
		{Name: "pack", Func: msgpackPack},
		{Name: "unpack", Func: func(l *lua.Thread) int { return msgpackUnpack(l, 0, 0) }},
		{Name: "unpack_one", Func: func(l *lua.Thread) int { return msgpackUnpack(l, 1, l.OptInteger(2, 0)) }},
		{Name: "unpack_limit", Func: func(l *lua.Thread) int { return msgpackUnpack(l, l.CheckInteger(2), l.OptInteger(3, 0)) }},
	}...)
	for name, s := range map[string]string{
		"_NAME": "cmsgpack", "_VERSION": "lua-cmsgpack 0.4.0", "_COPYRIGHT": "Copyright (C) 2012, Salvatore Sanfilippo",
		"_DESCRIPTION": "MessagePack C implementation for Lua",
	} {
		setField(l, t, name, lua.String(s))
	}
	return t
}

const (
	// maxPackDepth is how deep tables are written; what is deeper becomes nil.
	maxPackDepth = 16
	// maxUnpackDepth is how deep they are read.
	maxUnpackDepth = 4000
)

type packer struct {
	l *lua.Thread
	lua.Buffer
}

func msgpackPack(l *lua.Thread) int {
	if l.Top() == 0 {
		l.ArgError(0, "MessagePack pack needs input.")
	}
	p := packer{l, l.NewBuffer()}
	for _, v := range l.Args() {
		p.value(v, 0)
	}
	return l.Return(p.Value())
}

// maxHeader is the longest header or number in bytes.
const maxHeader = 9

func (p *packer) value(v lua.Value, depth int) {
	p.l.Work(4)
	switch p.Grow(maxHeader); {
	case v.IsNumber():
		p.number(v.Float())
	case v.IsString():
		p.header(len(v.Str()), 0xa0, 32, 0xd9)
		p.Write(v.Str())
	case v.Table() != nil && depth < maxPackDepth:
		p.table(v.Table(), depth+1)
	case v == lua.True:
		p.Add(0xc3)
	case v == lua.False:
		p.Add(0xc2)
	default:
		p.Add(0xc0)
	}
}

// header writes a length: with the type fix when it is below few, or behind the first type that
// has room for it: one with 8 bits (0: there is none), or the next two.
func (p *packer) header(n int, fix byte, few int, wide byte) {
	switch {
	case n < few:
		p.B = append(p.B, fix|byte(n))
	case n <= 0xff && wide == 0xd9:
		p.B = append(p.B, wide, byte(n))
	case n <= 0xffff:
		p.B = binary.BigEndian.AppendUint16(append(p.B, wide+1), uint16(n))
	default:
		p.B = binary.BigEndian.AppendUint32(append(p.B, wide+2), uint32(n))
	}
}

func (p *packer) number(f float64) {
	if n := lua.ToInt64(f); float64(n) == f {
		p.integer(n)
		return
	}
	if single := float32(f); float64(single) == f {
		p.B = binary.BigEndian.AppendUint32(append(p.B, 0xca), math.Float32bits(single))
		return
	}
	p.B = binary.BigEndian.AppendUint64(append(p.B, 0xcb), math.Float64bits(f))
}

func (p *packer) integer(n int64) {
	switch {
	case n >= -32 && n <= 127:
		p.B = append(p.B, byte(n))
	case n >= 0 && n <= math.MaxUint8:
		p.B = append(p.B, 0xcc, byte(n))
	case n >= 0 && n <= math.MaxUint16:
		p.B = binary.BigEndian.AppendUint16(append(p.B, 0xcd), uint16(n))
	case n >= 0 && n <= math.MaxUint32:
		p.B = binary.BigEndian.AppendUint32(append(p.B, 0xce), uint32(n))
	case n >= 0:
		p.B = binary.BigEndian.AppendUint64(append(p.B, 0xcf), uint64(n))
	case n >= math.MinInt8:
		p.B = append(p.B, 0xd0, byte(n))
	case n >= math.MinInt16:
		p.B = binary.BigEndian.AppendUint16(append(p.B, 0xd1), uint16(n))
	case n >= math.MinInt32:
		p.B = binary.BigEndian.AppendUint32(append(p.B, 0xd2), uint32(n))
	default:
		p.B = binary.BigEndian.AppendUint64(append(p.B, 0xd3), uint64(n))
	}
}

// table writes an array when the keys are 1 to their number, and else a map.
func (p *packer) table(t *lua.Table, depth int) {
	n, most, isArray := 0, 0.0, true
	p.l.Work(t.Slots())
	for k, _, at := t.Entry(0); at != 0; k, _, at = t.Entry(at) {
		n++
		if isArray = isArray && k.IsNumber() && k.Float() > 0 && k.Float() == math.Trunc(k.Float()); isArray {
			most = max(most, k.Float())
		}
	}
	if isArray && most == float64(n) {
		p.header(n, 0x90, 16, 0xdb)
		for i := range n {
			p.value(t.GetInt(i+1), depth)
		}
		return
	}
	p.header(n, 0x80, 16, 0xdd)
	for k, v, at := t.Entry(0); at != 0; k, v, at = t.Entry(at) {
		p.value(k, depth)
		p.value(v, depth)
	}
}

// unpacker reads values of MessagePack.
type unpacker struct {
	l     *lua.Thread
	b     string
	depth int
}

func msgpackUnpack(l *lua.Thread, limit, offset int) int {
	s := l.CheckString(1)
	switch {
	case offset < 0 || limit < 0:
		l.Errorf("Invalid request to unpack with offset of %d and limit of %d.", offset, len(s))
	case offset > len(s):
		l.Errorf("Start offset %d greater than input length %d.", offset, len(s))
	}
	all := limit == 0 && offset == 0
	if all {
		limit = math.MaxInt32
	}
	u := unpacker{l: l, b: s[offset:]}
	l.SetTop(2) // the input, and a place for the next offset
	for n := 0; len(u.b) > 0 && n < limit; n++ {
		if !l.HasRoom(1) {
			u.tooMany()
		}
		u.value()
	}
	if all {
		return l.Top() - 2
	}
	if l.Args()[1] = lua.Int(len(s) - len(u.b)); len(u.b) == 0 {
		l.Args()[1] = lua.Int(-1)
	}
	return l.Top() - 1
}

func (u *unpacker) tooMany() {
	u.l.Errorf("stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)")
}

// take takes n bytes.
func (u *unpacker) take(n uint64) string {
	if n > uint64(len(u.b)) {
		u.l.Errorf("Missing bytes in input.")
	}
	part := u.b[:n]
	u.b = u.b[n:]
	return part
}

// number takes a big-endian number of n bytes.
func (u *unpacker) number(n uint64) uint64 {
	v := uint64(0)
	for _, c := range []byte(u.take(n)) {
		v = v<<8 | uint64(c)
	}
	return v
}

// value reads a value and pushes it.
func (u *unpacker) value() {
	u.l.Work(4)
	v := u.read()
	u.l.Push(v)
}

func (u *unpacker) read() lua.Value {
	c := u.take(1)[0]
	switch {
	case c < 0x80:
		return lua.Int(int(c))
	case c < 0x90:
		return u.hash(uint64(c & 0xf))
	case c < 0xa0:
		return u.array(uint64(c & 0xf))
	case c < 0xc0:
		return u.l.NewName(u.take(uint64(c & 0x1f)))
	case c >= 0xe0:
		return lua.Int(int(int8(c)))
	}
	switch c {
	case 0xc0:
		return lua.Nil
	case 0xc2, 0xc3:
		return lua.Bool(c == 0xc3)
	case 0xca:
		return lua.Number(float64(math.Float32frombits(uint32(u.number(4)))))
	case 0xcb:
		return lua.Number(math.Float64frombits(u.number(8)))
	case 0xcc, 0xcd, 0xce, 0xcf:
		return lua.Int(int(u.number(1 << (c - 0xcc))))
	case 0xd0, 0xd1, 0xd2, 0xd3:
		size := uint64(1) << (c - 0xd0)
		return lua.Int(int(u.number(size)) << (64 - 8*size) >> (64 - 8*size))
	case 0xd9, 0xda, 0xdb:
		return u.l.NewString(u.take(u.number(1 << (c - 0xd9))))
	case 0xdc, 0xdd:
		return u.array(u.number(2 << (c - 0xdc)))
	case 0xde, 0xdf:
		return u.hash(u.number(2 << (c - 0xde)))
	}
	u.l.Errorf("Bad data format in input.")
	return lua.Nil
}

// values reads and pushes the n values of an array or map.
func (u *unpacker) values(n uint64) {
	if u.depth++; u.depth > maxUnpackDepth {
		u.tooMany()
	}
	for range n {
		u.value()
	}
	u.depth--
}

func (u *unpacker) array(n uint64) lua.Value {
	u.values(n)
	return u.l.PopList(int(n)).Value()
}

func (u *unpacker) hash(n uint64) lua.Value {
	u.values(2 * n)
	return u.l.PopPairs(int(n)).Value()
}

package lua

import (
	"strings"
	"unsafe"
)

// event is an operation that a metatable can handle.
type event uint8

const (
	eventIndex event = iota
	eventNewIndex
	eventEq
	eventLt
	eventLe
	eventCall
	eventConcat
	eventAdd    // and the other arithmetic events, in the order of their opcodes
	eventNegate = eventAdd + event(opPow-opAdd) + 1
)

var eventKeys = [...]Value{
	Key("__index"), Key("__newindex"), Key("__eq"), Key("__lt"), Key("__le"), Key("__call"), Key("__concat"),
	Key("__add"), Key("__sub"), Key("__mul"), Key("__div"), Key("__mod"), Key("__pow"), Key("__unm"),
}

// maxIndexChain bounds how many tables an __index or __newindex leads through.
const maxIndexChain = 100

// Metatable returns the metatable of any value, or nil.
func (l *Thread) Metatable(v Value) *Table {
	switch {
	case v.is(TypeTable):
		return (*Table)(v.p).meta
	case v.IsString():
		return l.vm.StringMetatable
	}
	return nil
}

func (l *Thread) metamethod(v Value, e event) Value { return l.Metatable(v).handler(e) }

// handler returns what a metatable, which may be nil, has for an event.
func (t *Table) handler(e event) Value {
	bit := uint8(1) << e // 0 for the events that are not cached
	if t == nil || t.absent&bit != 0 {
		return Value{}
	}
	if n := t.findString(eventKeys[e]); n != nil && !n.value.IsNil() {
		return n.value
	}
	t.absent |= bit
	return Value{}
}

// Index returns object[key], with metamethods.
func (l *Thread) Index(object, key Value) Value {
	if key.IsString() {
		key = l.hashed(key)
	}
	return l.index(object, key, noRegister)
}

func (l *Thread) index(object, key Value, register int) Value {
	for range maxIndexChain {
		var handler Value
		if t := object.Table(); t != nil {
			v := t.Get(key)
			if !v.IsNil() {
				return v
			}
			if handler = t.meta.handler(eventIndex); handler.IsNil() {
				return v
			}
		} else if handler = l.metamethod(object, eventIndex); handler.IsNil() {
			l.typeError(object, register, "index")
		}
		if handler.is(TypeFunction) {
			return l.Call1(handler, object, key)
		}
		object, register = handler, noRegister
	}
	l.runtimeError("loop in gettable")
	return Value{}
}

// assign does object[key] = v, with metamethods. As in Lua 5.1, a table gets a slot for the key even
// if its __newindex takes the value.
func (l *Thread) assign(object, key, v Value, register int) {
	for range maxIndexChain {
		var handler Value
		if t := object.Table(); t != nil {
			l.CheckWritable(t)
			slot := t.slot(l, key)
			if slot.IsNil() {
				handler = t.meta.handler(eventNewIndex)
			}
			if handler.IsNil() {
				*slot, t.absent = v, 0
				return
			}
		} else if handler = l.metamethod(object, eventNewIndex); handler.IsNil() {
			l.typeError(object, register, "index")
		}
		if handler.is(TypeFunction) {
			l.Call1(handler, object, key, v)
			return
		}
		object, register = handler, noRegister
	}
	l.runtimeError("loop in settable")
}

// CheckWritable raises an error if t is read-only.
func (l *Thread) CheckWritable(t *Table) {
	if t.ReadOnly {
		l.runtimeError("Attempt to modify a readonly table")
	}
}

// ToNumber is Value.ToNumber that counts the work.
func (l *Thread) ToNumber(v Value) (float64, bool) {
	if v.IsString() {
		l.Work(v.strLen())
	}
	return v.ToNumber()
}

// binaryHandler returns the handler of either operand for an event, or nil.
func (l *Thread) binaryHandler(a, b Value, e event) Value {
	if handler := l.metamethod(a, e); !handler.IsNil() {
		return handler
	}
	return l.metamethod(b, e)
}

// arithmetic is one of opAdd to opPow, or opNegate, of values in two registers.
func (l *Thread) arithmetic(op opcode, a, b Value, registerA, registerB int) Value {
	x, okA := l.ToNumber(a)
	y, okB := l.ToNumber(b)
	if okA && okB {
		return Number(arithmetic(op, x, y))
	}
	e := eventNegate
	if op != opNegate {
		e = eventAdd + event(op-opAdd)
	}
	handler := l.binaryHandler(a, b, e)
	switch {
	case !handler.IsNil():
	case okA:
		l.typeError(b, registerB, "perform arithmetic on")
	default:
		l.typeError(a, registerA, "perform arithmetic on")
	}
	return l.Call1(handler, a, b)
}

// sharedHandler returns the handler for a comparison if both operands have the same one.
func (l *Thread) sharedHandler(a, b Value, e event) (handler Value, ok bool) {
	handler = l.metamethod(a, e)
	return handler, !handler.IsNil() && RawEqual(handler, l.metamethod(b, e))
}

func (l *Thread) equal(a, b Value) bool {
	if a.IsString() {
		l.Work(a.strLen() / 32)
	}
	if RawEqual(a, b) {
		return true
	}
	if !a.is(TypeTable) || !b.is(TypeTable) {
		return false
	}
	handler, ok := l.sharedHandler(a, b, eventEq)
	return ok && l.Call1(handler, a, b).Truthy()
}

func (l *Thread) compareStrings(a, b Value) int {
	l.Work(a.strLen() / 32)
	return strings.Compare(a.Str(), b.Str())
}

// Less returns a < b, with metamethods.
func (l *Thread) Less(a, b Value) bool {
	switch {
	case a.IsNumber() && b.IsNumber():
		return a.Float() < b.Float()
	case a.IsString() && b.IsString():
		return l.compareStrings(a, b) < 0
	}
	handler, ok := l.sharedHandler(a, b, eventLt)
	if !ok || a.Type() != b.Type() {
		l.orderError(a, b)
	}
	return l.Call1(handler, a, b).Truthy()
}

// lessOrEqual returns a <= b for values that are not both numbers.
func (l *Thread) lessOrEqual(a, b Value) bool {
	if a.IsString() && b.IsString() {
		return l.compareStrings(a, b) <= 0
	}
	if a.Type() == b.Type() {
		if handler, ok := l.sharedHandler(a, b, eventLe); ok {
			return l.Call1(handler, a, b).Truthy()
		}
		if handler, ok := l.sharedHandler(b, a, eventLt); ok {
			return !l.Call1(handler, b, a).Truthy()
		}
	}
	l.orderError(a, b)
	return false
}

// concat joins the values in the slots first to last, from the right.
func (l *Thread) concat(first, last int) Value {
	for last > first {
		from := last
		for from > first && l.stack[from].IsText() && l.stack[from-1].IsText() {
			from--
		}
		if from < last {
			l.stack[from], last = l.join(l.stack[from:last+1]), from
			continue
		}
		a, b := l.stack[last-1], l.stack[last]
		handler := l.binaryHandler(a, b, eventConcat)
		switch {
		case !handler.IsNil():
		case a.IsText():
			l.typeError(b, last-l.frame.base, "concatenate")
		default:
			l.typeError(a, last-1-l.frame.base, "concatenate")
		}
		result := l.Call1(handler, a, b)
		last--
		l.stack[last] = result
	}
	return l.stack[first]
}

// join concatenates strings and numbers.
func (l *Thread) join(parts []Value) Value {
	size, numbers := 0, false
	for _, v := range parts {
		if v.IsNumber() {
			numbers = true
		} else {
			size += v.strLen()
		}
	}
	if numbers {
		b := l.NewBuffer()
		b.Grow(size + maxNumberLen*len(parts))
		for _, v := range parts {
			b.WriteText(v)
		}
		return b.Value()
	}
	l.allocString(size)
	b := make([]byte, 0, size)
	for _, v := range parts {
		b = append(b, v.Str()...)
	}
	return String(unsafe.String(unsafe.SliceData(b), size))
}

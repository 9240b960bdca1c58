package lua

import "unsafe"

// Func is a function written in Go. It finds its arguments on the thread's stack, pushes its
// results, and returns their number.
type Func func(l *Thread) int

// Function is a closure of Lua, or a function of Go.
type Function struct {
	proto    *Proto // nil: it is native
	env      *Table // its globals
	upvalues []*upvalue
	native   Func
	mark     uint32
}

// upvalue is a variable that a closure refers to. It is open while it is on a stack.
type upvalue struct {
	value  *Value // on the stack, or closed
	closed Value  // while it is open: its coroutine, whose stack it keeps alive
	next   *upvalue
	index  int32 // in the stack
	mark   uint32
}

// Value returns f as a value.
func (f *Function) Value() Value { return Value{unsafe.Pointer(f), uint64(TypeFunction)} }

// IsNative reports whether f is written in Go.
func (f *Function) IsNative() bool { return f.proto == nil }

// Native returns a Go function as a value, which any number of VMs may share.
func Native(fn Func) Value { return (&Function{native: fn}).Value() }

// NewNative is Native for a Go closure that a program has created. held are the values that the
// closure refers to, whose memory counts as long as it is reachable.
func (l *Thread) NewNative(fn Func, held ...Value) Value {
	l.Alloc(2*functionSize + upvalueSize*len(held))
	f := &Function{native: fn, upvalues: make([]*upvalue, len(held))}
	for i, v := range held {
		u := &upvalue{closed: v}
		u.value, f.upvalues[i] = &u.closed, u
	}
	return f.Value()
}

// NewClosure returns the function of a compiled chunk, with env as its globals.
func (l *Thread) NewClosure(chunk *Proto, env *Table) Value {
	l.Alloc(functionSize)
	return (&Function{proto: chunk, env: env}).Value()
}

// closure makes a closure of a function that is nested in the one of fr.
func (l *Thread) closure(fr *frame, p *Proto) Value {
	l.Alloc(functionSize + 8*len(p.upvalues))
	f := &Function{proto: p, env: fr.fn.env, upvalues: make([]*upvalue, len(p.upvalues))}
	for i, source := range p.upvalues {
		if source.local {
			f.upvalues[i] = l.openUpvalue(fr.base + int(source.index))
		} else {
			f.upvalues[i] = fr.fn.upvalues[source.index]
		}
	}
	return f.Value()
}

// openUpvalue returns the one upvalue of a stack slot.
func (l *Thread) openUpvalue(index int) *upvalue {
	link := &l.open
	for ; *link != nil && int((*link).index) >= index; link = &(*link).next {
		if int((*link).index) == index {
			return *link
		}
	}
	l.Alloc(upvalueSize)
	*link = &upvalue{value: &l.stack[index], closed: l.Value(), next: *link, index: int32(index)}
	return *link
}

// closeUpvalues moves the variables from a stack slot on off the stack.
func (l *Thread) closeUpvalues(from int) {
	for u := l.open; u != nil && int(u.index) >= from; u = l.open {
		l.open, u.closed = u.next, *u.value
		u.value, u.next = &u.closed, nil
	}
}

package lua

// Call calls the function below the top args values, and replaces all of them with so many results,
// or with all for MultipleResults.
func (l *Thread) Call(args, results int) {
	vm := l.vm
	switch vm.nesting++; {
	case vm.nesting == maxNesting:
		l.runtimeError("C stack overflow")
	case vm.nesting >= maxNesting+maxNesting/8: // the rest was for an error handler
		l.raise(&Error{Value: String(errInHandler), fatal: true})
	}
	l.boundaries++
	l.ensure(l.top + results)
	if l.enter(l.top-args-1, results) == enteredLua {
		l.execute(l.depth - 1)
	}
	l.boundaries--
	vm.nesting--
}

// Call1 calls fn and returns its first result.
func (l *Thread) Call1(fn Value, args ...Value) Value {
	l.Push(fn)
	l.Call(l.Return(args...), 1)
	return l.Pop()
}

// entry is what starting a call has led to.
type entry uint8

const (
	enteredLua entry = iota // its frame is ready to be executed
	returned                // it was a Go function
	yielded                 // it was a Go function, and its frame stays until the coroutine resumes
)

// enter starts a call of the value in slot at, with the arguments up to the top.
func (l *Thread) enter(at, want int) entry {
	fn := l.stack[at].Function()
	if fn == nil {
		fn = l.insertCallHandler(at)
	}
	if fn.proto != nil {
		l.enterLua(fn, at, want)
		return enteredLua
	}
	l.pushFrame(fn, at, at+1, want)
	l.Work(nativeCost)
	n := fn.native(l)
	if n < 0 {
		return yielded
	}
	l.leave(l.top-n, n)
	return returned
}

// nativeCost is the least work of a Go function.
const nativeCost = 20

// insertCallHandler makes the value in slot at the first argument of its __call handler.
func (l *Thread) insertCallHandler(at int) *Function {
	handler := l.metamethod(l.stack[at], eventCall)
	if handler.Function() == nil {
		l.typeError(l.stack[at], at-l.frame.base, "call")
	}
	l.Push(Value{})
	copy(l.stack[at+1:l.top], l.stack[at:])
	l.stack[at] = handler
	return handler.Function()
}

func (l *Thread) pushFrame(fn *Function, at, base, want int) {
	fr := l.frame.next
	if fr == nil || l.depth >= l.maxDepth {
		fr = l.newFrame()
	}
	fr.fn, fr.at, fr.base, fr.pc, fr.want, fr.tailCalls = fn, at, base, 0, want, 0
	l.frame = fr
	l.depth++
}

func (l *Thread) newFrame() *frame {
	if l.depth >= l.maxDepth {
		l.runtimeError("stack overflow")
	}
	l.Alloc(frameSize)
	l.frame.next = &frame{prev: l.frame}
	return l.frame.next
}

// enterLua prepares the frame of a Lua function. One with "..." keeps its extra arguments below its
// base, after a copy of its parameters.
func (l *Thread) enterLua(fn *Function, at, want int) {
	p, base := fn.proto, at+1
	l.Work(len(p.code))
	l.ensure(l.top + p.params + window)
	for ; l.top < base+p.params; l.top++ {
		l.stack[l.top] = Value{}
	}
	if p.vararg {
		var arg Value
		if p.needsArg {
			arg = l.argTable(l.stack[base+p.params : l.top])
		}
		copy(l.stack[l.top:], l.stack[base:base+p.params])
		base = l.top
		l.stack[base+p.params], l.top = arg, base+p.params+1
	}
	l.pushFrame(fn, at, base, want)
}

var keyN = Key("n")

// argTable is the table "arg" of Lua 5.0, which Lua 5.1 still gives a function that does not use "...".
func (l *Thread) argTable(extra []Value) Value {
	t := l.NewTable(len(extra), 1)
	copy(t.array, extra)
	*t.addNode(keyN) = Int(len(extra))
	return t.Value()
}

// leave ends the running call with the n results from a slot on.
func (l *Thread) leave(first, n int) {
	fr := l.frame
	l.frame = fr.prev
	l.depth--
	want := fr.want
	if want == MultipleResults {
		want = n
	}
	results := l.stack[fr.at : fr.at+want]
	for i := range results {
		if i < n {
			results[i] = l.stack[first+i]
		} else {
			results[i] = Value{}
		}
	}
	l.top = fr.at + want
}

// tailCall starts a call that replaces the running Lua function. A Go function is called as usual.
func (l *Thread) tailCall(at int) entry {
	fn := l.stack[at].Function()
	if fn == nil {
		fn = l.insertCallHandler(at)
	}
	if fn.proto == nil {
		return l.enter(at, MultipleResults)
	}
	fr := l.frame
	replaced := fr.tailCalls + 1
	l.closeUpvalues(fr.base)
	l.top = fr.at + copy(l.stack[fr.at:], l.stack[at:l.top])
	l.frame = fr.prev
	l.depth--
	l.enterLua(fn, fr.at, fr.want)
	l.frame.tailCalls = replaced
	return enteredLua
}

// varargs copies the extra arguments of a call to the slots from to on: want of them, or all.
func (l *Thread) varargs(fr *frame, to, want int) {
	first := fr.at + 1 + fr.fn.proto.params
	if want == MultipleResults {
		want = fr.base - first
		l.Work(want)
		l.ensure(to + want)
		l.top = to + want
	}
	n := copy(l.stack[to:to+want], l.stack[first:fr.base])
	clear(l.stack[to+n : to+want])
}

package lua

// Status is the state of a coroutine.
type Status uint8

// The states, by the names that coroutine.status gives them.
const (
	Suspended Status = iota
	Running
	Normal // it has resumed another one
	Dead
)

func (s Status) String() string { return [...]string{"suspended", "running", "normal", "dead"}[s] }

// Status returns the thread's state.
func (l *Thread) Status() Status { return l.status }

// IsMain reports whether l is the main thread, and no coroutine.
func (l *Thread) IsMain() bool { return l == l.vm.main }

// NewCoroutine returns a coroutine that will run a Lua function.
func (l *Thread) NewCoroutine(fn Value) *Thread {
	l.Alloc(threadSize + initialStack*valueSize)
	co := l.vm.newThread()
	co.Push(fn)
	return co
}

// Yield suspends the running coroutine with the Go function's arguments as the values to yield. The
// function must return its result.
func (l *Thread) Yield() int {
	if l.boundaries > 0 {
		l.runtimeError("attempt to yield across metamethod/C-call boundary")
	}
	return -1
}

// Resume runs a coroutine with the top args values until it yields or returns, and replaces them with
// its values, whose number it returns.
func (l *Thread) Resume(co *Thread, args int) (results int, err *Error) {
	vm := l.vm
	switch {
	case co.status != Suspended:
		return 0, &Error{Value: String("cannot resume " + co.status.String() + " coroutine")}
	case vm.nesting >= maxNesting:
		return 0, &Error{Value: String("C stack overflow")}
	}
	nesting, buffers := vm.nesting, vm.memory.buffers
	vm.nesting++
	l.status, co.status, co.resumer, co.fuel = Normal, Running, l, l.fuel
	defer func() {
		if co.status == Running { // an error, or the whole program is stopped
			co.closeUpvalues(0)
			co.status, co.stack, co.top, co.frame, co.depth, co.root.next = Dead, nil, 0, &co.root, 0, nil
		}
		l.status, co.resumer, vm.nesting, vm.memory.buffers = Running, nil, nesting, buffers
	}()
	err = co.protect(func() { co.continueWith(l.stack[l.top-args : l.top]) })
	if l.top, l.fuel = l.top-args, co.fuel; err != nil {
		return 0, err
	}
	values := co.Args()
	if !l.HasRoom(len(values) + 1) {
		l.Errorf("too many results to resume")
	}
	results = l.Return(values...)
	if co.top = co.frame.base; co.depth > 0 {
		co.status = Suspended
	}
	return results, nil
}

// continueWith starts a coroutine with arguments, or makes them the results of its yield.
func (l *Thread) continueWith(args []Value) {
	first := l.top
	l.Return(args...)
	if l.depth == 0 {
		l.enter(0, MultipleResults)
	} else {
		l.leave(first, len(args))
	}
	l.execute(0)
}

package lua

import "unsafe"

// Thread is the main thread of a VM, or a coroutine: a stack of values and a stack of calls. A Go
// function sees the part of the stack that starts with its first argument.
type Thread struct {
	vm    *VM
	stack []Value
	top   int // the first free slot; while a Lua function runs, valid only after multiple results
	frame *frame
	fuel  int      // work until the next poll
	open  *upvalue // sorted by falling index

	depth, maxDepth int // calls under way
	boundaries      int // those of them that were made through Go
	status          Status
	resumer         *Thread // while it runs
	mark            uint32
	root            frame
}

// frame is a call under way.
type frame struct {
	fn         *Function
	at         int // the slot of the function, where its results go
	base       int // its first register or argument
	pc         int // the next instruction
	want       int // how many results the caller takes, or MultipleResults
	tailCalls  int // calls that it has replaced
	prev, next *frame
}

const (
	// window is how many slots a Lua function can address. The stack has them all, so that registers
	// need no bounds checks.
	window       = 256
	initialStack = window + 64
	// maxCalls bounds a thread's calls under way.
	maxCalls = 20_000
	// maxNesting bounds the calls through Go under way, which use the goroutine's stack.
	maxNesting = 200
	// maxNativeStack bounds the arguments and results of a Go function that asks HasRoom.
	maxNativeStack = 8000
	// keptFrames is how many frames the main thread keeps between two programs.
	keptFrames = 32
)

func (vm *VM) newThread() *Thread {
	l := &Thread{vm: vm, stack: make([]Value, initialStack), maxDepth: maxCalls}
	l.frame = &l.root
	return l
}

// reset empties the main thread, so that it keeps nothing of a program alive.
func (l *Thread) reset() {
	l.closeUpvalues(0)
	if len(l.stack) > 2*initialStack {
		l.stack = make([]Value, initialStack)
	} else {
		clear(l.stack)
	}
	l.top, l.frame, l.depth, l.maxDepth, l.boundaries, l.status = 0, &l.root, 0, maxCalls, 0, Running
	for fr, n := l.root.next, 1; fr != nil && fr.fn != nil; fr, n = fr.next, n+1 {
		if fr.fn = nil; n == keptFrames {
			fr.next = nil
		}
	}
}

// Value returns l as a value.
func (l *Thread) Value() Value { return Value{unsafe.Pointer(l), uint64(TypeThread)} }

// ensure makes the stack have at least size slots.
func (l *Thread) ensure(size int) {
	if size > len(l.stack) {
		l.grow(size)
	}
}

func (l *Thread) grow(size int) {
	size = max(size, 2*len(l.stack))
	l.Alloc(size * valueSize)
	stack := make([]Value, size)
	copy(stack, l.stack)
	l.stack = stack
	for u := l.open; u != nil; u = u.next {
		u.value = &stack[u.index]
	}
}

// Top is how many values the running Go function has on the stack. At first those are its arguments.
func (l *Thread) Top() int { return l.top - l.frame.base }

// SetTop drops values, or adds nils, until there are n.
func (l *Thread) SetTop(n int) {
	for l.Top() < n {
		l.Push(Value{})
	}
	l.top = l.frame.base + n
}

// Arg returns the value number n, counted from 1; nil if there is none.
func (l *Thread) Arg(n int) Value {
	if i := l.frame.base + n - 1; i < l.top {
		return l.stack[i]
	}
	return Value{}
}

// Args returns all values. The slice is valid until the next push or call.
func (l *Thread) Args() []Value { return l.stack[l.frame.base:l.top] }

// Push puts a value on top of the stack.
func (l *Thread) Push(v Value) {
	if l.top == len(l.stack) {
		l.grow(0)
	}
	l.stack[l.top] = v
	l.top++
}

// Pop takes the top value off the stack.
func (l *Thread) Pop() Value {
	l.top--
	return l.stack[l.top]
}

// Return pushes values and returns their number, for the end of a Go function.
func (l *Thread) Return(values ...Value) int {
	for _, v := range values {
		l.Push(v)
	}
	return len(values)
}

// HasRoom reports whether the running Go function may push n more values.
func (l *Thread) HasRoom(n int) bool { return n <= maxNativeStack-l.Top() }

// WantsResults reports whether the caller of the running Go function uses any of its results.
func (l *Thread) WantsResults() bool { return l.frame.want != 0 }

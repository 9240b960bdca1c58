package lua

// VM is a main thread and what its coroutines share. One goroutine at a time may use it.
type VM struct {
	// StringMetatable is the metatable of all strings.
	StringMetatable *Table
	// OnMemoryError, if set, is called before ErrMemory is raised, which the program may catch.
	OnMemoryError func()

	main    *Thread
	poll    func() error
	nesting int    // calls through Go that are under way
	raised  *Error // the panic under way is this error
	stopped error  // the panic under way stops the program
	memory  memory
	scratch []byte            // for the next Buffer
	nodes   [scratchKeys]node // see PopPairs
	names   [256]Value        // see NewName
}

// NewVM returns a VM whose programs may hold limit bytes.
func NewVM(limit int) *VM {
	vm := &VM{memory: memory{limit: min(limit, MaxStringLen)}}
	vm.main = vm.newThread()
	vm.main.status = Running
	return vm
}

// pollEvery is the work between two calls of the poll function, in instructions.
const pollEvery = 20_000

// Run calls body with the main thread, whose stack is empty. It calls poll regularly, which may be nil.
// It returns poll's error, which has stopped the program, or an *Error that nothing has caught.
// The VM can run again after either.
func (vm *VM) Run(poll func() error, body func(*Thread)) (err error) {
	l := vm.main
	vm.poll, l.fuel = poll, pollEvery
	vm.memory.restart()
	defer func() {
		switch {
		case vm.stopped != nil:
			_, err = recover(), vm.stopped
		case vm.raised != nil:
			_, err = recover(), vm.raised
		}
		vm.poll, vm.nesting, vm.raised, vm.stopped = nil, 0, nil, nil
		l.reset()
	}()
	body(l)
	return nil
}

// Work counts the cost of about n instructions, or 8n bytes, that a Go function has. It may stop the
// program.
func (l *Thread) Work(n int) {
	if l.fuel -= n; l.fuel < 0 {
		l.refuel()
	}
}

func (l *Thread) refuel() {
	l.fuel = pollEvery
	if vm := l.vm; vm.poll != nil {
		if vm.stopped = vm.poll(); vm.stopped != nil {
			panic(vm.stopped)
		}
	}
}

// hashed returns a string with its hash, and counts the work.
func (l *Thread) hashed(s Value) Value {
	if s.n>>32 == 0 {
		l.Work(s.strLen())
		return s.hashed()
	}
	return s
}

package lua

import "unsafe"

// Sizes in bytes.
const (
	valueSize    = int(unsafe.Sizeof(Value{}))
	nodeSize     = int(unsafe.Sizeof(node{}))
	tableSize    = int(unsafe.Sizeof(Table{})+15) &^ 15
	functionSize = int(unsafe.Sizeof(Function{})+15) &^ 15
	upvalueSize  = int(unsafe.Sizeof(upvalue{})+15) &^ 15
	frameSize    = int(unsafe.Sizeof(frame{}))
	threadSize   = int(unsafe.Sizeof(Thread{}))
)

// stringSize is what the allocator takes for a string of n bytes.
func stringSize(n int) int { return (n + 15) &^ 15 }

// ErrMemory is the message of the error that a program gets when it would exceed its limit.
const ErrMemory = "not enough memory"

// memory counts what a program allocates. Go's collector frees it, unseen, so the count is an upper
// bound of what the program holds until that is measured.
type memory struct {
	limit   int
	credit  int // what may still be allocated before the next measurement
	granted int // the credit after the last one
	live    int // what it found
	earlier int // allocated before it

	// What Go functions hold and the program cannot reach yet.
	buffers   int
	buildFrom int // allocated() at BeginBuild; -1: nothing is being built

	epoch uint32
}

func (m *memory) restart() {
	*m = memory{limit: m.limit, credit: m.limit, granted: m.limit, buildFrom: -1, epoch: m.epoch}
}

func (m *memory) allocated() int { return m.earlier + m.granted - m.credit }

// Allocated is how many bytes the last or the running program has allocated.
func (vm *VM) Allocated() int { return vm.memory.allocated() }

// Held is an upper bound of the bytes that the last or the running program holds.
func (vm *VM) Held() int { return vm.memory.live + vm.memory.granted - vm.memory.credit }

// Held is VM.Held.
func (l *Thread) Held() int { return l.vm.Held() }

// Limit is how many bytes a program may hold.
func (vm *VM) Limit() int { return vm.memory.limit }

// Alloc is called before n bytes are allocated. It raises ErrMemory if they exceed the limit.
func (l *Thread) Alloc(n int) {
	l.fuel -= n >> 3
	if l.vm.memory.credit -= n; l.vm.memory.credit < 0 {
		l.collect(n)
	}
}

func (l *Thread) allocString(n int) { l.Alloc(stringSize(n)) }

// BeginBuild says that the running Go function keeps all that it allocates until EndBuild, although
// the program cannot reach it.
func (l *Thread) BeginBuild() { l.vm.memory.buildFrom = l.vm.memory.allocated() }

// EndBuild ends BeginBuild. An error does so too.
func (l *Thread) EndBuild() { l.vm.memory.buildFrom = -1 }

// Collect measures what the program holds now, for Held.
func (l *Thread) Collect() { l.collect(0) }

// collect measures what the program holds, after Alloc has taken n bytes off the credit.
func (l *Thread) collect(n int) {
	m := &l.vm.memory
	if m.credit += n; n > m.limit {
		l.MemoryError()
	}
	meter := l.newMeter(m.limit)
	for t := l; t != nil; t = t.resumer {
		meter.add(t.Value())
	}
	live := meter.total() + m.buffers
	if m.buildFrom >= 0 {
		live += m.allocated() - m.buildFrom
	}
	// Close to the limit a program gets more credit than is left, so that measuring stays a bounded
	// share of its time.
	m.earlier, m.live, m.granted = m.allocated(), live, max(m.limit-live, m.limit/16)
	if m.credit = m.granted; n > 0 && live+n > m.limit {
		l.MemoryError()
	}
	m.credit -= n
}

// MemoryError raises ErrMemory.
func (l *Thread) MemoryError() {
	if l.vm.OnMemoryError != nil {
		l.vm.OnMemoryError()
	}
	l.raise(&Error{Value: String(ErrMemory), fatal: true})
}

// Reachable returns how many bytes can be reached from the roots, between two programs. It stops
// counting beyond limit.
func (vm *VM) Reachable(limit int, roots ...Value) int {
	meter := vm.main.newMeter(limit)
	for _, v := range roots {
		meter.add(v)
	}
	return meter.total()
}

// meter adds up the sizes of all values that can be reached from some roots. It marks each object
// with the number of the measurement.
type meter struct {
	l            *Thread
	epoch        uint32
	bytes, limit int
	todo         []Value
	shared       map[unsafe.Pointer]struct{} // long strings and prototypes, which have no mark
}

// sharedString is the length from which a string is counted once, and not once per reference.
const sharedString = 32

func (l *Thread) newMeter(limit int) *meter {
	l.vm.memory.epoch++
	return &meter{l: l, epoch: l.vm.memory.epoch, limit: limit, shared: map[unsafe.Pointer]struct{}{}}
}

func (m *meter) firstVisit(mark *uint32) bool {
	first := *mark != m.epoch
	*mark = m.epoch
	return first
}

func (m *meter) addShared(p unsafe.Pointer, size int) {
	if _, seen := m.shared[p]; !seen {
		m.shared[p] = struct{}{}
		m.bytes += size
	}
	m.l.Work(20)
}

func (m *meter) add(v Value) {
	var mark *uint32
	switch m.l.Work(2); v.Type() {
	case TypeString:
		if n := v.strLen(); n >= sharedString {
			m.addShared(v.p, stringSize(n))
		} else if n > 1 {
			m.bytes += stringSize(n)
		}
	case TypeTable:
		mark = &v.Table().mark
	case TypeThread:
		mark = &v.Thread().mark
	case TypeFunction:
		if f := v.Function(); f.proto != nil || f.upvalues != nil { // others may be shared between VMs
			mark = &f.mark
		}
	}
	if mark != nil && m.firstVisit(mark) {
		m.todo = append(m.todo, v)
	}
}

func (m *meter) total() int {
	for len(m.todo) > 0 && m.bytes <= m.limit {
		v := m.todo[len(m.todo)-1]
		m.todo = m.todo[:len(m.todo)-1]
		switch v.Type() {
		case TypeTable:
			m.table(v.Table())
		case TypeFunction:
			m.function(v.Function())
		default:
			m.thread(v.Thread())
		}
	}
	return m.bytes
}

func (m *meter) table(t *Table) {
	m.bytes += tableSize + valueSize*len(t.array) + nodeSize*len(t.nodes)
	if t.meta != nil {
		m.add(t.meta.Value())
	}
	for _, v := range t.array {
		m.add(v)
	}
	for i := range t.nodes {
		m.add(t.nodes[i].key)
		m.add(t.nodes[i].value)
	}
}

func (m *meter) function(f *Function) {
	m.bytes += functionSize + 8*len(f.upvalues)
	if f.proto != nil {
		m.addShared(unsafe.Pointer(f.proto), f.proto.size)
		m.add(f.env.Value())
	}
	for _, u := range f.upvalues {
		if m.firstVisit(&u.mark) {
			m.bytes += upvalueSize
			m.add(u.closed) // an open one leads to its coroutine
		}
	}
}

// thread also drops what a thread keeps alive above its top, which is not counted.
func (m *meter) thread(t *Thread) {
	top := t.top
	if fn := t.frame.fn; fn != nil && fn.proto != nil {
		top = max(top, t.frame.base+fn.proto.registers)
	}
	clear(t.stack[top:])
	t.frame.next = nil
	m.bytes += threadSize + valueSize*len(t.stack) + frameSize*t.depth
	for _, v := range t.stack[:top] {
		m.add(v)
	}
}

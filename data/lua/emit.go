package lua

import (
	"fmt"
	"math"
	"strings"
)

// Limits of one function.
const (
	maxLocals    = 200
	maxUpvalues  = 60
	maxRegisters = 250
	maxConstants = 1<<18 - 1
)

// funcState is a function that is being compiled. The compiler makes one pass: the parser emits
// instructions as it reads.
type funcState struct {
	*Proto
	p       *parser
	outer   *funcState
	line    int // where it is defined; 0 for a chunk
	block   *block
	active  []int // indexes in locals, by register
	pending int   // declared locals that follow those and are not active yet
	free    int   // the first free register

	rootLabels labels // outside of any block

	numbers map[float64]int // 0 and -0 share a constant, as in Lua 5.1
	strings map[string]int
	others  map[Value]int
}

// block is a scope of local variables.
type block struct {
	outer    *block
	base     int  // locals that are active outside of it
	captured bool // a closure refers to one of its locals
	loop     bool
	breaks   jumpList
	labels   labels
}

// emit adds an instruction, on the line of the last token, and returns its index.
func (f *funcState) emit(op opcode, a, b, c int) int {
	f.code = append(f.code, instruction{op: op, a: uint8(a), b: uint16(b), c: int32(c)})
	f.lines = append(f.lines, int32(f.p.lastLine))
	return len(f.code) - 1
}

// here is the index of the next instruction.
func (f *funcState) here() int { return len(f.code) }

// setLine moves the last instruction to another line.
func (f *funcState) setLine(line int) { f.lines[len(f.lines)-1] = int32(line) }

func (f *funcState) checkLimit(n, limit int, what string) {
	if n <= limit {
		return
	}
	where := "main function"
	if f.line != 0 {
		where = fmt.Sprintf("function at line %d", f.line)
	}
	f.p.fail(fmt.Sprintf("%s has more than %d %s", where, limit, what))
}

// needRegisters makes the function's frame hold n registers above the used ones.
func (f *funcState) needRegisters(n int) {
	if f.free+n >= maxRegisters {
		f.p.syntaxError("function or expression too complex")
	}
	f.registers = max(f.registers, f.free+n)
}

// reserve takes n registers and returns the first.
func (f *funcState) reserve(n int) int {
	f.needRegisters(n)
	f.free += n
	return f.free - n
}

// release gives back a register unless it is a local's or rk is a constant. Temporaries are used
// as a stack.
func (f *funcState) release(rk int) {
	if rk >= len(f.active) {
		f.free--
	}
}

func intern[K comparable](f *funcState, index *map[K]int, key K, value func() Value) int {
	if i, ok := (*index)[key]; ok {
		return i
	}
	if len(f.constants) >= maxConstants {
		panic(SyntaxError("constant table overflow"))
	}
	if *index == nil {
		*index = map[K]int{}
	}
	(*index)[key] = len(f.constants)
	f.constants = append(f.constants, value())
	return len(f.constants) - 1
}

func (f *funcState) numberConstant(n float64) int {
	return intern(f, &f.numbers, n, func() Value { return Number(n) })
}

func (f *funcState) otherConstant(v Value) int {
	return intern(f, &f.others, v, func() Value { return v })
}

// stringConstant shares equal strings within a chunk, so that most comparisons are of pointers.
func (f *funcState) stringConstant(s string) int {
	return intern(f, &f.strings, s, func() Value {
		v, ok := f.p.strings[s]
		if !ok {
			if len(s) > MaxStringLen {
				f.p.fail("lexical element too long")
			}
			v = Key(strings.Clone(s))
			f.p.strings[s] = v
		}
		return v
	})
}

// fitsB reports whether a constant's index fits the operand b.
func fitsB(index int) bool { return index <= math.MaxUint16 }

// jumpList is a list of jumps whose target is not known yet: the index of the first plus one, or 0.
// Each holds the rest of the list in its operand c.
type jumpList int32

// jump emits a jump and returns it as a list.
func (f *funcState) jump(op opcode, a, b int) jumpList { return jumpList(f.emit(op, a, b, 0) + 1) }

// join returns both lists as one, in time that depends only on short.
func (f *funcState) join(short, long jumpList) jumpList {
	if short == 0 {
		return long
	}
	last := &f.code[short-1]
	for last.c != 0 {
		last = &f.code[last.c-1]
	}
	last.c = int32(long)
	return short
}

// eachJump calls fn for the jumps of a list. fn may set their target.
func (f *funcState) eachJump(list jumpList, fn func(*instruction)) {
	for list != 0 {
		in := &f.code[list-1]
		list = jumpList(in.c)
		fn(in)
	}
}

// carriesValue reports whether a jump can bring the value that it tests along.
func (in *instruction) carriesValue() bool {
	return in.op == opJumpTruthyMove || in.op == opJumpFalsyMove
}

// dropValue turns a jump that carries a value into one that only tests it.
func (in *instruction) dropValue() {
	if in.carriesValue() {
		in.op, in.a, in.b = in.op-opJumpTruthyMove+opJumpTruthy, uint8(in.b), 0
	}
}

// landHere makes the jumps of a list, which need no value, go to the next instruction.
func (f *funcState) landHere(list jumpList) {
	f.eachJump(list, func(in *instruction) {
		in.dropValue()
		in.c = int32(f.here())
	})
}

// landValues makes the jumps of a list that carry a value put it into a register and go to the next
// instruction. The others go to the instruction at loader.
func (f *funcState) landValues(list jumpList, register, loader int) {
	f.eachJump(list, func(in *instruction) {
		switch {
		case !in.carriesValue():
			in.c = int32(loader)
			return
		case int(in.b) == register:
			in.dropValue()
		default:
			in.a = uint8(register)
		}
		in.c = int32(f.here())
	})
}

// needsLoader reports whether a list has a jump that carries no value.
func (f *funcState) needsLoader(list jumpList) (needs bool) {
	f.eachJump(list, func(in *instruction) { needs = needs || !in.carriesValue() })
	return needs
}

package lua

import "unsafe"

// opcode is the operation of an instruction. R is a register, K a constant and U an upvalue. RK(c)
// is R[c] if c is not negative, and K[^c] otherwise. A jump's c is the index of its target.
type opcode uint8

const (
	// Conditional jumps come in pairs: an odd opcode is the negation of the one before it. They
	// only jump forward.
	opJumpEq         opcode = iota // R[a] == R[b]
	opJumpNotEq                    //
	opJumpEqK                      // R[a] == K[b]
	opJumpNotEqK                   //
	opJumpLess                     // R[a] < R[b]
	opJumpNotLess                  //
	opJumpLessEq                   // R[a] <= R[b]
	opJumpNotLessEq                //
	opJumpLessK                    // R[a] < K[b], a number
	opJumpNotLessK                 //
	opJumpLessEqK                  // R[a] <= K[b]
	opJumpNotLessEqK               //
	opJumpKLess                    // K[b] < R[a]
	opJumpNotKLess                 //
	opJumpKLessEq                  // K[b] <= R[a]
	opJumpNotKLessEq               //
	opJumpTruthy                   // R[a] is truthy
	opJumpFalsy                    //
	opJumpTruthyMove               // R[b] is truthy; it also does R[a] = R[b] if it jumps
	opJumpFalsyMove                //

	opJump // forward
	opLoop // backward, counting work

	opMove      // R[a] = R[b]
	opConstant  // R[a] = K[c]
	opNil       // R[a] ... R[b] = nil
	opBool      // R[a] = b != 0, and skip c instructions
	opGetUp     // R[a] = U[b]
	opSetUp     // U[b] = R[a]
	opGetGlobal // R[a] = environment[K[c]]
	opSetGlobal // environment[K[c]] = R[a]
	opGetIndex  // R[a] = R[b][R[c]]
	opGetField  // R[a] = R[b][K[c]], a string
	opGetIndexK // R[a] = R[b][K[c]], no string
	opSetIndex  // R[a][R[b]] = RK(c)
	opSetField  // R[a][K[b]] = RK(c), with a string as the key
	opSetIndexK // R[a][K[b]] = RK(c), with no string as the key
	opMethod    // R[a+1] = R[b]; R[a] = R[b][K[c]]
	opNewTable  // R[a] = a table with the encoded sizes c (array) and b (hash)
	opSetList   // R[a][c+i] = R[a+i] for i in 1 ... b; b == 0: up to the top

	opAdd // R[a] = R[b] + R[c]
	opSub
	opMul
	opDiv
	opMod
	opPow
	opAddK // R[a] = R[b] + K[c], a number
	opSubK
	opMulK
	opDivK
	opModK
	opPowK
	opNegate // R[a] = -R[b]
	opNot    // R[a] = not R[b]
	opLen    // R[a] = #R[b]
	opConcat // R[a] = R[b] .. ... .. R[c]

	opCall     // R[a] ... R[a+c-2] = R[a](R[a+1] ... R[a+b-1]); b == 0: arguments up to the top; c == 0: all results
	opTailCall // return R[a](R[a+1] ... R[a+b-1]); an opReturn of all results follows
	opReturn   // return R[a] ... R[a+b-2]; b == 0: up to the top
	opVararg   // R[a] ... R[a+c-2] = ...; c == 0: all of them
	opClosure  // R[a] = a closure of the prototype c
	opClose    // close the upvalues from R[a] on

	opForPrepare // R[a] -= R[a+2], and jump to the loop's opForLoop
	opForLoop    // R[a] += R[a+2]; within the limit R[a+1]: R[a+3] = R[a], and jump back
	opForIn      // R[a+3] ... R[a+2+b] = R[a](R[a+1], R[a+2]); unless R[a+3] is nil: R[a+2] = R[a+3], and jump back
)

// instruction is one step of a function.
type instruction struct {
	op opcode
	a  uint8
	b  uint16
	c  int32
}

// packed is an instruction in one word, which takes one of the processor's registers instead of four.
// Its methods assume little-endian byte order.
type packed uint64

func (in *instruction) packed() packed { return *(*packed)(unsafe.Pointer(in)) }

func (in packed) op() opcode { return opcode(in) }
func (in packed) a() uint8   { return uint8(in >> 8) }
func (in packed) b() uint16  { return uint16(in >> 16) }
func (in packed) c() int32   { return int32(in >> 32) }

// Proto is a compiled function. It is immutable.
type Proto struct {
	code      []instruction
	constants []Value // strings have their hash
	protos    []*Proto
	upvalues  []upvalueSource
	params    int
	registers int
	vararg    bool
	needsArg  bool // it gets its extra arguments as the table "arg", as it does not use "..."

	// For error messages.
	source string // the chunk's name
	lines  []int32
	locals []localName // in the order of their declaration

	size int // bytes that the whole chunk takes
}

// upvalueSource says where a new closure finds an upvalue.
type upvalueSource struct {
	name  string
	local bool // a register of the enclosing function; otherwise one of its upvalues
	index uint8
}

// localName is a local variable and the instructions [from, to) in which it is active.
type localName struct {
	name     string
	from, to int32
}

// Size is about how many bytes a compiled chunk takes.
func (p *Proto) Size() int { return p.size }

// ownSize is Size without the nested functions.
func (p *Proto) ownSize() int {
	size := int(unsafe.Sizeof(*p)) + cap(p.code)*8 + cap(p.lines)*4 + cap(p.constants)*valueSize +
		(cap(p.locals)+cap(p.upvalues))*32 + cap(p.protos)*8
	for _, k := range p.constants {
		if k.IsString() {
			size += k.strLen()
		}
	}
	return size
}

// encodeSize rounds a table's size up to a one-byte float, as Lua 5.1 does. That decides where a
// constructor's array part ends, and so its length if it has holes.
func encodeSize(n int) int {
	exponent := 0
	for ; n >= 16; exponent++ {
		n = (n + 1) >> 1
	}
	if n < 8 {
		return n
	}
	return (exponent+1)<<3 | (n - 8)
}

func decodeSize(b int) int {
	if b < 8 {
		return b
	}
	return (b&7 + 8) << (b>>3 - 1)
}

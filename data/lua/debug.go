package lua

import (
	"strconv"
	"strings"
)

// Position is where a call under way is.
type Position struct {
	Source string // the name of the chunk; "=[C]" for a Go function, "=(tail call)" for a replaced call
	Line   int    // -1 unless it is a Lua function
	Native bool
}

// Position returns where the call is that is level calls below the running one; false if there is none.
func (l *Thread) Position(level int) (Position, bool) {
	fr := l.frame
	for ; level > 0 && fr.fn != nil; fr = fr.prev {
		level -= 1 + fr.tailCalls
	}
	switch {
	case level < 0:
		return Position{Source: "=(tail call)", Line: -1}, true
	case fr.fn == nil:
		return Position{}, false
	case fr.fn.proto == nil:
		return Position{Source: "=[C]", Line: -1, Native: true}, true
	}
	return Position{Source: fr.fn.proto.source, Line: int(fr.fn.proto.lines[max(0, fr.pc-1)])}, true
}

// runtimeIDSize bounds a chunk's name in run-time errors.
const runtimeIDSize = 60

// Where returns the Position of a level as the start of an error message, or "" if it has no line.
func (l *Thread) Where(level int) string {
	if at, ok := l.Position(level); ok && at.Line > 0 {
		return chunkID(at.Source, runtimeIDSize) + ":" + strconv.Itoa(at.Line) + ": "
	}
	return ""
}

// chunkID is how a message shows the name of a chunk, in fewer than size bytes.
func chunkID(name string, size int) string {
	if rest, ok := strings.CutPrefix(name, "="); ok {
		return rest[:min(len(rest), size-1)]
	}
	if file, ok := strings.CutPrefix(name, "@"); ok {
		if room := size - len(" '...' ") - 1; len(file) > room {
			return "..." + file[len(file)-room:]
		}
		return file
	}
	shown := name[:min(len(name), size-len(` [string "..."] `)-1)]
	if end := strings.IndexAny(shown, "\n\r"); end >= 0 {
		shown = shown[:end]
	}
	if len(shown) < len(name) {
		shown += "..."
	}
	return `[string "` + shown + `"]`
}

// calledAs returns how the caller of the running function has named it.
func (l *Thread) calledAs() (kind, name string) {
	caller := l.frame.prev
	if caller == nil || caller.fn == nil || caller.fn.proto == nil {
		return "", ""
	}
	p, pc := caller.fn.proto, caller.pc-1
	if in := p.code[pc]; in.op == opCall || in.op == opTailCall || in.op == opForIn {
		return p.describe(pc, int(in.a))
	}
	return "", ""
}

// describe returns where the value in a register came from at an instruction: a kind such as "local"
// or "field" and a name, or nothing.
func (p *Proto) describe(pc, register int) (kind, name string) {
	active := 0
	for _, local := range p.locals {
		if int(local.from) <= pc && pc < int(local.to) {
			if active == register {
				return "local", local.name
			}
			active++
		}
	}
	switch in := p.lastWriter(pc, register); in.op {
	case opGetGlobal:
		return "global", p.constants[in.c].Str()
	case opGetField:
		return "field", p.keyName(in.c)
	case opGetIndex, opGetIndexK:
		return "field", "?"
	case opMethod:
		return "method", p.keyName(in.c)
	case opGetUp:
		return "upvalue", p.upvalues[in.b].name
	case opMove:
		if in.b < uint16(in.a) {
			return p.describe(pc, int(in.b))
		}
	}
	return "", ""
}

// keyName returns the name of a field or method. Lua 5.1 knows it only if it is one of the function's
// first 256 constants.
func (p *Proto) keyName(constant int32) string {
	if constant > 255 {
		return "?"
	}
	return p.constants[constant].Str()
}

// lastWriter returns the last instruction before end that sets a register, on the path that takes
// every forward jump which does not pass end.
func (p *Proto) lastWriter(end, register int) (last instruction) {
	for pc := 0; pc < end; {
		in := p.code[pc]
		if in.writes(register) {
			last = in
		}
		if pc++; (in.op <= opJump || in.op == opForPrepare) && int(in.c) <= end {
			pc = int(in.c)
		}
	}
	return last
}

// writes reports whether an instruction counts as setting a register. As in Lua 5.1 a test does, so
// the result of "and" or "or" has no name.
func (in instruction) writes(register int) bool {
	a := int(in.a)
	switch in.op {
	case opNil:
		return a <= register && register <= int(in.b)
	case opMethod:
		return register == a || register == a+1
	case opCall, opTailCall:
		return register >= a
	case opForIn:
		return register >= a+2
	case opJump, opLoop, opSetUp, opSetGlobal, opSetIndex, opSetField, opSetIndexK, opSetList, opReturn, opClose:
		return false
	}
	return in.op >= opJumpTruthy && register == a
}

package lua

import (
	"fmt"
	"strings"
)

// Error is an error that a program has raised.
type Error struct {
	Value Value
	fatal bool // it is about memory or the error handler, and no Lua handler is called for it
}

func (e *Error) Error() string {
	if e.Value.IsText() {
		return e.Value.Text()
	}
	return fmt.Sprintf("(error object is a %v value)", e.Value.Type())
}

// Handleable reports whether the handler of xpcall is called for the error.
func (e *Error) Handleable() bool { return !e.fatal }

const errInHandler = "error in error handling"

func (l *Thread) raise(e *Error) {
	l.vm.raised = e
	panic(e)
}

// Raise raises v as an error.
func (l *Thread) Raise(v Value) { l.raise(&Error{Value: v}) }

// Errorf raises a message from a Go function, after the position of its caller.
func (l *Thread) Errorf(format string, args ...any) {
	l.Raise(l.NewString(l.Where(1) + fmt.Sprintf(format, args...)))
}

// runtimeError raises a message of the VM, after the position of the running Lua function.
func (l *Thread) runtimeError(message string) { l.Raise(l.NewString(l.Where(0) + message)) }

// typeError raises that an operation is not possible on the value in a register.
func (l *Thread) typeError(v Value, register int, operation string) {
	if fr := l.frame; register != noRegister && fr.fn != nil && fr.fn.proto != nil {
		if kind, name := fr.fn.proto.describe(fr.pc-1, register); kind != "" {
			l.runtimeError(fmt.Sprintf("attempt to %s %s '%s' (a %v value)", operation, kind, CString(name), v.Type()))
		}
	}
	l.runtimeError(fmt.Sprintf("attempt to %s a %v value", operation, v.Type()))
}

func (l *Thread) orderError(a, b Value) {
	// Lua 5.1 tells types apart by the third letter of their names, so string and thread are alike.
	x, y := a.Type().String(), b.Type().String()
	if x[2] == y[2] {
		l.runtimeError("attempt to compare two " + x + " values")
	}
	l.runtimeError("attempt to compare " + x + " with " + y)
}

// protect calls fn and returns the Lua error that ends it. The thread is left as it was at the error.
func (l *Thread) protect(fn func()) (err *Error) {
	defer func() {
		if vm := l.vm; vm.raised != nil {
			_, err, vm.raised = recover(), vm.raised, nil
			vm.memory.buildFrom = -1
		}
	}()
	fn()
	return nil
}

// PCall is Call that returns an error instead of raising it; the function and its arguments are
// then gone from the stack. handle, which may be nil, is called with the error while the calls that
// led to it are still on the stack, and may change its value.
func (l *Thread) PCall(args, results int, handle func(*Error)) *Error {
	return l.try(l.top-args-1, func() { l.Call(args, results) }, handle)
}

// Try calls fn, and returns an error that it raises. What fn has pushed is then gone.
func (l *Thread) Try(fn func()) *Error { return l.try(l.top, fn, nil) }

func (l *Thread) try(top int, fn func(), handle func(*Error)) *Error {
	vm := l.vm
	fr, depth, boundaries, nesting, buffers := l.frame, l.depth, l.boundaries, vm.nesting, vm.memory.buffers
	err := l.protect(fn)
	if err == nil {
		return nil
	}
	if handle != nil {
		err = l.handle(err, handle)
	}
	l.closeUpvalues(top)
	l.frame, l.depth, l.boundaries, vm.nesting, vm.memory.buffers, l.top = fr, depth, boundaries, nesting, buffers, top
	l.Work(errorCost)
	return err
}

// errorCost is the work of raising and catching an error.
const errorCost = 500

// handle calls an error handler, and again for an error that the handler raises.
func (l *Thread) handle(err *Error, handle func(*Error)) *Error {
	maxDepth := l.maxDepth
	l.maxDepth = maxCalls + maxNesting // room for the handler of a stack overflow
	defer func() { l.maxDepth = maxDepth }()
	for range maxNesting {
		if fr := l.frame; fr.fn != nil && fr.fn.proto != nil {
			l.top = max(l.top, fr.base+fr.fn.proto.registers)
		}
		next := l.protect(func() { handle(err) })
		if next == nil {
			return err
		}
		err = next
	}
	return &Error{Value: String(errInHandler), fatal: true}
}

// CString is s as C sees it: up to the first NUL.
func CString(s string) string {
	s, _, _ = strings.Cut(s, "\x00")
	return s
}

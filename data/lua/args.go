package lua

// The methods in this file read the arguments of a Go function, counted from 1, and raise Lua's
// errors for wrong ones.

// ArgError raises an error about an argument.
func (l *Thread) ArgError(n int, message string) {
	kind, name := l.calledAs()
	switch {
	case kind == "":
		name = "?"
	case kind == "method" && n == 1:
		l.Errorf("calling '%s' on bad self (%s)", name, message)
	case kind == "method":
		n--
	}
	l.Errorf("bad argument #%d to '%s' (%s)", n, CString(name), CString(message))
}

// TypeError raises an error about an argument that is not of the wanted type.
func (l *Thread) TypeError(n int, want string) {
	got := "no value"
	if n <= l.Top() {
		got = l.Arg(n).Type().String()
	}
	l.ArgError(n, want+" expected, got "+got)
}

// CheckAny returns an argument that must be there, even if it is nil.
func (l *Thread) CheckAny(n int) Value {
	if n > l.Top() {
		l.ArgError(n, "value expected")
	}
	return l.Arg(n)
}

// CheckTable returns a table.
func (l *Thread) CheckTable(n int) *Table {
	t := l.Arg(n).Table()
	if t == nil {
		l.TypeError(n, "table")
	}
	return t
}

// CheckFunction returns a function.
func (l *Thread) CheckFunction(n int) Value {
	if !l.Arg(n).is(TypeFunction) {
		l.TypeError(n, "function")
	}
	return l.Arg(n)
}

// CheckNumber returns a number, or the value of a string that spells one.
func (l *Thread) CheckNumber(n int) float64 {
	v := l.Arg(n)
	if v.IsNumber() {
		return v.Float()
	}
	f, ok := l.ToNumber(v)
	if !ok {
		l.TypeError(n, "number")
	}
	return f
}

// CheckInteger returns a number truncated to 64 bits, for a position in a string.
func (l *Thread) CheckInteger(n int) int { return int(ToInt64(l.CheckNumber(n))) }

// CheckInt returns a number truncated to the 32 bits of C's int.
func (l *Thread) CheckInt(n int) int { return int(int32(l.CheckInteger(n))) }

// OptInteger is CheckInteger with a default for nil.
func (l *Thread) OptInteger(n, otherwise int) int {
	if l.Arg(n).IsNil() {
		return otherwise
	}
	return l.CheckInteger(n)
}

// OptInt is CheckInt with a default for nil.
func (l *Thread) OptInt(n, otherwise int) int { return int(int32(l.OptInteger(n, otherwise))) }

// CheckString returns a string, or a number as text.
func (l *Thread) CheckString(n int) string {
	v := l.Arg(n)
	if v.IsString() {
		return v.Str()
	}
	if !v.IsNumber() {
		l.TypeError(n, "string")
	}
	return FormatNumber(v.Float())
}

// OptString is CheckString with a default for nil.
func (l *Thread) OptString(n int, otherwise string) string {
	if l.Arg(n).IsNil() {
		return otherwise
	}
	return l.CheckString(n)
}

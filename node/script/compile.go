package script

import (
	"fmt"

	"github.com/redoubtdb/redoubt/data/lua"
	"github.com/redoubtdb/redoubt/data/scriptset"
)

// Script is a compiled script. It is immutable.
type Script struct {
	SHA    string // of the source, in hex: its name
	Source string
	Flags  Flags
	proto  *lua.Proto
}

// Size is about how many bytes the compiled code takes.
func (s *Script) Size() int { return s.proto.Size() }

// Error is what a client is told, but for its code.
type Error string

func (e Error) Error() string { return string(e) }

func errorf(format string, a ...any) Error { return Error(fmt.Sprintf(format, a...)) }

// scriptChunk is what scripts are called in error messages.
const scriptChunk = "@user_script"

// Compile compiles the source of a script. An error is what the client is told.
func Compile(source string) (*Script, error) {
	flags, body, err := parseShebang(source)
	if err != nil {
		return nil, err
	}
	proto, err := lua.Compile(body, scriptChunk)
	if err != nil {
		return nil, errorf("Error compiling script (new function): %s", err)
	}
	return &Script{SHA: scriptset.Sum([]byte(source)), Source: source, Flags: flags, proto: proto}, nil
}

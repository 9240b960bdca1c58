// Package script runs Lua scripts and function libraries as Redis does: Lua 5.1 (package lua) with the
// libraries redis, cjson, cmsgpack, struct and bit, and os.clock. The library redis is also called
// server, as in Valkey.
//
// It knows no engine. A Host runs the commands that a script calls and is asked, every millisecond,
// whether the script may continue:
//
//	s, err := script.Compile(source)     // err is what the client is told
//	in := script.New(memory)             // one script at a time
//	in.Run(host, s, keys, args, out)     // answers exactly one reply
//
// # The sandbox
//
// A script reaches no file, process or network and cannot load bytecode. What it finds when it
// begins (globals, libraries, the metatable of strings) is read-only, so it leaves nothing for the
// next one except what it has written to the data.
//
// Package lua bounds its memory and nesting, and every library here counts its memory and work there.
// A script can catch "not enough memory". It cannot catch being stopped by its host.
package script

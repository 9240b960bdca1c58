// Package script runs Lua scripts as Redis 7.4 does: Lua 5.1 with the libraries redis, cjson,
// cmsgpack, struct and bit, and os.clock.
//
// It knows no engine. A Host runs the commands that a script calls and is asked, every few
// milliseconds, whether the script may go on:
//
//	s, err := script.Compile(source)     // err is what the client is told
//	in := script.New(memory)             // one script at a time
//	in.Run(host, s, keys, args, out)     // answers exactly one reply
//
// # The sandbox
//
// A script reaches no file, process or network and cannot load bytecode. What it finds when it
// begins (globals, libraries, metatables of strings) is read-only, so that nothing is left
// behind for the next one but what it has written to the data.
//
// It ends with an error, which it can catch, when it holds more memory than it may. The
// interpreter (gopher-lua) has a limit of its own that ends the process, and none for one huge value. So
// here
//
//   - whatever makes a string says how long it is going to be before it makes it (guard.reserve):
//     the string library, cjson, cmsgpack, struct, replies, and "..", which is compiled to a call;
//   - the interpreter asks its context before each instruction, and the guard is that context. When
//     the process has allocated a part of the limit since, it counts what the script can reach;
//   - whatever is nested or recursive (source, tables in replies and JSON, patterns, coroutines,
//     calls) has a depth that the goroutine's stack has room for.
//
// A script that is stopped by its host cannot catch that: every further instruction raises the
// error again.
package script

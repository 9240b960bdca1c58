// Package aof reads what a redis-server persists: RDB files and append-only files, alone or
// as the set that the manifest of an appendonlydir names. Find says which files hold the data
// that a path stands for, Load brings one of them into a keyspace, as redis-server 7 does when
// it starts. Any of them may be gzipped. A file of another kind is named for what it is (kinds.go).
//
// An append-only file is a stream of requests in Redis's protocol, each of which changed the
// data, and SELECT, MULTI and EXEC between them. It may begin with an RDB file, and have lines
// that begin with # (the times of aof-timestamp-enabled). Nothing expires while it is read:
// the deletion of an expired key is in it like any other.
//
//	manifest = line...
//	line     = "file" name "seq" number "type" ("b" | "i" | "h")
//
// b is the base, which is loaded first, i an increment, in the order of their numbers, h a file
// that is of no more use. Names with spaces are in quotes.
package aof

import "errors"

var (
	// ErrCorrupt: the bytes are not those of a whole, undamaged file.
	ErrCorrupt = errors.New("aof: corrupt file")
	// ErrUnsupported: the file is sound but has something that Redoubt does not keep, such as
	// scripts. The error names it and what to do.
	ErrUnsupported = errors.New("aof: unsupported content")
	// ErrIncomplete: the path stands for a part of the data only.
	ErrIncomplete = errors.New("aof: incomplete data")
	// ErrAmbiguous: it cannot be known which files are meant.
	ErrAmbiguous = errors.New("aof: more than one set of files")
)

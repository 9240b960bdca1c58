// Package aof reads redis-server's persistence files: RDB files and append-only files, either singly or as
// the set that an appendonlydir's manifest lists. Find resolves a path to its data files, and Load reads one
// into a keyspace, as redis-server 7 does at startup. Any file may be gzipped. For a file of another kind,
// the error names that kind (kinds.go).
//
// An append-only file is a stream of write commands in the Redis protocol, with SELECT, MULTI and EXEC
// between them. It may begin with an RDB file, and may have lines that begin with # (from
// aof-timestamp-enabled). No key expires during loading, because the file records expiry as an ordinary
// deletion.
//
//	manifest = line...
//	line     = "file" name "seq" number "type" ("b" | "i" | "h")
//
// Type b is the base file, which is loaded first. Type i is an incremental file, loaded in the order of seq,
// and type h is obsolete. Names with spaces are quoted.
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

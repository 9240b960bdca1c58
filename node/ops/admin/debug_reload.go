package admin

import (
	"bytes"
	"errors"
	"io"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/node/engine"
)

// errOtherData: what was written does not read back as what is in memory.
var errOtherData = errors.New("the reloaded data differs from the data in memory, which was kept")

// debugReload answers DEBUG RELOAD: all data is written as an RDB file, read back,
// and takes the place of what was in memory. The file is never stored. Both
// must be the same to the last bit, or the old data stays.
func debugReload(x *command.Ctx) {
	for _, option := range x.Args[2:] {
		switch {
		case command.EqualFold(option, "NOSAVE"), command.EqualFold(option, "NOFLUSH"), command.EqualFold(option, "MERGE"):
			x.Out.Error("ERR DEBUG RELOAD takes no options here: there is no file that outlives it")
			return
		default:
			x.Out.Error("ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.")
			return
		}
	}
	debugReplace(x, func() (*keyspace.Keyspace, error) { return throughRDB(x.KS, x.Now) })
}

// debugLoadAOF answers DEBUG LOADAOF: the shard's data is built anew from
// object storage and the log, as a node does at its start.
func debugLoadAOF(x *command.Ctx) {
	debugReplace(x, of(x).node.Rebuild)
}

// debugReplace puts the data that read returns into the place of what is in
// memory, if it is the same.
func debugReplace(x *command.Ctx, read func() (*keyspace.Keyspace, error)) {
	e := of(x).engine
	if e.Role() == engine.Loading { // replacing the data would end its quarantine
		x.Out.Error(errLoading)
		return
	}
	if !e.Unwritten() {
		x.Out.Error("ERR this subcommand cannot follow a write in a transaction")
		return
	}
	ks, err := read()
	if err == nil && ks.Digest() != x.KS.Digest() {
		ks.Close()
		err = errOtherData
	}
	if err != nil {
		x.Out.Error("ERR " + err.Error())
		return
	}
	e.ReplaceData(x, ks)
	x.Out.OK()
}

// throughRDB is what a reader of ks's RDB file gets to see.
func throughRDB(ks *keyspace.Keyspace, now int64) (*keyspace.Keyspace, error) {
	var file bytes.Buffer
	if _, err := rdb.Save(&file, ks, rdb.SaveOptions{Usage: true}); err != nil {
		return nil, err
	}
	next := keyspace.New(*ks.Config())
	next.SetTime(now)
	_, err := rdb.Load(io.Reader(&file), next, rdb.LoadOptions{Size: int64(file.Len())})
	return next, err
}

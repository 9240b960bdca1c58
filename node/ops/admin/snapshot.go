package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/snapshot"
)

// SNAPSHOT is how `redoubt snapshot create --from-node` reads a node's data:
//
//	SNAPSHOT BEGIN   the data stands still from now on, for this connection
//	SNAPSHOT READ    the next piece of an RDB file, perhaps empty; null at its end
//	SNAPSHOT END     what was read, as JSON (ReadSnapshot); the data changes again
//
// Like SAVE and SYNC in Redis it is for administrators, and for those who may read all keys.
func snapshotRows() []*command.Command {
	const flags = command.Admin | command.NoScript | command.NoMulti
	return []*command.Command{{
		Name: "snapshot", Summary: "Commands that give the data away for a snapshot",
		Group: "server", Since: "7.2.0", Arity: -2,
		Sub: []*command.Command{
			{Name: "begin", Summary: "Makes the data stand still to be read",
				Since: "7.2.0", Arity: 2, Flags: flags, Keyspace: true, Handler: snapshotBegin},
			{Name: "read", Summary: "Returns the next piece of the data as an RDB file",
				Since: "7.2.0", Arity: 2, Flags: flags | command.Polled, Handler: snapshotRead},
			{Name: "end", Summary: "Describes what was read and lets the data change again",
				Since: "7.2.0", Arity: 2, Flags: flags, Handler: snapshotEnd},
			{Name: "help", Summary: "Explains the subcommands",
				Since: "7.2.0", Arity: 2, Flags: command.Loading | command.Stale,
				Handler: func(x *command.Ctx) { x.Help(snapshotHelp...) }},
		},
	}}
}

var snapshotHelp = []string{
	"BEGIN",
	"    Freeze the data so that this connection can read it. A replica applies",
	"    nothing meanwhile; a primary without replicas holds writes back.",
	"READ",
	"    Return the next piece of the data as an RDB file, which may be empty; null at",
	"    the end.",
	"END",
	"    Describe what was read, and unfreeze the data.",
}

// ReadSnapshot describes the data that was read by SNAPSHOT.
type ReadSnapshot struct {
	snapshot.Shard
	// Owner is the id under which the node's etcd owned the shard's objects, see
	// s3segments.Owner.
	Owner string `json:"owner,omitempty"`
}

const errNoDump command.Error = "ERR no snapshot is in progress on this connection; send SNAPSHOT BEGIN first"

func snapshotBegin(x *command.Ctx) {
	a, s := of(x), engine.SessionOf(x)
	primary := a.engine.Role() == engine.Primary
	if !s.MayReadAnyKey(x) {
		x.Error("NOPERM User " + command.Error(s.UserName()) + " has no permissions to access all keys")
		return
	}
	if refusal := a.refuseReader(primary); refusal != "" {
		x.Error(command.Error(refusal))
		return
	}
	if err := a.beginDump(s); err != nil {
		x.Error(command.Error("ERR " + err.Error()))
		return
	}
	if primary {
		a.cfg.Logger.Warn("a snapshot is being read from memory; writes are paused until it ends")
	} else {
		a.cfg.Logger.Info("a snapshot is being read from memory; replication is paused until it ends")
	}
	x.Out.BulkString(a.engine.Role().String())
}

// refuseReader returns the error reply if an operator must not read the data now, or else "". The engine's lock is held.
func (a *Admin) refuseReader(primary bool) string {
	if by := a.engine.Frozen(); by != nil {
		return "BUSY the data is being read by " + by.Peer().Addr + " already"
	}
	r := a.node.Replication()
	if r.Disputed && !primary && r.Leader != nil {
		return "ERR verification has found that this node's data differs; use another node, such as the primary " + r.Leader.NodeID
	}
	if ready := r.ReadyReplica(); ready != nil && primary {
		return fmt.Sprintf("ERR this node is the primary, which would have to pause writes; use the replica %s at %s", ready.ID, ready.Address)
	}
	return ""
}

// AdmitReader applies the rules of SNAPSHOT BEGIN to an operator who is not a client, and then calls DumpAs.
func (a *Admin) AdmitReader() (primary bool, err error) {
	a.engine.Lock()
	defer a.engine.Unlock()
	role := a.engine.Role()
	if primary = role == engine.Primary; !primary && role != engine.Replica {
		return false, errors.New("LOADING this node does not have the whole dataset in memory; use another node")
	}
	if refusal := a.refuseReader(primary); refusal != "" {
		return false, errors.New(refusal)
	}
	return primary, nil
}

// dumpOf is the dump that c reads; nil when the answer is an error.
func dumpOf(x *command.Ctx) *Dump {
	d := of(x).dump
	if d == nil || d.by != engine.SessionOf(x) {
		x.Error(errNoDump)
		return nil
	}
	return d
}

func snapshotRead(x *command.Ctx) {
	d := dumpOf(x)
	if d == nil {
		return
	}
	if !d.started {
		// The answer to BEGIN has waited for the commit of all that was executed.
		at, committed := d.a.node.Committed()
		if !committed {
			x.Error("ERR some writes are not committed yet; try again")
			return
		}
		d.at, d.started = at, true
	}
	if piece, more := d.read(); more {
		x.Out.Bulk(piece)
		return
	}
	x.Out.Null()
}

func snapshotEnd(x *command.Ctx) {
	d := dumpOf(x)
	if d == nil {
		return
	}
	a := d.a
	// What is left, if the end was not read, is given up.
	whole := d.started && d.found.Digest != ""
	d.end()
	a.engine.Thaw()
	stood := time.Since(d.began)
	a.cfg.Logger.Info("the snapshot has been read; changes to the data resume", "whole", whole, "stood still for", stood.Round(time.Millisecond))
	if !whole {
		why := d.err
		if why == nil {
			why = errDumpOver
		}
		x.Error(command.Error("ERR the data was not read to its end: " + why.Error()))
		return
	}
	read := ReadSnapshot{Shard: d.found, Owner: a.node.Status().Owner}
	b, err := json.Marshal(read)
	if err != nil {
		x.Error(command.Error("ERR " + err.Error()))
		return
	}
	x.Out.Bulk(b)
}

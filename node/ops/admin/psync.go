package admin

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/engine"
)

// psync refuses replicas. With PSYNC EXPORT <address>, an exporter that has logged in as its replica's user asks
// whether that user may have all data. The address is the replica's, for the audit log. The reply is OK, or
// "nopass" if anyone can log in as that user. A repeated check adds the argument REVIEW, and is audited only if it fails.
func psync(x *command.Ctx) {
	switch s := engine.SessionOf(x); {
	case !command.EqualFold(x.Args[1], "EXPORT"):
		notHere(x)
	case !s.MayReadAnyKey(x):
		x.Error("NOPERM User " + command.Error(s.UserName()) + " has no permissions to access all keys")
	case !s.UserHasPassword():
		x.Out.BulkString("nopass")
	default:
		x.Out.OK()
	}
}

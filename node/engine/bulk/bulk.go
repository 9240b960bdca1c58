// Package bulk implements the commands with which tools write many keys to a running shard. An Importer serves IMPORT,
// which makes the shard follow other servers. A Restorer serves LIVERESTORE, which writes old values back while
// clients keep writing. The Importer also serves EXPORT, which only stops writes.
//
// Both store their progress in the keyspace, in the same unit as the keys, so the next primary resumes exactly there.
// The log holds the usual effects, not the tool's commands. Neither begins while slots are moving, and package
// moves begins no move while one is unfinished.
//
// The engine's lock guards everything in this package.
package bulk

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// Client is the session that has sent a command. Two values are equal if they stand for the same session.
type Client interface {
	// UserName returns the name of the client's ACL user.
	UserName() string
	// Unrestricted reports whether the user may do everything.
	Unrestricted() bool
	// MayUseAllKeys reports whether the user has some kinds of access to every key in the running command.
	MayUseAllKeys(x *command.Ctx, access command.KeyFlags) bool
	// Permit returns NOPERM, and records it in ACL LOG, unless the user may run a command.
	Permit(cmd *command.Command, args [][]byte) error
	// LogDeniedKeys records in ACL LOG that a request was denied the keys of a pattern.
	LogDeniedKeys(pattern string, args [][]byte)
	// Call runs a command on a database, inside the unit under way and without any checks.
	Call(db int, out *resp.Writer, cmd *command.Command, args [][]byte)
}

// Unfinished describes the import or live restore that keeps slots from moving. It returns "" if there is none.
func Unfinished(ks *keyspace.Keyspace) string {
	switch {
	case ks.Import().IsExport():
		return "an export has stopped writes; see `redoubt export --status`"
	case ks.Import() != nil:
		return "an import is running; complete or end it first"
	case ks.Restore().Unfinished():
		return "a live restore is unfinished; complete it with `redoubt restore --resume`, or end it with --cancel"
	}
	return ""
}

package target

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// Scope is what --shard means to a command in a sharded cluster. In a standalone cluster the number identifies the
// database, wherever it is set.
//
// The scopes differ in which sources count, because a node's configuration file always names that node's shard.
type Scope int

const (
	// OneShard commands work on one shard, which is 0 by default: wal.
	OneShard Scope = iota
	// AllUnlessSet commands are narrowed by the flag, the environment or the file: status, doctor, snapshot gc,
	// and failover, which requires that.
	AllUnlessSet
	// AllUnlessFlag commands are narrowed only by the flag: recover, snapshot create, and failover --to.
	// Restores and imports cannot be narrowed, so they refuse it.
	AllUnlessFlag
	// AllUnlessNonzeroFlag also ignores --shard 0, so that a consumer's command line stays valid when its cluster
	// becomes sharded: changes and history, which refuse any other shard.
	AllUnlessNonzeroFlag
)

// Select resolves --shard for a command. No other code asks where its value has come from.
func (t *Target) Select(scope Scope) clusterlog.Selection {
	from, only := t.Sources.From["shard"], true
	switch scope {
	case AllUnlessSet:
		only = from != flags.FromDefault
	case AllUnlessFlag:
		only = from == flags.FromFlag
	case AllUnlessNonzeroFlag:
		only = from == flags.FromFlag && t.Shard != 0
	}
	return clusterlog.Selection{Shard: t.Shard, Only: only}
}

// noteTimeout bounds how long a note delays a command.
const noteTimeout = 5 * time.Second

// NoteScope says on stderr that the command covers only one shard, if the cluster has others. It is silent with
// --json, whose reader may merge both streams. It leaves an unavailable etcd for the command to report.
func (s *Session) NoteScope(cmd *cobra.Command, scope Scope) {
	if asJSON, _ := cmd.Flags().GetBool("json"); asJSON || s.Etcd == nil || !s.Select(scope).Only {
		return
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), noteTimeout)
	defer cancel()
	if layout, err := s.History().Layout(ctx); err == nil {
		fmt.Fprint(cmd.ErrOrStderr(), scopeNote(layout, s.Shard, s.Sources.From["shard"]))
	}
}

// scopeNote returns "" if the shard is the whole cluster, or no part of it.
func scopeNote(layout clusterlog.Layout, shard int, from flags.Source) string {
	if layout.Shard(shard) == nil || slices.Equal(layout.Members(), []int{shard}) {
		return ""
	}
	which := fmt.Sprint("shard ", shard)
	if layout.Removed(shard) {
		which = "the removed " + which
	}
	why := map[flags.Source]string{
		flags.FromDefault: "select another with --shard",
		flags.FromFile:    "selected by the configuration file",
		flags.FromEnv:     "selected by " + flags.EnvName("shard"),
		flags.FromFlag:    "selected by --shard",
	}[from]
	return fmt.Sprintf("Note: the cluster is sharded, and this covers only %s (%s).\n", which, why)
}

package cli

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/internal/app/admin"
	"github.com/redoubtdb/redoubt/internal/app/dev"
	"github.com/redoubtdb/redoubt/node"
)

// Exit codes, part of what scripts rely on.
const (
	exitOK     = 0
	exitFailed = 1 // it was tried and did not work; trying again may help
	exitUsage  = 2 // the command line, environment or configuration is wrong
	exitNot    = 3 // what was named is not there, or what is there is damaged
)

const exitHelp = `Exit codes: 0 success; 1 failure; 2 invalid usage or configuration; 3 not found, or a
check found damage.`

// errNotFound: what the command line names is not there.
var errNotFound = admin.ErrNotFound

// usageError is a mistake in how the program was called.
type usageError struct {
	err error
	cmd *cobra.Command // whose help to point to; nil: no hint
}

func (e *usageError) Error() string { return e.err.Error() }
func (e *usageError) Unwrap() error { return e.err }

// usagef makes a usage error of a command.
func usagef(cmd *cobra.Command, format string, args ...any) error {
	return &usageError{err: fmt.Errorf(format, args...), cmd: cmd}
}

// exitCode returns the exit code for an error.
func exitCode(err error) int {
	var usage *usageError
	var invalid *apiclient.InvalidError
	var missing *apiclient.NotFoundError
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &usage), errors.As(err, &invalid), errors.Is(err, dev.ErrConfig), admin.IsMisconfigured(err):
		return exitUsage
	case errors.As(err, &missing), errors.Is(err, errDamage), errors.Is(err, errUnwell), errors.Is(err, dev.ErrNotRunning), admin.IsMissingOrDamaged(err):
		return exitNot
	}
	return exitFailed
}

// report prints an error for a person.
func report(w io.Writer, err error) {
	fmt.Fprintf(w, "redoubt: %v\n", err)
	var usage *usageError
	if errors.As(err, &usage) && usage.cmd != nil {
		fmt.Fprintf(w, "Run `%s --help` for usage.\n", usage.cmd.CommandPath())
	}
}

func newRoot() *cobra.Command {
	root := group("redoubt", "A durable, Redis-compatible in-memory database",
		`Redoubt is a Redis-compatible in-memory database that can be your system of record. It
acknowledges a write once a quorum has it on disk, loses no acknowledged write in a
failover, and keeps everything older than a few seconds in object storage.

Start with "redoubt dev", which runs a complete Redoubt in one process on this machine.
The commands under Operations find it by its directory (--dir, default ./redoubt-data),
or connect to a cluster with --cluster, --etcd and --store.

`+exitHelp)
	root.Version = node.Version()
	root.SetVersionTemplate("redoubt {{.Version}}\n")
	root.SilenceErrors, root.SilenceUsage = true, true
	root.PersistentPreRun = keepLogFormat
	root.CompletionOptions.HiddenDefaultCmd = true
	root.SetFlagErrorFunc(flagError)
	root.AddGroup(&cobra.Group{ID: "run", Title: "Servers:"}, &cobra.Group{ID: "look", Title: "Operations:"},
		&cobra.Group{ID: "control", Title: "Control plane API:"})
	add := func(id string, cmds ...*cobra.Command) {
		for _, c := range cmds {
			c.GroupID = id
			root.AddCommand(c)
		}
	}
	add("run", newDev(), newNode(), newAgent(), newRelay(), newControl())
	add("look", newStatus(), newDoctor(), newFailover(), newReshard(), newEtcd(), newSnapshot(), newLiveImport(), newChanges(), newHistory(), newRestore(), newWAL(), newRecover(), newHealth())
	add("control", newClusters(), newUser(), newACL(), newParameterGroup(), newHost(), newOperation(), newEvent(), newToken())
	root.AddCommand(newVersion(), newDevChild())
	return root
}

// group is a command that only holds others.
func group(use, short, long string) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Long: long,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			hint := ""
			cmd.SuggestionsMinimumDistance = 2
			if similar := cmd.SuggestionsFor(args[0]); len(similar) > 0 {
				hint = fmt.Sprintf(", did you mean %s?", strings.Join(similar, " or "))
			}
			return usagef(cmd, "%s has no command %q%s", cmd.CommandPath(), args[0], hint)
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
}

// noArgs and oneArg judge a command's positional arguments.
func noArgs(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return usagef(cmd, "%s takes no arguments, got %q", cmd.CommandPath(), args[0])
	}
	return nil
}

func oneArg(name string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch len(args) {
		case 0:
			return usagef(cmd, "%s needs a %s", cmd.CommandPath(), name)
		case 1:
			return nil
		}
		return usagef(cmd, "%s takes one %s, got %d", cmd.CommandPath(), name, len(args))
	}
}

// Package usage reports mistakes on a command line and lays out help texts. A command that returns an [Error] exits
// with code 2.
package usage

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// Error is a mistake in the command line, environment or configuration.
type Error struct {
	Err error
	Cmd *cobra.Command // whose help to point to; nil: no hint
}

func (e *Error) Error() string { return e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

// Errorf returns a usage error that points to the help of cmd, which may be nil.
func Errorf(cmd *cobra.Command, format string, args ...any) error {
	return &Error{Err: fmt.Errorf(format, args...), Cmd: cmd}
}

// Report prints an error, and for a usage error how to get help.
func Report(w io.Writer, err error) {
	fmt.Fprintf(w, "redoubt: %v\n", err)
	var usage *Error
	if errors.As(err, &usage) && usage.Cmd != nil {
		fmt.Fprintf(w, "Run `%s --help` for usage.\n", usage.Cmd.CommandPath())
	}
}

// Group returns a command that only has subcommands. It suggests similar names for an unknown one.
func Group(use, short, long string) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Long: long,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			hint := ""
			cmd.SuggestionsMinimumDistance = 2
			if cmd.Flags().Lookup(args[0]) != nil {
				hint = fmt.Sprintf(", did you mean --%s?", args[0])
			} else if similar := cmd.SuggestionsFor(args[0]); len(similar) > 0 {
				hint = fmt.Sprintf(", did you mean %s?", strings.Join(similar, " or "))
			} else if top := topLevelCommand(cmd, args); top != nil {
				hint = fmt.Sprintf(", did you mean `%s`?", top.CommandPath())
			}
			return Errorf(cmd, "%s has no command %q%s", cmd.CommandPath(), args[0], hint)
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
}

// topLevelCommand returns the command of the program that one of a subgroup's arguments names, or nil.
func topLevelCommand(group *cobra.Command, args []string) *cobra.Command {
	if !group.HasParent() {
		return nil
	}
	for _, arg := range args {
		for _, top := range group.Root().Commands() {
			if top.Name() == arg && top != group && top.IsAvailableCommand() {
				return top
			}
		}
	}
	return nil
}

// NoArgs rejects positional arguments. Where a cluster may be one, package cli has already moved it into --cluster.
func NoArgs(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) == 0:
		return nil
	case !strings.HasSuffix(cmd.Use, " [CLUSTER]"):
		return Errorf(cmd, "%s takes no arguments, got %q", cmd.CommandPath(), args[0])
	case len(args) > 1:
		return OneArg("cluster")(cmd, args)
	}
	return Errorf(cmd, "%s does not take %q for a cluster: use --cluster, or write a flag's value after an equals sign, as in --flag=false", cmd.CommandPath(), args[0])
}

// OneArg requires exactly one positional argument, which its errors call name.
func OneArg(name string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch len(args) {
		case 0:
			article := "a"
			if strings.IndexAny(name, "aeio") == 0 {
				article = "an"
			}
			return Errorf(cmd, "%s needs %s %s", cmd.CommandPath(), article, name)
		case 1:
			return nil
		}
		if slices.Contains(args, "true") || slices.Contains(args, "false") {
			return Errorf(cmd, "%s takes one %s, got %d: write a flag's true or false after an equals sign, as in --flag=false", cmd.CommandPath(), name, len(args))
		}
		return Errorf(cmd, "%s takes one %s, got %d", cmd.CommandPath(), name, len(args))
	}
}

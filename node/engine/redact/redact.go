// Package redact prepares a command's arguments for the slow log, the audit log and
// MONITOR: passwords are hidden, and long requests are shortened.
package redact

import (
	"fmt"

	"github.com/redoubtdb/redoubt/data/command"
)

// Placeholder stands for an argument that is not shown.
const Placeholder = "(redacted)"

// Secrets reports which arguments of a command must not be shown.
func Secrets(cmd *command.Command, args [][]byte) func(i int) bool {
	if cmd.Secret == nil {
		return None
	}
	return cmd.Secret(args)
}

// None is the result of Secrets for a command without any.
func None(int) bool { return false }

// Args returns at most `most` arguments of at most `longest` bytes each, without the secret ones.
func Args(args [][]byte, secret func(int) bool, most, longest int) []string {
	shown := make([]string, 0, min(len(args), most))
	for i, a := range args {
		switch {
		case i == most-1 && len(args) > most:
			return append(shown, fmt.Sprintf("... (%d more arguments)", len(args)-most+1))
		case secret(i):
			shown = append(shown, Placeholder)
		case len(a) > longest:
			shown = append(shown, fmt.Sprintf("%s... (%d more bytes)", a[:longest], len(a)-longest))
		default:
			shown = append(shown, string(a))
		}
	}
	return shown
}

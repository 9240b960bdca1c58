//go:build !nextlevel

package command

// nextLevelRows are the commands of the level to come: none.
func nextLevelRows() []*Command { return nil }

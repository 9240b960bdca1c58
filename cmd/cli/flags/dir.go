package flags

import (
	"path/filepath"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
)

// DefaultDir is the default data directory of `redoubt dev`.
const DefaultDir = "./redoubt-data"

// DirArg returns the --dir argument for a suggested command, or "" for the default directory.
func DirArg(dir string) string {
	if filepath.Clean(dir) == filepath.Clean(DefaultDir) {
		return ""
	}
	return " --dir " + output.ShellQuote(dir)
}

package flags

import (
	"path/filepath"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/output"
)

// DirArg is the flag that names a directory, "" for the default.
func DirArg(dir string) string {
	if filepath.Clean(dir) == filepath.Clean(DefaultDir) {
		return ""
	}
	return " --dir " + output.ShellQuote(dir)
}

// DefaultDir is the default data directory of `redoubt dev`.
const DefaultDir = "./redoubt-data"

package cli

import (
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
)

func TestClusterModeUsage(t *testing.T) {
	for line, want := range map[string]string{
		"reshard":                                  "specify what to do",
		"reshard --shard 3":                        "use --shards for their number",
		"reshard --shards 0":                       "between 1 and 500, not 0",
		"reshard --shards 501":                     "between 1 and 500, not 501",
		"reshard --shards 2 --rebalance load":      "use only one of",
		"reshard --rebalance cpu":                  `not by "cpu"`,
		"reshard --shards 2 --rate 50":             "add a unit",
		"reshard --cancel --dry-run":               "no dry run",
		"reshard --resume --add-only":              "--add-only needs --shards",
		"dev --shards 0":                           "--shards must be at least 1",
		"dev --shards 3 --port 0 --primary-port 1": "--shards cannot be combined with --primary-port",
	} {
		var out strings.Builder
		code := Run(t.Context(), append(strings.Fields(line), "--dir", t.TempDir()), &out, &out)
		if code != exit.Usage || !strings.Contains(out.String(), want) {
			t.Errorf("%s: exit %d, want %q in:\n%s", line, code, want, &out)
		}
	}
}

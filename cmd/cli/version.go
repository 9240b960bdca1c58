package cli

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/agent"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/wal/level"
)

// versionReport is what `redoubt version` prints.
type versionReport struct {
	Version  string `json:"version"`
	Commit   string `json:"commit,omitempty"`
	Redis    string `json:"redis_version"`
	Level    int    `json:"level"`
	Go       string `json:"go_version"`
	Platform string `json:"platform"`
	// Features are what an agent needs to know of an engine, beyond its level.
	Features []string `json:"features"`
}

// releaseCommit is set by the linker when scripts/dist builds, because Go's own record depends on GOFLAGS and on the
// kind of checkout.
var releaseCommit string

// commitOf abbreviates the commit of a build as the upgrade notes do. It returns "" if the build has no record of it.
func commitOf(info *debug.BuildInfo) string {
	if info == nil {
		return ""
	}
	var commit, dirty string
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			commit = s.Value[:min(len(s.Value), 8)]
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = "-dirty"
		}
	}
	if commit == "" {
		return ""
	}
	return commit + dirty
}

func newVersion() *cobra.Command {
	cmd := &cobra.Command{
		Use: "version", Short: "Print version information", Args: usage.NoArgs,
		Long: `Prints the version and commit of this binary, the Redis version that it reports to
clients, and the newest log format level that it can read. The upgrade notes name
releases by that commit. For the versions of running nodes, use "redoubt status".

` + exit.Help,
		Example: "  redoubt version\n  redoubt version --json",
	}
	asJSON := output.AddJSONFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		build, _ := debug.ReadBuildInfo()
		v := versionReport{buildinfo.Version(), cmp.Or(releaseCommit, commitOf(build)), buildinfo.RedisVersion, int(level.Newest), runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH, []string{agent.FeatureSharding, agent.FeatureDefaultUser}}
		if *asJSON {
			return output.JSON(cmd.OutOrStdout(), v)
		}
		return output.Details(cmd.OutOrStdout(), [][2]string{
			{"redoubt", v.Version}, {"redis", v.Redis}, {"level", strconv.Itoa(v.Level)},
			{"built", fmt.Sprintf("with %s for %s", v.Go, v.Platform)}, {"commit", cmp.Or(v.Commit, "unknown")},
		})
	}
	return cmd
}

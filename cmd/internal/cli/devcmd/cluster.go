package devcmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/output"
	"github.com/redoubtdb/redoubt/internal/app/dev"
	"github.com/redoubtdb/redoubt/node"
)

// clusterCLI is a redis-cli command that follows redirects.
func clusterCLI(addr, ca, passwordFile string) string {
	return cliCommand(addr, ca, passwordFile, node.RolePrimary) + " -c"
}

// clusterAdvice tells cluster clients where to connect.
func clusterAdvice(e dev.Endpoints, c dev.Config) string {
	var text strings.Builder
	shards := len(e.Shards())
	if c.Shards != 0 && c.Shards != shards {
		fmt.Fprintf(&text, "The directory has %s. --shards applies only to a new directory; `redoubt reshard` changes this one.\n\n", output.Plural(shards, "shard", "shards"))
	}
	fmt.Fprintf(&text, "Connect cluster clients to %s, which stays valid through failovers and resharding:\n  %s\n",
		e.ClusterEndpoint, clusterCLI(e.ClusterEndpoint, "", e.PasswordFile))
	if e.TLSCA != "" {
		fmt.Fprintf(&text, "  %s\n", clusterCLI(e.ClusterEndpoint, e.TLSCA, e.PasswordFile))
	}
	return text.String()
}

// printClusterCommands suggests what to try in cluster mode.
func printClusterCommands(w io.Writer, e dev.Endpoints, dir string) {
	shards := e.Shards()
	fmt.Fprintf(w, `  %[1]s status%[2]s
  %[1]s reshard%[2]s --shards %[3]d
  %[1]s failover%[2]s --shard %[4]d
  kill -9 $(cat %[5]s)    # the primary of shard %[4]d; dev restarts it
`, output.ProgramName(), flags.DirArg(dir), len(shards)+2, shards[0], output.ShellQuote(dev.PrimaryPIDFile(dir, shards[0])))
}

package devcmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/dev"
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
func printClusterCommands(w io.Writer, e dev.Endpoints, dir string, standby bool) {
	shards, program, dirArg := e.Shards(), output.ProgramName(), flags.DirArg(dir)
	fmt.Fprintf(w, "  %s status%s\n", program, dirArg)
	if !standby {
		fmt.Fprintf(w, "  %s reshard%s --shards %d\n", program, dirArg, len(shards)+2)
	}
	fmt.Fprintf(w, `  %[1]s failover%[2]s --shard %[3]d
  kill -9 $(cat %[4]s)    # the primary of shard %[3]d; dev restarts it
`, program, dirArg, shards[0], output.ShellQuote(dev.PrimaryPIDFile(dir, shards[0])))
}

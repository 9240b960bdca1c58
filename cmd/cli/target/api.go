package target

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
)

// apiTargetHelp follows Help in commands that also work through the control plane.
const apiTargetHelp = `With --cluster but without --etcd and --store, the command goes through the control plane
instead. It then needs only a token for that cluster: set REDOUBT_API, REDOUBT_TOKEN and
REDOUBT_API_CA, or the flags of those names. Without them, it uses the control plane of a
running "redoubt dev".`

// AddFlagsWithAPI is AddFlags for a command that can also reach a managed cluster with a token. Its session then has
// API instead of Etcd and Store.
func AddFlagsWithAPI(cmd *cobra.Command) *Target { return addAPIFlags(cmd, apiTargetHelp) }

func addAPIFlags(cmd *cobra.Command, help string) *Target {
	a, set := controlapi.LoginFlags()
	t := addFlags(cmd, set)
	t.apiFlags, a.Sources = a, t.Sources
	cmd.Long += "\n\n" + help
	return t
}

// usesAPI decides whether the control plane is meant. Variables and files that were set for other commands do not
// override a complete direct connection.
func usesAPI(from map[string]flags.Source) bool {
	login := controlapi.LoginSource(from)
	switch {
	case login == flags.FromFlag:
		return true
	case from["cluster"] == flags.FromDefault, from["dir"] > from["cluster"]:
		return false
	case login == flags.FromDefault:
		return max(from["etcd"], from["store"]) == flags.FromDefault
	}
	return min(from["etcd"], from["store"]) == flags.FromDefault && max(from["etcd"], from["store"]) != flags.FromFlag
}

// resolveAPI makes the client of the control plane.
func (t *Target) resolveAPI(cmd *cobra.Command) (err error) {
	a, from := t.apiFlags, t.Sources.From
	switch {
	case max(from["etcd"], from["store"]) == flags.FromFlag:
		return usage.Errorf(cmd, "--api and --token go through the control plane, while --etcd and --store bypass it: use one or the other")
	case t.Conn.Cluster == "" && (t.verb == nil || !t.verb.AnyCluster):
		return usage.Errorf(cmd, "specify the cluster with --cluster; `redoubt cluster ls` lists them")
	case t.Shard != 0 && t.verb == nil:
		return usage.Errorf(cmd, "a managed cluster has only shard 0")
	case cmd.Flags().Changed("user"), cmd.Flags().Changed("address"):
		return usage.Errorf(cmd, "--user and --address need --etcd and --store: through the control plane, the token grants access")
	}
	a.Dir = t.Dir
	if err := a.FindDev(cmd); err != nil {
		return err
	}
	if a.Token+a.TokenFile+a.GitHubAudience == "" && t.need != OnlyAPI {
		direct := (&connect.Options{Cluster: t.Conn.Cluster}).Missing(!t.NoEtcd, !t.NoStore)
		return usage.Errorf(cmd, "connecting to a cluster also requires %s, or a token for its control plane (REDOUBT_TOKEN).\n"+
			"For an installation of `redoubt server`, you can also run this command on one of its servers", strings.Join(direct, ", "))
	}
	t.API, err = a.Open(cmd)
	return err
}

// runWithAPI runs a command on a session that has only API, and closes that. The control plane audits the requests.
func (t *Target) runWithAPI(cmd *cobra.Command, args []string, run func(*cobra.Command, *Session, []string) error) error {
	defer t.API.Close()
	return controlapi.Explain(run(cmd, &Session{Target: t}, args))
}

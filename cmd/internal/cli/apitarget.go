package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// apiTargetHelp follows targetHelp in commands that also work through the control plane.
const apiTargetHelp = `With --cluster but without --etcd and --store, the command goes through the control plane
instead. It then needs only a token for that cluster: set REDOUBT_API, REDOUBT_TOKEN and
REDOUBT_API_CA, or the flags of those names. Without them, it uses the control plane of a
running "redoubt dev".`

// addTargetOrAPI is addTarget for a command that can also reach a managed cluster with a token. Its session then has
// api instead of etcd and store.
func addTargetOrAPI(cmd *cobra.Command) *target {
	a, set := loginFlags()
	t := addTargetWith(cmd, set)
	t.apiFlags, a.sources = a, t.sources
	cmd.Long += "\n\n" + apiTargetHelp
	return t
}

// loginFlags are the API's flags for a command that has its own --dir and --json.
func loginFlags() (*apiFlags, *pflag.FlagSet) {
	var scratch cobra.Command
	a, set := addAPI(&scratch), pflag.NewFlagSet("api", pflag.ContinueOnError)
	for _, name := range []string{"api", "token", "token-file", "github-oidc-audience", "api-ca"} {
		set.AddFlag(scratch.Flags().Lookup(name))
	}
	return a, set
}

// loginSource is the strongest source that names a control plane or a token.
func loginSource(from map[string]source) source {
	return max(from["api"], from["token"], from["token-file"], from["github-oidc-audience"])
}

// usesAPI decides whether the control plane is meant. Variables and files that were set for other commands do not
// override a complete direct connection.
func usesAPI(from map[string]source) bool {
	login := loginSource(from)
	switch {
	case login == fromFlag:
		return true
	case from["cluster"] == fromDefault, from["dir"] > from["cluster"]:
		return false
	case login == fromDefault:
		return max(from["etcd"], from["store"]) == fromDefault
	}
	return min(from["etcd"], from["store"]) == fromDefault && max(from["etcd"], from["store"]) != fromFlag
}

// resolveAPI makes the client of the control plane.
func (t *target) resolveAPI(cmd *cobra.Command) (err error) {
	a, from := t.apiFlags, t.sources.from
	switch {
	case max(from["etcd"], from["store"]) == fromFlag:
		return usagef(cmd, "--api and --token go through the control plane, while --etcd and --store bypass it: use one or the other")
	case t.conn.cluster == "":
		return usagef(cmd, "specify the cluster with --cluster; `redoubt cluster ls` lists them")
	case t.shard != 0:
		return usagef(cmd, "a managed cluster has only shard 0")
	case cmd.Flags().Changed("user"), cmd.Flags().Changed("address"):
		return usagef(cmd, "--user and --address need --etcd and --store: through the control plane, the token grants access")
	}
	a.dir = t.dir
	if err := a.findDev(cmd); err != nil {
		return err
	}
	if a.token+a.tokenFile+a.gitHubAudience == "" {
		return usagef(cmd, "connecting to a cluster also requires --etcd, --store, or a token for its control plane (REDOUBT_TOKEN)")
	}
	t.api, err = a.open(cmd)
	return err
}

package managed

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
)

// Standby holds the flags of `redoubt cluster create` that `redoubt standby create` takes for a managed cluster.
type Standby struct {
	Flags []string
	set   *pflag.FlagSet
}

// AddStandbyFlags adds those flags to a command, before its connection flags.
func AddStandbyFlags(cmd *cobra.Command) *Standby {
	s := &Standby{set: pflag.NewFlagSet("standby", pflag.ContinueOnError)}
	add := func(f *pflag.Flag) {
		if f.Name != sharedWithTarget && f.Name != "set" && f.Name != "unset" && f.Name != "default-user" { // it inherits its parameters and users
			s.Flags = append(s.Flags, f.Name)
			s.set.AddFlag(f)
		}
	}
	r, all := Clusters(), pflag.NewFlagSet("cluster", pflag.ContinueOnError)
	r.Flags(all)
	all.VisitAll(add)
	r.CreateFlags(all) // the others name sources of data, which a standby gets from its primary
	add(all.Lookup("port"))
	add(all.Lookup("tls-enabled"))
	cmd.Flags().AddFlagSet(s.set)
	return s
}

// sharedWithTarget is both a field of a cluster and a connection flag.
const sharedWithTarget = "encrypt-snapshots"

// CreateStandby creates the cluster as a standby.
func (c Call) CreateStandby(s *Standby) error {
	s.set.AddFlag(c.cmd.Flag(sharedWithTarget))
	r := Clusters()
	r.Prepare = func(cmd *cobra.Command, _ *apiclient.Client, in *spec.Cluster) error {
		inheritFromPrimary(cmd, in)
		return nil
	}
	in := r.Blank(c.cluster)
	in.Standby = true
	return r.RunCreate(c.cmd, c.client, c.login, c.waiter, s.set, c.cluster, in)
}

// inheritFromPrimary asks for the source's value of each setting that clients depend on, unless it has a flag.
func inheritFromPrimary(cmd *cobra.Command, in *spec.Cluster) {
	if !cmd.Flags().Changed("cluster-mode") {
		in.Inherit = append(in.Inherit, spec.FieldClusterMode)
	}
	if !cmd.Flags().Changed("tls-enabled") {
		in.Inherit = append(in.Inherit, spec.FieldTLSEnabled)
	}
}

package managed

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/resource"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/internal/text/moment"
)

const clusterHelp = `Creates a cluster. The control plane places its nodes on hosts in different availability
zones, starts them and publishes the endpoint; --wait waits for that. The flags are
named after the arguments of Terraform's aws_memorydb_cluster.

On a server, a name is enough. --node-memory defaults to 1GiB, or
a quarter of the smallest host if that is less. Without --acl-name, the command creates a
user and an ACL with the cluster's name, and prints a URL with the password. That user is
also the --default-user, so its password alone logs in. A standby gets an empty ACL, and
inherits the primary region's users. On a server, --wait also fails if clients cannot
connect through a server that is up. The cluster is then kept.

For point-in-time recovery, --restore-from seeds the cluster with another cluster's data
as of --at: every write acknowledged before that time, and none sent after it. The
source cluster is not affected; "redoubt cluster show" shows how far back it can be
restored. Unless flags override them, the new cluster inherits the source's node memory,
number of shards, cluster mode, ACL, default user, parameters, TLS setting and encryption.

With --snapshot-name, the cluster inherits the parameters of the snapshot's cluster.
--set and --unset change single ones, and --parameter-group-name replaces those of
its group.`

// Clusters returns the commands of clusters.
func Clusters() *resource.Kind[spec.Cluster, spec.Cluster] {
	return &resource.Kind[spec.Cluster, spec.Cluster]{
		Group: "cluster", One: "Cluster", WithArticle: "a cluster", Many: "clusters", About: clusterHelp, Async: true, Probed: true,
		Resources: func(c *apiclient.Client) *apiclient.Resources[spec.Cluster, spec.Cluster] {
			return &c.Clusters.Resources
		},
		Blank: spec.NewCluster,
		Flags: clusterFlags,
		Zero:  map[string]string{"port": "any free port", "snapshot_retention_limit": "no scheduled snapshots"},
		CreateFlags: func(f *pflag.FlagSet) {
			f.Int("port", 0, "port that the nodes listen on; 0 picks a free port")
			f.Bool("tls-enabled", true, "serve clients over TLS")
			f.String("snapshot-name", "", "snapshot to restore into the new cluster")
			f.StringSlice("snapshot-uris", nil, "RDB files to import into the new cluster, such as s3://bucket/dump.rdb")
			f.Bool("skip-unsupported", false, "skip unsupported data in those files, such as module values")
			f.Bool("skip-unsupported-indexes", false, "skip unsupported search indexes in those files, but no keys")
			f.Bool("allow-incomplete", false, "import those files even if they hold only some shards of a cluster")
			f.String("restore-from", "", "source cluster for point-in-time recovery")
			f.String("at", "", "point in time to restore, such as 2026-12-18T14:31:59Z or -10m (default: now)")
			f.Int("at-seq", 0, "restore up to and including this log entry, instead of --at; not for a sharded source")
		},
		ExtraFields:    clusterFields,
		Prepare:        prepareCluster,
		CreateOnServer: createOnServer,
		Examples:       []string{"shop --wait", "shop --node-memory 2GiB --acl-name apps --wait"},
		Change:         "--num-replicas-per-shard 2 --wait",
		Heads:          []string{"NAME", "STATUS", "ENDPOINT", "REPLICAS", "MEMORY", "ENGINE", "VERSION", "SHARDS"},
		Health:         wire.Health.OfCluster,
		InEffect:       clusterInEffect,
		CreatedWarning: func(cmd *cobra.Command, c *apiclient.Client, made *wire.Resource[spec.Cluster]) string {
			return c.Clusters.StandbyWarning(cmd.Context(), made)
		},
		Row: func(r *wire.Resource[spec.Cluster]) []string {
			s := ReadClusterStatus(r)
			return []string{r.Spec.Name, s.Phase(r.Deleting), cmp.Or(hostPort(s.ClusterEndpoint), "-"), strconv.Itoa(r.Spec.NumReplicasPerShard),
				r.Spec.NodeMemory.String(), r.Spec.EngineVersion, strconv.FormatInt(r.Version, 10), strconv.Itoa(clusterInEffect(r).NumShards)}
		},
		Show: func(w io.Writer, r *wire.Resource[spec.Cluster]) error {
			s := ReadClusterStatus(r)
			if err := s.print(w, r); err != nil || r.Spec.ClusterMode != spec.ModeEnabled {
				return err
			}
			return s.printShards(w)
		},
	}
}

// restoreFields gives --at and --at-seq their names in the API. A time without a zone is in this
// machine's; a relative one is left to the control plane's clock.
func restoreFields(cmd *cobra.Command, fields map[string]any) error {
	// An empty variable of a script must not mean an empty cluster, or the present.
	for _, name := range []string{"restore-from", "at", "at-seq"} {
		if f := cmd.Flags().Lookup(name); f != nil && f.Changed && f.Value.String() == f.DefValue {
			return usage.Errorf(cmd, "--%s cannot be %q: set a value or omit the flag", name, f.DefValue)
		}
	}
	if seq, ok := fields["at_seq"]; ok {
		fields["restore_at_seq"] = seq
	}
	if text, ok := fields["at"].(string); ok {
		at, err := moment.Parse(text, time.Now())
		if err != nil {
			return usage.Errorf(cmd, "--at: %w", err)
		}
		flags.EchoMoment(cmd, "--at", text, at)
		// The control plane counts "-10m" from its own clock. It cannot read the rest, which depends on the local zone.
		if !moment.IsAgo(text) {
			text = at.Format(time.RFC3339Nano)
		}
		fields["restore_at"] = text
	}
	delete(fields, "at")
	delete(fields, "at_seq")
	return nil
}

// prepareCluster sets what the flags' fields cannot express.
func prepareCluster(cmd *cobra.Command, c *apiclient.Client, in *spec.Cluster) error {
	f := cmd.Flags().Lookup("encrypt-snapshots")
	in.PlainSnapshots = f != nil && f.Changed && f.Value.String() == "false"
	if err := inheritFromSnapshot(cmd, c, in); err != nil {
		return err
	}
	return inheritFromSource(cmd, c, in)
}

// inheritFromSource copies the settings that a restored cluster's data and clients depend on from its source.
func inheritFromSource(cmd *cobra.Command, c *apiclient.Client, in *spec.Cluster) error {
	from, err := cmd.Flags().GetString("restore-from")
	if err != nil || from == "" {
		return err
	}
	source, err := c.Clusters.Get(cmd.Context(), from)
	if err != nil {
		return fmt.Errorf("--restore-from: %w", err)
	}
	s := clusterInEffect(source)
	in.NodeMemory, in.ACLName, in.ParameterGroupName, in.TLSEnabled = s.NodeMemory, s.ACLName, s.ParameterGroupName, s.TLSEnabled
	if s.ClusterMode == spec.ModeEnabled && cmd.Flag("cluster-mode").Value.String() != spec.ModeDisabled {
		in.NumShards, in.ClusterMode = s.NumShards, s.ClusterMode
	}
	if acl := cmd.Flag("acl-name"); !acl.Changed || acl.Value.String() == s.ACLName {
		in.DefaultUser = s.DefaultUser
	}
	changes, err := parameterChanges(cmd)
	for name := range changes {
		delete(s.Parameters, name)
	}
	in.Parameters = s.Parameters
	return err
}

func clusterFlags(f *pflag.FlagSet) {
	var memory bytesize.Size
	f.Var(&memory, "node-memory", "total memory for each node, such as 2GiB")
	f.String("acl-name", "", "ACL that lists the users who may log in; open-access allows any client without a password")
	f.String("default-user", "", "user in that ACL for clients that log in by password alone, or as \"default\"; an empty value allows no such login")
	clusterShardFlags(f)
	f.Int("num-replicas-per-shard", 1, "number of replicas per shard, up to 5")
	f.String("parameter-group-name", spec.DefaultParameterGroup, "parameter group with the cluster's settings")
	parameterFlags(f)
	f.String("engine-version", "", "Redoubt version for the nodes, such as v1.4.0, which a host must have installed (default: the newest that enough hosts have)")
	f.String("upgrade-policy", "", "pinned keeps \"redoubt server\" from upgrading the cluster after its servers (default: automatic)")
	f.StringSlice("availability-zones", nil, "availability zones for the nodes (default: all zones that have hosts)")
	f.Int("snapshot-retention-limit", 0, "days to keep scheduled snapshots; 0 disables them")
	f.String("snapshot-window", "", "daily window for scheduled snapshots in UTC, such as 05:00-09:00 (default: one hour during the night)")
	f.String("maintenance-window", "", "weekly window in UTC, such as sun:23:00-mon:01:30; accepted for compatibility with aws_memorydb_cluster and delays nothing, but must not overlap --snapshot-window; to prevent automatic upgrades, set --upgrade-policy to pinned (default: one hour during the night)")
	f.String("kms-key-arn", "", "key that encrypts the log: an AWS KMS key ARN, or file:PATH present on every host; it can be changed but not removed")
	f.Bool("encrypt-snapshots", false, "also encrypt snapshots with that key, so they are no longer plain RDB files (default for a new cluster or a first key: the source's, or on from --defaults-version 2)")
	f.Int("defaults-version", 0, "1, or 2 to leave room for the program in maxmemory and keep the primary near etcd's leader (default for a new cluster: its source's, or the installation's)")
	f.IntSlice("endpoint-ports", nil, "ports for the primary, for readers and for Sentinel clients, or one port in cluster mode; a change closes the endpoint's connections")
	f.String("mirror-store", "", "the other region's store, by its name in the control plane's --mirror-store; none or an empty value stops the mirror")
	f.String("mirror-retention", "", "how far back the mirror can be restored, such as 7d (default: as for \"redoubt mirror\")")
	f.Bool("deletion-protection", false, "refuse to delete the cluster, until an update sets --deletion-protection=false")
	f.String("description", "", "free-form description")
	f.StringToString("tags", nil, "tags, as key=value pairs")
}

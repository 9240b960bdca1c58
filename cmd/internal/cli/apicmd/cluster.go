package apicmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/output"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/base/bytesize"
	"github.com/redoubtdb/redoubt/internal/base/moment"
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
number of shards, cluster mode, ACL, default user, parameters, TLS setting and encryption.`

func clusterResources() *resourceCommands[spec.Cluster, spec.Cluster] {
	return &resourceCommands[spec.Cluster, spec.Cluster]{
		group: "cluster", one: "Cluster", a: "a cluster", many: "clusters", about: clusterHelp, async: true, probed: true,
		resources: func(c *apiclient.Client) *apiclient.Resources[spec.Cluster, spec.Cluster] {
			return &c.Clusters.Resources
		},
		blank: spec.NewCluster,
		flags: clusterFlags,
		zero:  map[string]string{"port": "any free port", "snapshot_retention_limit": "no scheduled snapshots"},
		createFlags: func(f *pflag.FlagSet) {
			f.Int("port", 0, "port that the nodes listen on; 0 picks a free port")
			f.Bool("tls-enabled", true, "serve clients over TLS")
			f.String("snapshot-name", "", "snapshot to restore into the new cluster")
			f.StringSlice("snapshot-uris", nil, "RDB files to import into the new cluster, such as s3://bucket/dump.rdb")
			f.Bool("skip-unsupported", false, "skip unsupported data in those files, such as module values")
			f.Bool("skip-unsupported-indexes", false, "skip unsupported search indexes in those files, but no keys")
			f.Bool("standby", false, "create the standby of the cluster with this name in --mirror-store")
			f.Lookup("standby").Hidden = true // the former spelling of `redoubt standby create`
			f.String("restore-from", "", "source cluster for point-in-time recovery")
			f.String("at", "", "point in time to restore, such as 2026-12-18T14:31:59Z or -10m (default: now)")
			f.Int("at-seq", 0, "restore up to and including this log entry, instead of --at; not for a sharded source")
		},
		extraFields:    clusterFields,
		prepare:        prepareCluster,
		createOnServer: createOnServer,
		examples:       []string{"shop --wait", "shop --node-memory 2GiB --acl-name apps --wait"},
		change:         "--num-replicas-per-shard 2 --wait",
		heads:          []string{"NAME", "STATUS", "ENDPOINT", "REPLICAS", "MEMORY", "ENGINE", "VERSION", "SHARDS"},
		health:         wire.Health.OfCluster,
		inEffect:       clusterInEffect,
		createdWarning: func(cmd *cobra.Command, c *apiclient.Client, made *wire.Resource[spec.Cluster]) string {
			return c.Clusters.StandbyWarning(cmd.Context(), made)
		},
		row: func(r *wire.Resource[spec.Cluster]) []string {
			s := readClusterStatus(r)
			return []string{r.Spec.Name, s.phase(r.Deleting), cmp.Or(hostPort(s.ClusterEndpoint), "-"), strconv.Itoa(r.Spec.NumReplicasPerShard),
				r.Spec.NodeMemory.String(), r.Spec.EngineVersion, strconv.FormatInt(r.Version, 10), strconv.Itoa(clusterInEffect(r).NumShards)}
		},
		show: func(w io.Writer, r *wire.Resource[spec.Cluster]) error {
			s := readClusterStatus(r)
			if err := s.print(w, r.Deleting); err != nil || r.Spec.ClusterMode != spec.ModeEnabled {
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
	if standby, _ := cmd.Flags().GetBool("standby"); standby {
		inheritFromPrimary(cmd, in)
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
	f.String("maintenance-window", "", "weekly window in UTC, such as sun:23:00-mon:01:30; accepted for compatibility with aws_memorydb_cluster and delays nothing, but must not overlap --snapshot-window (default: one hour during the night)")
	f.String("kms-key-arn", "", "key that encrypts the log: an AWS KMS key ARN, or file:PATH present on every host; it can be changed but not removed")
	f.Bool("encrypt-snapshots", false, "also encrypt snapshots with that key, so they are no longer plain RDB files (default for a new cluster: its source's, or on from --defaults-version 2)")
	f.Int("defaults-version", 0, "1, or 2 to leave room for the program in maxmemory and keep the primary near etcd's leader (default for a new cluster: its source's, or the installation's)")
	f.IntSlice("endpoint-ports", nil, "ports for the primary, for readers and for Sentinel clients, or one port in cluster mode; a change closes the endpoint's connections")
	f.String("mirror-store", "", "the other region's store, by its name in the control plane's --mirror-store; none or an empty value stops the mirror")
	f.String("mirror-retention", "", "how far back the mirror can be restored, such as 7d (default: as for \"redoubt mirror\")")
	f.Bool("deletion-protection", false, "refuse to delete the cluster, until an update sets --deletion-protection=false")
	f.String("description", "", "free-form description")
	f.StringToString("tags", nil, "tags, as key=value pairs")
}

// clusterState formats a cluster's status.
type clusterState struct{ spec.ClusterStatus }

func readClusterStatus(r *wire.Resource[spec.Cluster]) (s clusterState) {
	_ = json.Unmarshal(r.Status, &s.ClusterStatus) // skip fields that a newer control plane encodes differently
	if s.Status == spec.Available && s.ObservedVersion > 0 && s.ObservedVersion < r.Version {
		s.Status = spec.Modifying // the spec is shown next to it, and the reconciler has not seen that yet
	}
	return s
}

func clusterInEffect(r *wire.Resource[spec.Cluster]) spec.Cluster {
	return r.Spec.InEffect(new(readClusterStatus(r).ClusterStatus))
}

func (s clusterState) phase(d *wire.Deletion) string {
	switch {
	case d != nil:
		return "deleting" // also before the reconciler has seen it
	case s.Status != "":
		return string(s.Status)
	}
	return "requested"
}

// hostPort is an endpoint as people write it, "" while there is none.
func hostPort(e spec.Endpoint) string {
	if e.Address == "" {
		return ""
	}
	return net.JoinHostPort(e.Address, strconv.Itoa(e.Port))
}

// restorable is how far back the cluster can be restored; "" while that is not known.
func (s clusterState) restorable() string {
	if s.RestorableFrom.IsZero() {
		return ""
	}
	return fmt.Sprintf("from %s until now (log-retention %s)", moment.Format(s.RestorableFrom), s.LogRetention)
}

// rollback says whether the last upgrade was or can be rolled back; "" if neither.
func (s clusterState) rollback() string {
	switch u := s.Upgrade; {
	case u.RollbackObstacle != "":
		return "blocked: " + u.RollbackObstacle
	case u.PreviousEngineVersion != "":
		return "possible, to " + u.PreviousEngineVersion
	case u.RolledBackFrom != "":
		return "from " + u.RolledBackFrom + ", which stops automatic upgrades to that version"
	}
	return ""
}

func (s clusterState) print(w io.Writer, d *wire.Deletion) error {
	err := output.Details(w, [][2]string{
		{"status", s.phase(d)}, {"reason", s.Reason}, {"endpoint", cmp.Or(hostPort(s.ClusterEndpoint), "-")}, {"readers", hostPort(s.ReaderEndpoint)}, {"primary", describeHostPort(s.PrimaryPort)}, {"sentinels", describeHostPort(s.SentinelPort)},
		{"restorable", s.restorable()}, {"resharding", s.resharding()}, {"region", s.region()},
		{"upgrade", s.Upgrade.Waiting}, {"rollback", s.rollback()},
	})
	rows := [][]string{{"NODE", "ROLE", "ADDRESS", "AZ", "HOST", "ENGINE", "STATE"}}
	for _, shard := range s.Shards {
		for _, n := range shard.Nodes {
			rows = append(rows, []string{n.Name, n.Role, net.JoinHostPort(n.Endpoint.Address, strconv.Itoa(n.Endpoint.Port)), n.AvailabilityZone, n.Host, n.Engine, n.State})
		}
	}
	if err != nil || len(rows) == 1 {
		return err
	}
	fmt.Fprintln(w)
	return output.Table(w, rows)
}

// NewCluster returns `redoubt cluster`.
func NewCluster() *cobra.Command {
	cmd := usage.Group("cluster", "Create, update and delete clusters through the control plane",
		`Manages the clusters of a control plane ("redoubt control"): creates them, updates them
in place and deletes them. You can also give a cluster's name as --cluster NAME.
Failovers, snapshots, imports and standby regions have their own top-level commands.

`+exit.Help)
	r := clusterResources()
	cmd.AddCommand(r.list(), r.get(), newClusterConnection(), r.create(), r.update(), newClusterDelete(r), newClusterFailover(), newClusterRestart(r), newClusterRotateCA(r), newClusterSnapshot(), newClusterImport(), newClusterRegion())
	return cmd
}

func newClusterRotateCA(r *resourceCommands[spec.Cluster, spec.Cluster]) *cobra.Command {
	cmd := &cobra.Command{
		Use: "rotate-ca NAME", Short: "Rotate a cluster's certificate authority",
		Long: `Creates a new certificate authority (CA) for a cluster by incrementing its
ca_generation. When the operation finishes, ca_certificate contains both the old and the
new CA: distribute it to all clients. After the control plane's --ca-overlap, nodes
present certificates from the new CA and the old CA is removed. This cannot be undone.

` + exit.Help,
		Example: "  redoubt cluster rotate-ca main --wait\n  redoubt cluster connection main --ca-file ca.pem",
		Args:    usage.OneArg("name"),
	}
	addDryRun(cmd)
	w := controlapi.AddWait(cmd)
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		now, err := c.Clusters.Get(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		return patch(cmd, r.resources(c), args[0], now.Version, map[string]any{"ca_generation": now.Spec.CAGeneration + 1}, func(next *wire.Resource[spec.Cluster]) error {
			return r.changed(cmd, c, a, w, args[0], next, "is getting a new CA", "has a new CA: distribute its ca_certificate to all clients")
		})
	})
	return cmd
}

func newClusterFailover() *cobra.Command {
	cmd := &cobra.Command{
		Use: "failover NAME", Hidden: true, Short: "Run a planned failover from a shard's primary to a replica",
		Long: `Runs a planned failover of a shard through the control plane. This is the former
spelling of "redoubt failover --cluster NAME".

` + exit.Help,
		Example: "  redoubt cluster failover main --wait\n  redoubt cluster failover main --to main-0001-002",
		Args:    usage.OneArg("name"),
	}
	shard := cmd.Flags().Int("shard", 0, "shard number, as listed by \"redoubt cluster show\"; not needed with --to")
	to := cmd.Flags().String("to", "", "replica to promote (default: any replica)")
	w := controlapi.AddWait(cmd)
	a := controlapi.AddFlags(cmd)
	cmd.RunE = runCall(a, w, func(c Call) error { return c.Failover(wire.Failover{Shard: *shard, To: *to}) })
	return cmd
}

func newClusterSnapshot() *cobra.Command {
	cmd := usage.Group("snapshot", "Create, list and delete snapshots through the control plane",
		`Manages the snapshots of a control plane's clusters. This is the former spelling of
"redoubt snapshot".

`+exit.Help)
	cmd.Hidden = true
	cmd.AddCommand(snapshotResources().commands()...)
	return cmd
}

func snapshotResources() *resourceCommands[spec.Snapshot, spec.Snapshot] {
	return &resourceCommands[spec.Snapshot, spec.Snapshot]{
		group: "cluster snapshot", one: "Snapshot", a: "a snapshot", many: "snapshots", async: true,
		about:     "Creates a snapshot of a cluster's current state. The control plane builds it without\nputting load on the nodes, and verifies it before publishing it. It holds all shards at\none moment, also during resharding, and can be restored into any number of shards.",
		resources: func(c *apiclient.Client) *apiclient.Resources[spec.Snapshot, spec.Snapshot] { return c.Snapshots },
		blank:     func(name string) spec.Snapshot { return spec.Snapshot{Name: name} },
		flags:     func(f *pflag.FlagSet) { f.StringToString("tags", nil, "tags, as key=value pairs") },
		createFlags: func(f *pflag.FlagSet) {
			f.String("cluster-name", "", "cluster to take the snapshot of")
		},
		examples: []string{"main --cluster-name shop --wait"}, change: "--tags keep=yes",
		heads: []string{"NAME", "CLUSTER", "STATUS", "MADE", "SIZE", "KEYS"},
		row:   snapshotRow,
	}
}

func snapshotFacts(status json.RawMessage) [][2]string {
	s := spec.SnapshotStatus{Status: "requested"}
	_ = json.Unmarshal(status, &s) // as in snapshotRow
	rows := [][2]string{{"status", string(s.Status)}, {"reason", s.Reason}, {"size", s.Size.Human()}, {"keys", strconv.Itoa(s.Keys)}}
	if !s.ExpiresAt.IsZero() {
		rows = append(rows, [2]string{"expires", output.Time(s.ExpiresAt)})
	}
	for _, uri := range s.URIs {
		rows = append(rows, [2]string{"file", uri})
	}
	return rows
}

func snapshotRow(r *wire.Resource[spec.Snapshot]) []string {
	s := spec.SnapshotStatus{Status: "requested"}
	_ = json.Unmarshal(r.Status, &s) // skip fields that a newer control plane encodes differently
	return []string{r.Spec.Name, r.Spec.ClusterName, string(s.Status), output.Time(r.Created), s.Size.Human(), strconv.Itoa(s.Keys)}
}

// describeHostPort is a port that leads to the cluster on every host; "": there is none.
func describeHostPort(port int) string {
	if port == 0 {
		return ""
	}
	return fmt.Sprintf("port %d of every host", port)
}

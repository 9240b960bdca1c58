package cli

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

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/base/moment"
)

const clusterAbout = `Asks the control plane for a new cluster. It places the nodes on hosts in different
availability zones, starts them and tells the endpoint; --wait waits for that. The
flags have the names that aws_memorydb_cluster has in Terraform.

--restore-from begins it with the data that another cluster had --at some moment: all
writes acknowledged before it, none sent after it. That cluster runs on untouched;
"redoubt cluster show" tells how far back it goes. Unless flags say otherwise, the new
cluster has its node memory, ACL, parameter group, TLS setting and encryption.`

func clusterResources() *resourceCLI[spec.Cluster, spec.Cluster] {
	return &resourceCLI[spec.Cluster, spec.Cluster]{
		group: "cluster", one: "Cluster", many: "clusters", about: clusterAbout, slow: true,
		resources: func(c *apiclient.Client) *apiclient.Resources[spec.Cluster, spec.Cluster] {
			return &c.Clusters.Resources
		},
		blank: spec.NewCluster,
		flags: clusterFlags,
		zero:  map[string]string{"port": "any that the hosts have free", "snapshot_retention_limit": "no scheduled snapshots"},
		createFlags: func(f *pflag.FlagSet) {
			f.Int("num-shards", 1, "shards; 1 until there is cluster mode")
			f.Int("port", 0, "port that nodes serve on; 0: any that the hosts have free")
			f.Bool("tls-enabled", true, "serve clients over TLS")
			f.String("snapshot-name", "", "snapshot to begin with")
			f.StringSlice("snapshot-uris", nil, "RDB files to begin with, such as s3://bucket/dump.rdb")
			f.Bool("skip-unsupported", false, "leave out of those files what has no equivalent, such as modules' values")
			f.String("restore-from", "", "cluster whose data to begin with")
			f.String("at", "", "moment of that cluster, such as 2026-12-18T14:31:59Z or -10m (default: now)")
			f.Int("at-seq", 0, "in place of --at: the last entry of its log to take in")
		},
		also:    restoreFields,
		prepare: likeSource,
		example: "--node-memory 2GiB --acl-name open-access --wait",
		change:  "--num-replicas-per-shard 2 --wait",
		heads:   []string{"NAME", "STATUS", "ENDPOINT", "REPLICAS", "MEMORY", "ENGINE", "VERSION"},
		row: func(r *wire.Resource[spec.Cluster]) []string {
			s := readClusterStatus(r)
			return []string{r.Spec.Name, s.word(r.Deleting), cmp.Or(hostPort(s.ClusterEndpoint), "-"), strconv.Itoa(r.Spec.NumReplicasPerShard),
				r.Spec.NodeMemory.String(), r.Spec.EngineVersion, strconv.FormatInt(r.Version, 10)}
		},
		show: func(w io.Writer, r *wire.Resource[spec.Cluster]) error {
			return readClusterStatus(r).print(w, r.Deleting)
		},
	}
}

// restoreFields gives --at and --at-seq their names in the API. A time without a zone is in this
// machine's; a relative one is left to the control plane's clock.
func restoreFields(cmd *cobra.Command, fields map[string]any) error {
	// An empty variable of a script must not mean an empty cluster, or the present.
	for _, name := range []string{"restore-from", "at", "at-seq"} {
		if f := cmd.Flags().Lookup(name); f != nil && f.Changed && f.Value.String() == f.DefValue {
			return usagef(cmd, "--%s cannot be %q: give a value, or leave it out", name, f.DefValue)
		}
	}
	if seq, ok := fields["at_seq"]; ok {
		fields["restore_at_seq"] = seq
	}
	if text, ok := fields["at"].(string); ok {
		at, err := moment.Parse(text, time.Now())
		if err != nil {
			return usagef(cmd, "--at: %w", err)
		}
		from, _ := fields["restore_from"].(string)
		if c := (spec.Cluster{RestoreFrom: from, RestoreAt: text}); !c.RestoreIsRelative() {
			text = at.Format(time.RFC3339Nano)
		}
		fields["restore_at"] = text
	}
	delete(fields, "at")
	delete(fields, "at_seq")
	return nil
}

// likeSource gives a cluster that is restored what its data and its clients need of the source.
func likeSource(cmd *cobra.Command, c *apiclient.Client, in *spec.Cluster) error {
	from, err := cmd.Flags().GetString("restore-from")
	if err != nil || from == "" {
		return err
	}
	source, err := c.Clusters.Get(cmd.Context(), from)
	if err != nil {
		return fmt.Errorf("--restore-from: %w", err)
	}
	s := &source.Spec
	in.NodeMemory, in.ACLName, in.ParameterGroupName, in.TLSEnabled = s.NodeMemory, s.ACLName, s.ParameterGroupName, s.TLSEnabled
	return nil
}

func clusterFlags(f *pflag.FlagSet) {
	var memory byteSize
	f.Var(&memory, "node-memory", "what each node may use in all, such as 2GiB")
	f.String("acl-name", "", "ACL that says who may log in; open-access: everybody, without a password")
	f.Int("num-replicas-per-shard", 1, "replicas beside each primary, up to 5")
	f.String("parameter-group-name", spec.DefaultParameterGroup, "parameter group with its settings")
	f.String("engine-version", "", "version of the nodes, one that a host has (default: the newest that enough hosts have)")
	f.StringSlice("availability-zones", nil, "zones that its nodes may be in (default: all that have hosts)")
	f.Int("snapshot-retention-limit", 0, "days that automatic snapshots are kept; 0: there are none")
	f.String("snapshot-window", "", "time of the day in UTC for them, such as 05:00-09:00 (default: an hour of the night)")
	f.String("maintenance-window", "", "time of the week in UTC, such as sun:23:00-mon:01:30, kept for the move from aws_memorydb_cluster: nothing waits for it, but it must not overlap --snapshot-window (default: an hour of the night)")
	f.String("kms-key-arn", "", "key that encrypts its log: the ARN of a key in AWS KMS, or file:PATH on every host; it can be changed, not taken away")
	f.Bool("encrypt-snapshots", false, "seal snapshots with that key too: they are no plain RDB files then")
	f.String("description", "", "for people")
	f.StringToString("tags", nil, "key=value, for people and programs")
}

// clusterState is what a cluster's status says to people.
type clusterState struct{ spec.ClusterStatus }

func readClusterStatus(r *wire.Resource[spec.Cluster]) (s clusterState) {
	_ = json.Unmarshal(r.Status, &s.ClusterStatus) // what a newer control plane says otherwise is left out
	return s
}

func (s clusterState) word(d *wire.Deletion) string {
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

func (s clusterState) print(w io.Writer, d *wire.Deletion) error {
	err := details(w, [][2]string{
		{"status", s.word(d)}, {"reason", s.Reason}, {"endpoint", cmp.Or(hostPort(s.ClusterEndpoint), "-")}, {"readers", hostPort(s.ReaderEndpoint)}, {"primary", onHosts(s.PrimaryPort)}, {"sentinels", onHosts(s.SentinelPort)},
		{"restorable", s.restorable()},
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
	return table(w, rows)
}

func newClusters() *cobra.Command {
	cmd := group("cluster", "Make, change and delete clusters through the control plane",
		`Looks after the clusters that a control plane runs ("redoubt control"): it makes them,
changes them in place, hands shards over, makes snapshots of them and deletes them.

`+exitHelp)
	r := clusterResources()
	cmd.AddCommand(r.list(), r.get(), r.create(), r.update(), newClusterDelete(r), newClusterFailover(), newClusterRotateCA(r), newClusterSnapshot(), newClusterImport())
	return cmd
}

func newClusterDelete(r *resourceCLI[spec.Cluster, spec.Cluster]) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete NAME", Aliases: []string{"rm"}, Short: "Delete a cluster and its data",
		Long: `Deletes a cluster with all its data; snapshots stay. --final-snapshot-name makes one more
before that, without which nothing is deleted. There is no question: give the name
with care.

` + exitHelp,
		Example: "  redoubt cluster delete main --final-snapshot-name main-last --wait",
		Args:    oneArg("name"),
	}
	final := cmd.Flags().String("final-snapshot-name", "", "snapshot to make before (default: none)")
	w := addWait(cmd)
	a := addAPI(cmd)
	cmd.RunE = withAPI(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		gone, err := c.Clusters.DeleteWith(cmd.Context(), args[0], wire.DeleteCluster{FinalSnapshotName: *final})
		if err != nil {
			return err
		}
		return r.changed(cmd, c, a, w, args[0], gone, "is being deleted", "is gone")
	})
	return cmd
}

func newClusterRotateCA(r *resourceCLI[spec.Cluster, spec.Cluster]) *cobra.Command {
	cmd := &cobra.Command{
		Use: "rotate-ca NAME", Short: "Replace the certificate authority of a cluster",
		Long: `Gives a cluster a new certificate authority, by raising its ca_generation. When that is
done, ca_certificate holds the old one and the new one: give it to all clients. After the
control plane's --ca-overlap nodes show certificates of the new one, and the old one goes.

` + exitHelp,
		Example: "  redoubt cluster rotate-ca main --wait\n  redoubt cluster show main --json | jq -r .status.ca_certificate > ca.pem",
		Args:    oneArg("name"),
	}
	w := addWait(cmd)
	a := addAPI(cmd)
	cmd.RunE = withAPI(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		now, err := c.Clusters.Get(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		next, err := c.Clusters.Patch(cmd.Context(), args[0], now.Version, map[string]any{"ca_generation": now.Spec.CAGeneration + 1})
		if err != nil {
			return err
		}
		return r.changed(cmd, c, a, w, args[0], next, "is getting a new authority", "has a new authority: give its ca_certificate to all clients")
	})
	return cmd
}

func newClusterFailover() *cobra.Command {
	cmd := &cobra.Command{
		Use: "failover NAME", Short: "Hand a shard over from its primary to a replica",
		Long: `Asks the control plane for a planned hand-over of a shard, as "redoubt failover" asks
the primary itself. Nothing that was acknowledged is lost. When a primary is dead
nothing has to be done.

` + exitHelp,
		Example: "  redoubt cluster failover main --wait\n  redoubt cluster failover main --to main-0001-002",
		Args:    oneArg("name"),
	}
	shard := cmd.Flags().Int("shard", 0, "number of the shard")
	to := cmd.Flags().String("to", "", "node to hand over to (default: any replica)")
	w := addWait(cmd)
	a := addAPI(cmd)
	cmd.RunE = withAPI(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		op, err := c.Clusters.Failover(cmd.Context(), args[0], wire.Failover{Shard: *shard, To: *to})
		if err != nil {
			return err
		}
		if err := w.follow(cmd, c, op.ID); err != nil {
			return err
		}
		if *a.json {
			return printJSON(cmd.OutOrStdout(), op)
		}
		return w.said(cmd.OutOrStdout(), fmt.Sprintf("Shard %d of cluster %s", *shard, args[0]), "is being handed over", "was handed over", op.ID)
	})
	return cmd
}

// newClusterSnapshot is the snapshots that the control plane knows of. `redoubt
// snapshot` works on the object storage itself.
func newClusterSnapshot() *cobra.Command {
	cmd := group("snapshot", "Make, list and delete snapshots through the control plane",
		`Looks after the snapshots of clusters that a control plane runs. "redoubt snapshot" is
another thing: it works on object storage itself, needs no control plane, and can also
check snapshots.

`+exitHelp)
	r := &resourceCLI[spec.Snapshot, spec.Snapshot]{
		group: "cluster snapshot", one: "Snapshot", many: "snapshots", slow: true,
		about:     "Asks the control plane for a snapshot of a cluster as it is now. It is made away from\nthe nodes, which notice nothing, and checked before it is published.",
		resources: func(c *apiclient.Client) *apiclient.Resources[spec.Snapshot, spec.Snapshot] { return c.Snapshots },
		blank:     func(name string) spec.Snapshot { return spec.Snapshot{Name: name} },
		flags:     func(f *pflag.FlagSet) { f.StringToString("tags", nil, "key=value, for people and programs") },
		createFlags: func(f *pflag.FlagSet) {
			f.String("cluster-name", "", "cluster that it is of")
		},
		example: "--cluster-name shop --wait", change: "--tags keep=yes",
		heads: []string{"NAME", "CLUSTER", "STATUS", "MADE", "SIZE", "KEYS"},
		row:   snapshotRow,
	}
	cmd.AddCommand(r.commands()...)
	return cmd
}

func snapshotRow(r *wire.Resource[spec.Snapshot]) []string {
	s := spec.SnapshotStatus{Status: "requested"}
	_ = json.Unmarshal(r.Status, &s) // what a newer control plane says otherwise is left out
	return []string{r.Spec.Name, r.Spec.ClusterName, string(s.Status), stamp(r.Created), s.Size.Human(), strconv.Itoa(s.Keys)}
}

// onHosts is a port that leads to the cluster on every host; "": there is none.
func onHosts(port int) string {
	if port == 0 {
		return ""
	}
	return fmt.Sprintf("port %d of every host", port)
}

package statuscmd

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

// NewStatus returns `redoubt status`.
func NewStatus() *cobra.Command {
	cmd := &cobra.Command{
		Use: "status", Short: "Show the status of shards, nodes, the log and snapshots",
		Long: `On a server, without --cluster, shows the health of all servers and clusters, and what
to do about each condition. That also works while etcd or the API is down.
Each primary checks for this command that the bucket still has its log. A primary of an
earlier release cannot, so its last periodic check counts: health can stay ok for about a
minute after a segment has vanished, or 30 minutes in an idle shard. With --cluster, the
command checks the bucket itself, whatever the nodes' release.

For a cluster, it shows each shard: its primary and the time left on the primary's lease,
its nodes and the last entry each has applied, the size of the log head in etcd, the
last entry sealed to object storage, the newest snapshot, and the window for
point-in-time recovery. If part of the sealed log is missing from object storage, the
output says so and explains how to save the data. It ends with the cluster's health
conditions, which do not affect the exit code.

For a sharded cluster, it begins with a table of all shards with their keys, memory,
throughput and slots, followed by any unfinished resharding and its moves. Each shard
also shows its largest and busiest slots. The usage comes from the primaries' client
ports, and needs no Redis login.

If the cluster uses several etcd clusters, the output lists them with their shards. If an
additional one is unavailable, it shows the other shards, and the command exits with 1.

A mirrored cluster also shows each mirror's lag, and its region's role in a pair.

The location line gives the primary's round-trip time to etcd's leader. If a replica is
nearer, it says why the primary has not moved there.

Nodes report their applied entry once per second, so it can lag by that much.

` + exit.Help,
		Example: `  redoubt status
  redoubt status --dir /tmp/try --json
  redoubt status --config /etc/redoubt/node.yaml`,
		Args: usage.NoArgs,
	}
	asJSON := output.AddJSONFlag(cmd)
	var sample time.Duration
	addSample(cmd, &sample)
	t := target.AddFlags(cmd)
	t.ReportsEtcdOutage, t.OrInstallation = true, true
	showCluster := target.Run(t, func(cmd *cobra.Command, s *target.Session, _ []string) error {
		s.NoteScope(cmd, target.AllUnlessSet)
		cluster, err := s.Cluster().Survey(cmd.Context())
		if err != nil {
			return err
		}
		st, err := cluster.Status(cmd.Context(), s.Select(target.AllUnlessSet))
		if st == nil {
			return err
		}
		r := &statusReport{Status: st}
		err = errors.Join(err, r.addSharding(cmd.Context(), s.Cluster(), sample), r.addRegion(cmd.Context(), s.Etcd))
		if s.OnServer {
			var unchecked error
			r.Health, unchecked = serverHealth(cmd.Context(), st)
			err = errors.Join(err, unchecked)
		} else {
			r.Health = clusterHealth(cmd.Context(), cluster, st, s.Select(target.AllUnlessSet), err != nil)
		}
		if *asJSON {
			return errors.Join(output.JSON(cmd.OutOrStdout(), r), err)
		}
		return errors.Join(printStatus(cmd.OutOrStdout(), r, time.Now()), err)
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if t.NoCluster {
			return showInstallation(cmd, *asJSON)
		}
		return showCluster(cmd, args)
	}
	return cmd
}

func describeSpace(s *admin.SpaceStatus) string {
	text := "the database"
	if s.Full {
		text = "rejects writes because its database has reached its quota: it"
	}
	return fmt.Sprintf("%s uses %s of %s; %s", text, output.Size(s.InUse), output.Size(s.Quota), s.Do)
}

func printStatus(w io.Writer, r *statusReport, now time.Time) error {
	if len(r.Shards) > 1 && r.Sharded() {
		if err := describe.PrintShards(w, r.Status); err != nil {
			return err
		}
		fmt.Fprintln(w)
	}
	if rows := append(r.regionRows(now), r.shardingRows(now)...); len(rows) > 0 {
		if err := output.Details(w, rows); err != nil {
			return err
		}
		fmt.Fprintln(w)
	}
	for i, s := range r.Shards {
		if i > 0 {
			fmt.Fprintln(w)
		}
		if err := printShard(w, r.Status, &s, now); err != nil {
			return err
		}
	}
	if h := r.Health; h != nil {
		return describe.PrintHealth(w, h.State, h.Conditions)
	}
	return nil
}

func printShard(w io.Writer, c *admin.Status, s *admin.ShardStatus, now time.Time) error {
	leader := "none"
	if l := s.Leader; l != nil {
		leader = fmt.Sprintf("%s at %s, epoch %d, lease of %d s with %d s left", l.ID, describe.Address(l.Address, l.TLSAddress), l.Epoch, l.LeaseTTLSeconds, l.LeaseLeftSeconds)
	}
	sealed := "nothing yet"
	if s.Sealed > 0 {
		sealed = fmt.Sprintf("up to entry %d, %s", s.Sealed, output.Age(s.SealedAt, now))
	}
	newest := "none"
	if c.SnapshotsError != "" {
		newest = "unknown, object storage is unavailable"
	} else if sn := s.Snapshot; sn != nil {
		newest = fmt.Sprintf("%s, up to entry %d, %s", sn.Name, sn.Seq, output.Age(sn.AsOf, now))
	}
	rows := [][2]string{
		{"cluster", c.Cluster},
		{"shard", strconv.Itoa(s.Shard)},
	}
	if s.EtcdError != "" {
		return output.Details(w, append(rows, [2]string{"etcd", s.Etcd + " is unavailable: " + s.EtcdError}))
	}
	if m := s.Membership; m != nil {
		rows = append(rows, [2]string{"slots", describe.Slots(m.Slots)})
		rows = append(rows, usageRows(s)...)
		for _, move := range m.Moves {
			rows = append(rows, [2]string{"move", fmt.Sprintf("%s from shard %d to shard %d: %s", describe.Slots(move.Slots), move.Source, move.Target, move.Phase)})
		}
	}
	rows = append(rows, [2]string{"primary", leader})
	for _, n := range s.Nodes {
		if what, do := admin.WriteStop(c.Cluster, n.WriteStop); what != "" {
			rows = append(rows, [2]string{"writes", what + ". " + do})
		}
		if n.Quarantine != "" {
			rows = append(rows, [2]string{"repair", n.Quarantine})
		} else if n.Recurrences > 0 {
			rows = append(rows, [2]string{"repair", fmt.Sprintf("%s is the last choice as primary, because its data has differed %d times. Test the machine's memory.", n.ID, n.Recurrences+1)})
		}
		if n.ClockProblem != "" {
			rows = append(rows, [2]string{"clock", n.ClockProblem + ", so it is the last choice as primary. Check the machine's time synchronization."})
		}
		if n.Saved != "" {
			rows = append(rows, [2]string{"saved", n.ID + " saved its version of the data at " + n.Saved})
		}
		if slow := n.SlowScript; slow.Name != "" {
			rows = append(rows, [2]string{"busy", fmt.Sprintf("%s has been running %s for %s; %s stops it and rolls back its writes", n.ID, slow, output.Duration(now.Sub(slow.Since)), slow.KillCommand())})
		}
	}
	if s.Upgrade != "" {
		rows = append(rows, [2]string{"upgrade", s.Upgrade})
	}
	if s.Placement != nil {
		rows = append(rows, [2]string{"location", s.Placement.Text})
	}
	rows = append(rows, [][2]string{
		{"log", fmt.Sprintf("ends at entry %d", s.Tail)},
		{"head", fmt.Sprintf("%s, %s, in %s", output.Plural(s.HeadEntries, "entry", "entries"), output.Size(s.HeadBytes), strings.TrimSpace("etcd "+c.Etcds.Of(s.Shard).Name))},
		{"sealed", sealed},
		{"snapshot", newest},
	}...)
	for _, n := range s.Nodes {
		if !n.Snapshotting.IsZero() {
			rows = append(rows, [2]string{"", fmt.Sprintf("%s has been creating a new one for %s", n.ID, output.Duration(now.Sub(n.Snapshotting)))})
		} else if n.SnapshotError != "" {
			rows = append(rows, [2]string{"", fmt.Sprintf("%s failed to create one: %s", n.ID, n.SnapshotError)})
		}
	}
	if s.Reach != nil {
		window := describe.Reach(s.Reach, now)
		if c.Retention != nil {
			window += "; " + describe.Retention(*c.Retention)
		}
		rows = append(rows, [2]string{"restore", window})
	}
	for _, gap := range s.Unreplayable {
		if s.Reach == nil || gap.Last >= s.Reach.Seq {
			rows = append(rows, [2]string{"restore", fmt.Sprintf("not to entries %d to %d, which a repair has superseded", gap.First, gap.Last)})
		}
	}
	if slices.ContainsFunc(s.Nodes, func(n admin.NodeStatus) bool { return n.Halted }) {
		rows = append(rows, [2]string{"restore", "may fail from the entry that cannot be applied, until the shard is repaired"})
	}
	if s.Scrub != nil {
		rows = append(rows, describe.ScrubRows("storage", *s.Scrub, now)...)
	}
	if s.Memory != nil {
		rows = append(rows, [2]string{"memory", describeMemory(s.Memory, now)})
	}
	if k := s.DataKey; k != nil {
		rows = append(rows, [2]string{"data key", fmt.Sprintf("%d, wrapped by %s, created %s", k.Generation, k.MasterKey, output.Age(k.Created, now))})
	}
	for _, n := range s.Nodes {
		if n.Encryption.Waits != "" {
			rows = append(rows, [2]string{"encryption", fmt.Sprintf("blocked on %s: %s", n.ID, n.Encryption.Waits)})
		}
	}
	if e := c.EtcdSpace; e != nil && c.Etcds == nil {
		rows = append(rows, [2]string{"etcd", describeSpace(e)})
	}
	if s.Missing != nil {
		rows = append(rows, [2]string{"missing", s.Missing.String()})
	}
	err := output.Details(w, rows)
	if err != nil || len(s.Nodes) == 0 {
		return err
	}
	lines := [][]string{{"NODE", "ROLE", "ADDRESS", "AZ", "APPLIED", "UP FOR", "VERSION"}}
	for _, n := range s.Nodes {
		if n.Role == etcdfence.RolePrimary && (s.Leader == nil || s.Leader.ID != n.ID) {
			n.Role = "deposed" // and has not been able to say so
		}
		lines = append(lines, []string{n.ID, n.Role, describe.Address(n.Address, n.TLSAddress), n.AZ, strconv.FormatUint(n.Applied, 10), output.Duration(now.Sub(n.Started)), n.Version})
	}
	fmt.Fprintln(w)
	return output.Table(w, lines)
}

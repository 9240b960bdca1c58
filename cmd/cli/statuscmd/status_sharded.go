package statuscmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/jobs/reshard"
)

// statusReport is what `redoubt status` prints.
type statusReport struct {
	*admin.Status
	Resharding *reshard.Unfinished `json:"resharding,omitempty"`
	Region     *regionReport       `json:"region,omitempty"`
	Mirrors    []mirrorReport      `json:"mirrors,omitempty"`
	Health     *wire.Health        `json:"health,omitempty"`
}

// addSample adds the flag that says how long status and doctor count commands.
func addSample(cmd *cobra.Command, sample *time.Duration) {
	cmd.Flags().DurationVar(sample, "sample", time.Second, "in a sharded cluster, how long to count commands to find hot slots; 0 disables it")
}

// addSharding adds the usage of the shards and an unfinished resharding, if the cluster is sharded.
func (r *statusReport) addSharding(ctx context.Context, c admin.Cluster, sample time.Duration) (err error) {
	if !r.Sharded() {
		return nil
	}
	if err = c.Measure(ctx, r.Status, sample); err == nil && r.Etcds.Err() == nil { // Inspect needs all shards
		r.Resharding, err = reshard.Open(reshard.Config{Etcd: c.Etcd, Cluster: c.Name, Logger: c.Logger}).Inspect(ctx)
	}
	return err
}

// shardingRows describe what concerns more than one shard.
func (r *statusReport) shardingRows(now time.Time) (rows [][2]string) {
	for _, e := range r.Etcds {
		rows = append(rows, [2]string{"etcd " + e.Name, describeEtcd(e)})
	}
	if !r.Unreachable.Empty() {
		rows = append(rows, [2]string{"unreachable", describe.Slots(r.Unreachable)})
	}
	if !r.Unowned.Empty() {
		rows = append(rows, [2]string{"no owner", describe.Slots(r.Unowned)})
	}
	if from := r.RestorableFrom; !from.IsZero() {
		rows = append(rows, [2]string{"restore", fmt.Sprintf("any moment since %s, %s", moment.Format(from), output.Age(from, now))})
	}
	if job := r.Resharding; job != nil {
		text := fmt.Sprintf("%s, started %s: %d of %d slots moved", describe.ReshardGoal(job.Goal), output.Age(job.Started, now), job.Slots, job.TotalSlots)
		switch {
		case job.Abandoned:
			text += "; no coordinator is running it, use `redoubt reshard --resume` or `--cancel`"
		case job.Waiting != "":
			text += "; waiting for " + job.Waiting
		}
		rows = append(rows, [2]string{"resharding", text})
	}
	for _, m := range r.Migrations {
		if m.Phase != etcdfence.MoveDone {
			rows = append(rows, [2]string{"migration", describeMigration(m)})
		}
	}
	return rows
}

func describeEtcd(e admin.Etcd) string {
	text := e.ShardList()
	if e.Draining {
		text += "; draining"
	}
	if e.Error != "" {
		text += fmt.Sprintf("; unavailable at %s: %s", strings.Join(e.Endpoints, ", "), e.Error)
	}
	if e.Space != nil {
		text += "; " + describeSpace(e.Space)
	}
	return text
}

func describeMigration(m admin.Migration) string {
	text := fmt.Sprintf("%s from shard %d to shard %d: %s", describe.Slots(m.Slots), m.Source, m.Target, m.Phase)
	if m.Phase == etcdfence.MoveCopying && m.TotalKeys > 0 {
		text += fmt.Sprintf(", %d of %d keys, %s of %s", m.Keys, m.TotalKeys, output.Size(m.Bytes), output.Size(m.TotalBytes))
	}
	if m.Attempts > 1 {
		text += fmt.Sprintf(", attempt %d", m.Attempts)
	}
	if stalled := time.Duration(m.StalledSeconds) * time.Second; stalled >= time.Minute && !m.Phase.Finished() {
		text += ", no progress for " + output.Duration(stalled)
	}
	if m.Waiting != "" {
		text += "; waiting: " + m.Waiting
	}
	if m.Reason != "" {
		text += "; " + m.Reason
	}
	return text
}

// usageRows describe the data and load of one shard.
func usageRows(s *admin.ShardStatus) [][2]string {
	u := s.Usage
	if s.UsageError != "" {
		return [][2]string{{"data", "unknown: " + s.UsageError}}
	} else if u == nil {
		return nil
	}
	data := output.Plural(u.Keys, "key", "keys") + ", " + output.Size(u.Bytes)
	if l := u.Largest; l != nil {
		data += fmt.Sprintf("; the largest slot is %d, with %s", l.Slot, output.Size(l.Bytes))
	}
	rows := [][2]string{{"data", data}}
	if u.Load != nil {
		var busiest []string
		for _, b := range u.Load.Busiest {
			busiest = append(busiest, fmt.Sprintf("%d (%.0f%%)", b.Slot, 100*b.CommandsPerSecond/u.Load.CommandsPerSecond))
		}
		load := fmt.Sprintf("%.0f commands/s", u.Load.CommandsPerSecond)
		if len(busiest) > 0 {
			load += "; busiest slots: " + strings.Join(busiest, ", ")
		}
		rows = append(rows, [2]string{"load", load})
	}
	return rows
}

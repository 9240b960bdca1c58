package exportcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/jobs/exporter"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// shardStatus is a row of --status.
type shardStatus struct {
	Shard   int           `json:"shard"`
	Stopped bool          `json:"writes_stopped"`
	Until   time.Time     `json:"until,omitzero"` // absent if the target may have been promoted
	Target  string        `json:"target,omitempty"`
	Lag     *exporter.Lag `json:"lag,omitempty"`
	Problem string        `json:"problem,omitempty"` // why the target is not ready for a switch
	// Protected are the promoted targets of all shards, for whose sake this shard refuses replicas.
	Protected []string `json:"protected,omitempty"`
}

func (o *options) printStatus(ctx context.Context, w io.Writer, c exporter.Cluster, shards []clusterlog.Shard) error {
	protected, err := c.Protected(ctx, shards)
	if err != nil {
		return err
	}
	var all []shardStatus
	rows := [][]string{{"SHARD", "WRITES", "TARGET", "LAG"}}
	for i, shard := range shards {
		stop, err := c.Stop(ctx, shard)
		if err != nil {
			return err
		}
		st := shardStatus{Shard: shard.Number, Stopped: stop != nil, Protected: protected}
		if stop.Committed() {
			st.Target = stop.Target
		} else if stop != nil {
			st.Until = time.UnixMilli(stop.Until).UTC()
		}
		if len(o.targets) > 0 && !stop.Committed() {
			st.Target = o.targets[i].Address
			if lag, err := c.Lag(ctx, shard, o.targets[i]); err != nil {
				st.Problem = err.Error()
			} else {
				st.Lag = &lag
			}
		}
		all, rows = append(all, st), append(rows, st.row())
	}
	if o.asJSON {
		return output.JSON(w, all)
	}
	if err := output.Table(w, rows); err != nil {
		return err
	}
	_, err = fmt.Fprint(w, protectionNotice(protected))
	return err
}

// protectionNotice returns a line about promoted targets, if there are any.
func protectionNotice(addresses []string) string {
	if len(addresses) == 0 {
		return ""
	}
	return fmt.Sprintf("Protected since a switch: %s. A replica can sync only after `redoubt export --allow-sync --to <its URL>`.\n",
		printable.Line(strings.Join(addresses, ", ")))
}

func (st shardStatus) row() []string {
	writes, lag := "not stopped", "-"
	if !st.Until.IsZero() {
		writes = "stopped until " + output.Time(st.Until)
	} else if st.Stopped {
		writes = "stopped for the promotion"
	}
	if st.Lag != nil {
		lag = fmt.Sprintf("%s, %d ms", output.Plural(st.Lag.Entries, "entry", "entries"), st.Lag.Millis)
	} else if st.Problem != "" {
		lag = "not ready: " + st.Problem
	}
	return []string{strconv.Itoa(st.Shard), writes, cmp.Or(st.Target, "-"), lag}
}

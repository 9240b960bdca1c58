package managed

import (
	"cmp"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/control/spec"
)

func clusterShardFlags(f *pflag.FlagSet) {
	f.Int("num-shards", 1, fmt.Sprintf("number of shards, up to %d; a change reshards online, and a standalone cluster also needs --cluster-mode enabled", spec.MaxShards))
	f.String("cluster-mode", "", "enabled or disabled; once enabled, applications need a cluster client and it cannot be disabled (default for a new cluster: enabled with more than one shard)")
}

// resharding describes the resharding in progress, or returns "".
func (s ClusterState) resharding() string {
	r := s.Resharding
	if r == nil {
		return ""
	}
	text := fmt.Sprintf("to %d shards", r.TargetShards)
	if r.TargetShards == 1 {
		text = "to 1 shard"
	}
	if r.SlotsTotal > 0 {
		text += fmt.Sprintf(", moved %d of %d slots (%s of %s)", r.SlotsMoved, r.SlotsTotal, output.Size(r.BytesMoved), output.Size(r.BytesTotal))
	}
	if r.WaitingFor != "" {
		text += ", waiting for " + r.WaitingFor
	}
	return text
}

// printShards lists the shards with the numbers that --shard takes.
func (s ClusterState) printShards(w io.Writer) error {
	if len(s.Shards) == 0 {
		return nil
	}
	rows := [][]string{{"SHARD", "NAME", "STATUS", "ETCD", "SLOTS"}}
	for _, shard := range s.Shards {
		rows = append(rows, []string{strconv.Itoa(shard.Number()), shard.Name, cmp.Or(string(shard.Status), "-"), cmp.Or(shard.Etcd, "-"), cmp.Or(shard.Slots, "-")})
	}
	fmt.Fprintln(w)
	return output.Table(w, rows)
}

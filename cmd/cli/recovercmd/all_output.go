package recovercmd

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/control/controlstate"
	"github.com/redoubtdb/redoubt/control/recoverall"
	"github.com/redoubtdb/redoubt/jobs/recovery"
)

func printPlan(w io.Writer, p *recoverall.Plan) {
	if c := p.Control; c != nil && c.Condition == controlstate.Current {
		fmt.Fprintln(w, "The control plane's state needs no recovery.")
	} else if c != nil {
		fmt.Fprintf(w, "The control plane's state (%s) will be restored from the copy saved %s, with %s, %s and %s.\n", c.Condition, output.Age(c.Saved, time.Now()),
			output.Plural(c.Users, "user", "users"), output.Plural(c.Tokens, "token", "tokens"), output.Plural(c.Snapshots, "snapshot", "snapshots"))
	}
	for _, c := range p.Clusters {
		if len(c.Shards) == 0 && c.Unmirrored {
			fmt.Fprintf(w, "Cluster %s cannot be recovered, and will get no nodes.\n", c.Name)
			continue
		} else if len(c.Shards) == 0 {
			fmt.Fprintf(w, "Cluster %s needs no recovery.\n", c.Name)
			continue
		}
		fmt.Fprintf(w, "Cluster %s will be recovered, with all that its running nodes hold:\n", c.Name)
		for _, s := range c.Shards {
			fmt.Fprintf(w, "  %v\n    stored    up to entry %d\n", s.Finding, s.Stored)
			if s.Reported > 0 {
				fmt.Fprintf(w, "    unsealed  up to entry %d, reported by %s\n", s.Reported, strings.Join(s.Nodes, ", "))
			}
			for _, text := range s.Differing {
				fmt.Fprintf(w, "    warning   %s\n", text)
			}
			if s.Owner != nil {
				fmt.Fprintf(w, "    owner     %v\n", s.Owner)
			}
		}
	}
	for _, note := range p.Notes {
		fmt.Fprintf(w, "Note: %s.\n", note)
	}
}

func printOutcomes(w io.Writer, all []recoverall.Outcome) {
	for _, c := range all {
		fmt.Fprintf(w, "\nRecovered cluster %s:\n", c.Cluster)
		for _, s := range c.Rescued {
			fmt.Fprintf(w, "  shard %d: %s from the memory of nodes", s.Shard, output.Plural(s.Entries, "entry", "entries"))
			if s.FromDisks > 0 {
				fmt.Fprintf(w, ", %d from etcd's disks", s.FromDisks)
			}
			for _, r := range c.Shards {
				if r.Shard == s.Shard && r.Digest != "" {
					fmt.Fprintf(w, "; %s, up to entry %d, written %s%s", output.Plural(r.Keys, "key", "keys"), r.Position.Seq, output.Time(r.EntryTime), describe.Aside(r.Aside))
				}
			}
			if fmt.Fprintln(w); s.Why != "" {
				fmt.Fprintf(w, "    %s loss: %s\n", s.Loss, s.Why)
			}
		}
		for _, line := range describe.RecoveredTopology(&c.Result, false) {
			fmt.Fprintln(w, " ", line)
		}
	}
}

func nextStep(p *recoverall.Plan) string {
	if p.Control != nil {
		return "The control plane is starting the nodes. `redoubt cluster ls` shows when the clusters are available."
	}
	return "Running nodes restart by themselves. Start any others."
}

// verdict sums up the losses of all shards in one line.
func verdict(all []recoverall.Outcome) (recovery.Loss, string) {
	shards := map[recovery.Loss][]string{}
	for _, c := range all {
		for _, s := range c.Rescued {
			shards[s.Loss] = append(shards[s.Loss], fmt.Sprintf("%s shard %d", c.Cluster, s.Shard))
		}
	}
	certain, possible := strings.Join(shards[recovery.CertainLoss], ", "), strings.Join(shards[recovery.PossibleLoss], ", ")
	switch {
	case certain != "" && possible != "":
		return recovery.CertainLoss, "Acknowledged writes were lost: " + certain + "; possibly also " + possible + "."
	case certain != "":
		return recovery.CertainLoss, "Acknowledged writes were lost: " + certain + "."
	case possible != "":
		return recovery.PossibleLoss, "Acknowledged writes may have been lost: " + possible + "."
	case len(all) == 0:
		return recovery.NoLoss, "No shard needed a recovery."
	}
	return recovery.NoLoss, "No acknowledged write was lost."
}

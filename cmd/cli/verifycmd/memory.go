package verifycmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

// memoryReport is the result for one shard. It has an Outcome or an Error.
type memoryReport struct {
	Shard     int             `json:"shard"`
	Error     string          `json:"error,omitempty"`
	Outcome   verdict.Outcome `json:"outcome,omitempty"`
	Summary   string          `json:"summary,omitempty"`
	Seq       uint64          `json:"seq,omitempty"`
	Nodes     []string        `json:"nodes,omitempty"` // the primary first
	Differing []string        `json:"differing_nodes,omitempty"`
	Absent    []string        `json:"absent,omitempty"`
	Keys      []differingKey  `json:"keys,omitempty"`
	MoreKeys  bool            `json:"more_keys,omitempty"`
	KeysError string          `json:"keys_error,omitempty"`
	Do        string          `json:"do,omitempty"`
}

type differingKey struct {
	Kind      string `json:"kind"` // key, library, index or alias
	DB        int    `json:"db"`
	Name      string `json:"name"` // quoted if necessary, as for redis-cli
	Truncated bool   `json:"truncated,omitempty"`
}

var kinds = map[int]string{0: "key", keyspace.TallyLibrary: "library", keyspace.TallyIndex: "index", keyspace.TallyAlias: "alias"}

// verifyMemory verifies the selected shards. A failure in one does not stop the others. Error: exit.ErrDamage.
func verifyMemory(cmd *cobra.Command, s *target.Session) (reports []memoryReport, failed error) {
	ctx, cancel := s.WhileRunning(cmd.Context())
	defer cancel()
	shards := []int{s.Shard}
	if t, err := s.Fence().Topology(ctx); err != nil {
		return nil, err
	} else if t != nil && !s.Select(target.AllUnlessFlag).Only {
		shards = t.Members()
	}
	p := output.NewProgress(cmd.ErrOrStderr(), "waiting for the primary")
	defer p.Done()
	for _, shard := range shards {
		v, err := s.Cluster().Shard(shard).VerifyMemory(ctx, func(text string) { p.Set("shard %d: %s", shard, text) })
		if err != nil {
			reports = append(reports, memoryReport{Shard: shard, Error: err.Error()})
			if failed = errors.Join(failed, fmt.Errorf("verify the memory of shard %d: %w", shard, err)); ctx.Err() != nil {
				break
			}
			continue
		}
		if reports = append(reports, describeVerdict(ctx, s.Conn.Cluster, shard, v, s.Keys.Shard(shard))); v.Differs() {
			failed = errors.Join(failed, fmt.Errorf("%w in the data of shard %d", exit.ErrDamage, shard))
		}
	}
	return reports, failed
}

func describeVerdict(ctx context.Context, cluster string, shard int, v *verdict.Verdict, ring *keyring.Ring) memoryReport {
	r := memoryReport{Shard: shard, Outcome: v.Outcome, Summary: v.Summary(), Seq: v.Seq, Absent: v.Absent}
	for _, n := range v.Nodes {
		if r.Nodes = append(r.Nodes, n.ID); n.Differs {
			r.Differing = append(r.Differing, n.ID)
		}
	}
	if !v.Differs() {
		return r
	}
	var named verdict.Named
	if err := v.Keys.Open(ctx, ring, &named); err != nil {
		r.KeysError = err.Error()
	}
	for _, k := range named.Keys {
		r.Keys = append(r.Keys, differingKey{Kind: kinds[min(k.DB, 0)], DB: max(k.DB, 0), Name: string(output.AppendArg(nil, k.Name)), Truncated: k.Truncated})
	}
	r.MoreKeys, r.Do = named.More, v.Advice(cluster, shard)
	return r
}

func printMemory(w io.Writer, reports []memoryReport) error {
	var b strings.Builder
	row := func(label, text string) { fmt.Fprintf(&b, "  %-9s %s\n", label, text) }
	for _, r := range reports {
		if r.Error != "" {
			continue
		}
		fmt.Fprintf(&b, "Shard %d at entry %d: %s.\n", r.Shard, r.Seq, r.Summary)
		row("nodes", strings.Join(r.Nodes, ", "))
		for _, why := range r.Absent {
			row("left out", why)
		}
		for _, k := range r.Keys {
			if k.Truncated {
				k.Name += "..."
			}
			if k.DB != 0 {
				k.Name += fmt.Sprintf(" in database %d", k.DB)
			}
			row(k.Kind, k.Name)
		}
		if r.MoreKeys {
			row("keys", "more differ than are named here")
		}
		if r.KeysError != "" {
			row("keys", "cannot read their names: "+r.KeysError)
		}
		if r.Do != "" {
			row("next", r.Do)
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

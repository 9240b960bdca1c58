package verifycmd

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

type acknowledgedGap struct {
	Shard int `json:"shard"`
	etcdfence.Gap
}

// acknowledgeGaps is verifyStorage, and then ends the warnings of the shards whose current data can be restored.
// The scrub has recorded their gaps in the bucket, so the restore window no longer includes them.
func acknowledgeGaps(cmd *cobra.Command, s *target.Session) (scrubbed []admin.Scrubbed, done []acknowledgedGap, failed error) {
	// The gaps are read first, so that none is acknowledged that the scrub cannot have seen.
	before, _, err := s.Cluster().Overview(cmd.Context())
	if err != nil {
		return nil, nil, err
	}
	scrubbed, failed = verifyStorage(cmd, s)

	for _, shard := range before.Shards {
		i := slices.IndexFunc(scrubbed, func(r admin.Scrubbed) bool { return r.Shard != nil && *r.Shard == shard.Shard })
		if shard.Gap == nil || i < 0 {
			continue
		}
		err := errors.New("no node could restart yet; see `redoubt status`")
		if !scrubbed[i].Critical() {
			err = s.Cluster().Shard(shard.Shard).Fence.AcknowledgeGap(cmd.Context(), *shard.Gap)
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("the gap of shard %d was not acknowledged: %w", shard.Shard, err))
			continue
		}
		done = append(done, acknowledgedGap{shard.Shard, *shard.Gap})
		s.RecordEvent(cmd, "LogGapAcknowledged", fmt.Sprintf("%s acknowledged the gap in the log of shard %d, between entries %d and %d",
			auditlog.LocalActor(), shard.Shard, shard.Gap.First, shard.Gap.Last))
	}
	return scrubbed, done, failed
}

func printAcknowledged(w io.Writer, gaps []acknowledgedGap) error {
	for _, g := range gaps {
		if _, err := fmt.Fprintf(w, "Acknowledged the gap in the log of shard %d, between entries %d and %d.\n", g.Shard, g.First, g.Last); err != nil {
			return err
		}
	}
	return nil
}

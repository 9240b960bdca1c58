// Package verifycmd is `redoubt verify`, which has a cluster check its own data now.
package verifycmd

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

// report is what --json prints.
type report struct {
	OK      bool             `json:"ok"`
	Memory  []memoryReport   `json:"memory,omitempty"`
	Storage []admin.Scrubbed `json:"storage,omitempty"`
	// Acknowledged is set by --acknowledge-gap.
	Acknowledged []acknowledgedGap `json:"acknowledged_gaps,omitempty"`
}

// New returns the command.
func New() *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify", Short: "Verify the data in memory, the bucket and its mirrors", Args: usage.NoArgs,
		Long: `Compares the primary, every replica and what storage would restore, at one log position,
and names the keys that differ. It covers all keys, function libraries and index
definitions, in one shard after the other unless --shard is given.

The nodes do the work while they serve, in up to a quarter of their time, and finish it
even if you interrupt the command. They also do it in the background, see verify-interval.

Before that, the command reads every snapshot and segment in the bucket and compares it
with its checksum, which needs no running node. Without --shard, it also waits until each
mirror has done the same. Findings are recorded, and nodes and mirrors then repair them.

After the bucket has lost part of a log, health warns with LogGap. --acknowledge-gap
verifies only storage, and ends that warning for each shard that a node could load again.
It records that in the audit log, and on a server as the event LogGapAcknowledged.

` + exit.Help,
		Example: "  redoubt verify\n  redoubt verify --cluster shop --json\n  redoubt verify --cluster shop --acknowledge-gap",
	}
	asJSON := output.AddJSONFlag(cmd)
	only := cmd.Flags().String("only", "", "verify only memory, or only storage")
	acknowledge := cmd.Flags().Bool("acknowledge-gap", false, "verify only storage, and end the warning about lost log entries")
	auditlog.ChangesDataWith(cmd, "acknowledge-gap")
	t := target.AddFlags(cmd)
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, _ []string) (err error) {
		var r report
		var storageErr error
		if *only != "" && *only != "memory" && *only != "storage" {
			return usage.Errorf(cmd, "--only must be memory or storage, not %q", *only)
		}
		if *acknowledge && *only == "memory" {
			return usage.Errorf(cmd, "--acknowledge-gap verifies storage: omit --only memory")
		}
		if _, err := s.State(cmd.Context()); err != nil {
			if t, _ := s.Fence().Topology(cmd.Context()); t == nil { // otherwise the shard may have been removed
				return err
			}
		}
		if *acknowledge {
			r.Storage, r.Acknowledged, storageErr = acknowledgeGaps(cmd, s)
		} else if *only != "memory" {
			r.Storage, storageErr = verifyStorage(cmd, s)
		}
		if *only != "storage" && !*acknowledge {
			r.Memory, err = verifyMemory(cmd, s)
		}
		err = errors.Join(err, storageErr)
		if r.OK = err == nil; *asJSON {
			return errors.Join(err, output.JSON(cmd.OutOrStdout(), r))
		}
		return errors.Join(err, printMemory(cmd.OutOrStdout(), r.Memory), printStorage(cmd.OutOrStdout(), r.Storage), printAcknowledged(cmd.OutOrStdout(), r.Acknowledged))
	})
	return cmd
}

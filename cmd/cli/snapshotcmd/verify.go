package snapshotcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

// VerifyResult is a snapshot that was verified, for --json.
type VerifyResult struct {
	Name   string              `json:"name"`
	OK     bool                `json:"ok"`
	Error  string              `json:"error,omitempty"`
	Shards []snapshot.Verified `json:"shards"`
	err    error
}

func newSnapshotVerify() *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify [NAME]", Short: "Verify snapshots against their manifests",
		Long: `Downloads the named snapshot, or all snapshots if no name is given, decodes every value
and compares it with its manifest: size, SHA-256, log position, number of keys, and the
digest of all keys and values. It checks every shard, whatever --shard says.

Without a name, the command also fails if a snapshot has disappeared that the log needs
or that the control plane lists, or if a copy has nothing left. It succeeds for a cluster
that has never needed a snapshot. To check for any other snapshot, give its name.

A deleted cluster's snapshot is verified only by name, and only against its checksums,
because the data keys were deleted with the cluster. For a copy that was made after the
deletion, add --checksums-only.

--replay also rebuilds the same data from the previous snapshot and the log between the
two, and compares the digests. It exits with 1 if it cannot, for example because that part
of the log has been cleaned up. Without a name, one replayed snapshot of each shard is
enough, since the oldest usually has no log before it. The replay needs memory for a
whole shard.

With --store but no --etcd, the command verifies what that store holds, such as a copy
made by "redoubt snapshot copy". It does not check the log head, and refuses --replay.

` + exit.Help,
		Example: "  redoubt snapshot verify first\n  redoubt snapshot verify --replay --json\n" +
			"  redoubt snapshot verify first --cluster shop --store s3://shop-archive/prod --encryption-key file:master.key",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return usage.Errorf(cmd, "%s takes one snapshot name, or none for all", cmd.CommandPath())
			}
			return nil
		},
	}
	replay := cmd.Flags().Bool("replay", false, "also rebuild the data from the log and compare the digests")
	checksumsOnly := cmd.Flags().Bool("checksums-only", false, "only compare the named snapshot's files with their SHA-256, which needs no key")
	asJSON := output.AddJSONFlag(cmd)
	t := target.AddFlags(cmd)
	t.Prepare = func(cmd *cobra.Command) error {
		if *checksumsOnly && (*replay || cmd.Flags().NArg() == 0) {
			return usage.Errorf(cmd, "--checksums-only needs the name of a snapshot, and cannot be combined with --replay")
		}
		t.EtcdOptional = t.Conn.Store != "" && len(t.Conn.Etcd) == 0
		return nil
	}
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, args []string) error {
		if s.Etcd == nil && *replay {
			return usage.Errorf(cmd, "--replay needs --etcd, because the log may continue there. A copy has no log, so verify it without --replay")
		} else if s.Etcd == nil {
			fmt.Fprintln(cmd.ErrOrStderr(), "Note: without --etcd, this verifies only what the store holds; the log head in etcd was not checked.")
		}
		names := args
		if len(names) == 0 {
			all, err := s.Repo().List(cmd.Context())
			if err != nil {
				return err
			}
			for _, sum := range all {
				names = append(names, sum.Name)
			}
			noteRetained(cmd.Context(), cmd.ErrOrStderr(), s)
			if len(all) == 0 {
				if err := s.RequireCluster(cmd.Context()); err != nil {
					return err
				}
			}
		} else if retained, err := followRetained(cmd.Context(), s, names[0]); err != nil {
			return err
		} else if retained && *replay {
			return usage.Errorf(cmd, "the log of snapshot %s was deleted with its cluster: omit --replay", names[0])
		} else if retained || *checksumsOnly {
			return verifyChecksums(cmd.Context(), cmd.OutOrStdout(), s, names[0], *asJSON)
		}
		p := output.NewProgress(cmd.ErrOrStderr(), "verifying")
		results, err := verifySnapshots(cmd.Context(), s, names, *replay, p)
		p.Done()
		if err != nil {
			return err
		}

		var missing error
		if len(args) == 0 {
			// A clean-up may have removed some since they were listed.
			results = slices.DeleteFunc(results, func(r VerifyResult) bool { return errors.Is(r.err, snapshot.ErrNotFound) })
			results, missing = addVanished(cmd.Context(), s, results)
		}

		if *asJSON {
			err = output.JSON(cmd.OutOrStdout(), results)
		} else {
			err = printVerified(cmd.OutOrStdout(), results)
		}
		for _, r := range results {
			err = errors.Join(err, r.err)
		}
		err = errors.Join(err, missing)
		if err == nil && *replay {
			return requireReplay(cmd.Context(), s, results, len(args) > 0)
		}
		if errors.Is(err, keyring.ErrLost) && s.Etcd == nil {
			// A missing key does not show that the cluster was deleted, so the weaker check is the user's choice.
			return fmt.Errorf("%w\nNote: a copy that was made after its cluster's deletion needs no data key. Verify it with --checksums-only", err)
		}
		return err
	})
	return cmd
}

// verifySnapshots verifies one after the other; what is found wrong with one is
// in its result, the error is for what keeps it from being looked at.
func verifySnapshots(ctx context.Context, s *target.Session, names []string, replay bool, p *output.Progress) ([]VerifyResult, error) {
	results := make([]VerifyResult, 0, len(names))
	heads, err := headsOf(ctx, s)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		done, err := s.Repo().Verify(ctx, name, snapshot.VerifyOptions{Replay: replay, Heads: heads, Progress: p.Snapshot})
		if err != nil && exit.Code(err) != exit.NotFound && !errors.Is(err, snapshot.ErrNewerFormat) {
			return nil, err
		}
		r := VerifyResult{Name: name, OK: err == nil, Shards: done, err: err}
		if err != nil {
			r.Error = err.Error()
		}
		results = append(results, r)
	}
	return results, nil
}

// requireReplay fails if --replay has not compared what it was asked to.
func requireReplay(ctx context.Context, s *target.Session, results []VerifyResult, named bool) error {
	if named {
		return checkReplayed(results, nil)
	}
	t, err := s.Fence().Topology(ctx)
	if err != nil {
		return err
	}
	// A removed shard stays in old snapshots after its log is gone, and no new snapshot could make up for that.
	return checkReplayed(results, snapshot.RemovedShards(t, s.History().Logs().Head))
}

// checkReplayed requires a replay, and one for each shard of the results that is not exempt.
func checkReplayed(results []VerifyResult, exempt map[int]snapshot.Head) error {
	const advice = "To check a replay, create a snapshot after further writes, and verify that one"
	var all []snapshot.Verified
	replayed := map[int]bool{}
	for _, r := range results {
		all = append(all, r.Shards...)
	}
	for _, v := range all {
		if v.ReplayedFrom != "" {
			replayed[v.Shard] = true
		}
	}
	for _, v := range all {
		if _, ok := exempt[v.Shard]; !ok && !replayed[v.Shard] {
			return fmt.Errorf("no damage was found, but shard %d was not replayed: %s\n%s", v.Shard, v.ReplaySkipped, advice)
		}
	}
	if len(replayed) == 0 {
		return fmt.Errorf("there is no snapshot to replay\n%s", advice)
	}
	return nil
}

func printVerified(w io.Writer, results []VerifyResult) error {
	if len(results) == 0 {
		_, err := fmt.Fprintln(w, "There are no snapshots to verify.")
		return err
	}
	for _, r := range results {
		if !r.OK {
			fmt.Fprintf(w, "%s: FAILED\n", r.Name)
			continue
		}
		for _, v := range r.Shards {
			fmt.Fprintf(w, "%s: ok, shard %d, %s up to entry %d, digest %s\n", r.Name, v.Shard, output.Plural(v.Keys, "key", "keys"), v.Position.Seq, v.Digest)
			if v.ReplayedFrom != "" {
				fmt.Fprintf(w, "  the same from %s and %s after it\n", v.ReplayedFrom, output.Plural(v.ReplayedEntries, "entry", "entries"))
			}
			if v.ReplaySkipped != "" {
				fmt.Fprintf(w, "  not replayed: %s\n", v.ReplaySkipped)
			}
		}
	}
	return nil
}

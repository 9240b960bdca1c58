package cli

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/internal/base/moment"
	"github.com/redoubtdb/redoubt/snapshot"
)

// addAt gives a command the flags that name an earlier state. Neither takes a value that would mean
// the present one by accident, as an empty variable does.
func addAt(cmd *cobra.Command, at *time.Time, seq *uint64) {
	both := errors.New("use only one of --at and --at-seq")
	cmd.Flags().Func("at", "restore to this `moment`, such as 2026-12-18T14:31:59Z or -10m: includes writes acknowledged before it and none sent after it", func(text string) (err error) {
		if *seq != 0 {
			return both
		}
		if *at, err = moment.Parse(text, time.Now()); err != nil {
			return err
		}
		if at.IsZero() {
			return errors.New("no log goes back that far")
		}
		echoMoment(cmd, "--at", text, *at)
		return nil
	})
	cmd.Flags().Func("at-seq", "restore up to and including this log `entry`, instead of --at", func(text string) (err error) {
		if !at.IsZero() {
			return both
		}
		if *seq, err = strconv.ParseUint(text, 10, 64); err != nil || *seq == 0 {
			return errors.New("must be an entry number; entries are numbered from 1 on")
		}
		return nil
	})
}

// describeReach says how far back one can go.
func describeReach(r *snapshot.Reach, now time.Time) string {
	return fmt.Sprintf("any moment since %v, %s", r, age(r.Time, now))
}

func printReach(w io.Writer, shard int, r *snapshot.Reach) error {
	_, err := fmt.Fprintf(w, "\nShard %d can be restored to %s.\n", shard, describeReach(r, time.Now()))
	return err
}

package flags

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/internal/text/moment"
)

// EchoMoment says on stderr how the value of a flag was understood, unless it was given in RFC 3339.
func EchoMoment(cmd *cobra.Command, flag, text string, t time.Time) {
	if echo := moment.Echo(text, t); echo != "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s %s.\n", flag, echo)
	}
}

// AddAt adds --at and --at-seq, which select an earlier state. Both reject values that would select the present by
// accident, such as an empty shell variable.
func AddAt(cmd *cobra.Command, at *time.Time, seq *uint64) {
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
		EchoMoment(cmd, "--at", text, *at)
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

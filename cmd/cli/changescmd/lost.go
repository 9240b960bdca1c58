package changescmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/jobs/changes"
)

// checkLost refuses the flags that apply only to the live log.
func (o *changesOptions) checkLost(given func(flag string) bool) error {
	if !o.lost && given("promotion") {
		return errors.New("--promotion needs --lost")
	}
	for _, flag := range []string{"from", "to", "deltas", "values", "snapshot", "position-file"} {
		if o.lost && given(flag) {
			return fmt.Errorf("--lost cannot be combined with --%s", flag)
		}
	}
	return nil
}

// printLost is `redoubt changes --lost`.
func (o *changesOptions) printLost(ctx context.Context, cmd *cobra.Command, source changeSource) error {
	o.format.fitTo(cmd.OutOrStdout())
	out, notes, count := bufio.NewWriter(cmd.OutOrStdout()), cmd.ErrOrStderr(), 0
	r, err := source.Lost(ctx, o.promotion, o.Options, func(c *changes.Change) error {
		count++
		return o.format.write(out, c)
	})
	if err := errors.Join(err, out.Flush()); err != nil {
		return err
	}
	o.format.explain(notes)
	fmt.Fprintf(notes, "Listed %s of promotion %d, set aside at %s.\n", output.Plural(count, "lost write", "lost writes"), r.Promotion, moment.Format(r.Time))
	for _, n := range r.Others {
		fmt.Fprintf(notes, "--promotion %d lists those of another promotion.\n", n)
	}
	if len(r.Gaps) > 0 {
		return fmt.Errorf("%w: the list is incomplete. It lacks:\n  %s", exit.ErrDamage, strings.Join(r.Gaps, "\n  "))
	}
	return nil
}

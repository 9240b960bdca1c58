package changescmd

import (
	"bufio"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/jobs/changes"
	"github.com/redoubtdb/redoubt/snapshot/logread"
)

// historyOptions are the flags of `redoubt history`.
type historyOptions struct {
	changes.HistoryOptions
	since   string
	format  changeFormat
	escaped bool
}

// NewHistory returns `redoubt history`.
func NewHistory() *cobra.Command {
	cmd := &cobra.Command{
		Use: "history KEY", Short: "Show when, how and by which client a key was changed",
		Long: `Prints the changes to a key that are still in the log, oldest first. Each line gives the
time, entry, database and effect, followed by the user, address and client name, or by
the cause for an expiry or eviction. FLUSHALL, FLUSHDB and SWAPDB are shown whether or
not the key existed at the time. Only segments that may contain the key are read.
In a sharded cluster, the history follows the key from shard to shard, and each entry
is shown as SHARD:ENTRY.
On a terminal, long values are shortened unless you pass --full or --json.

` + exit.Help,
		Example: `  redoubt history user:42
  redoubt history user:42 --since 2d --db 0 --json`,
		Args: usage.OneArg("key"),
	}
	var o historyOptions
	f := cmd.Flags()
	f.StringVar(&o.since, "since", "", "show changes since this time, such as 2d, yesterday or 2026-12-18T14:31:59Z (default: the whole retained log)")
	f.IntSliceVar(&o.DBs, "db", nil, "include only these databases")
	o.format.addFlags(f)
	f.BoolVar(&o.escaped, "escaped", false, `interpret escapes such as \x00 and \n in KEY`)
	t := target.AddFlagsWithAPI(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := o.check(args[0]); err != nil {
			return usage.Errorf(cmd, "%w", err)
		}
		if o.since != "" {
			flags.EchoMoment(cmd, "--since", o.since, o.Since)
		}
		return classChanges(cmd, target.Run(t, o.run)(cmd, args))
	}
	return cmd
}

// check completes the options.
func (o *historyOptions) check(key string) (err error) {
	if o.escaped {
		if key, err = strconv.Unquote(`"` + key + `"`); err != nil {
			return errors.New(`with --escaped, write a byte as \xff, a backslash as \\ and a quote as \"`)
		}
	}
	if o.Key = []byte(key); o.since == "" {
		return nil
	}
	now := time.Now()
	if o.Since, err = moment.Parse(o.since, now); err != nil {
		return fmt.Errorf("--since: %w", err)
	}
	if o.Since.After(now) {
		return fmt.Errorf("--since: %s is in the future: the current time is %s", moment.Format(o.Since), moment.Format(now))
	}
	return nil
}

func (o *historyOptions) run(cmd *cobra.Command, s *target.Session, _ []string) error {
	ctx, cancel := s.WhileRunning(cmd.Context())
	defer cancel()
	source, err := openSource(ctx, cmd, s)
	if err != nil {
		return err
	}
	p := output.NewProgress(cmd.ErrOrStderr(), "listing segments")
	wipe := sync.OnceFunc(p.Done)
	o.Progress = func(at logread.Searched) {
		p.Set("%d of %d segments checked, %d of %d read", at.Asked, at.Segments, at.Read, at.Matching)
	}
	var truncated []string
	o.Truncated = func(shard int, oldest uint64) {
		truncated = append(truncated, fmt.Sprintf("The log of shard %d before entry %d", shard, oldest))
	}
	o.format.fitTo(cmd.OutOrStdout())
	out, onTerminal, found := bufio.NewWriter(cmd.OutOrStdout()), output.IsTerminal(cmd.OutOrStdout()), 0
	existed := false // flushes and swaps are shown for any key
	searched, err := source.History(ctx, o.HistoryOptions, func(c *changes.Change) error {
		found++
		existed = existed || slices.ContainsFunc(c.Effects, func(e changes.Effect) bool { return len(e.Keys) > 0 })
		if onTerminal {
			wipe()
		}
		if err := o.format.write(out, c); err != nil || !onTerminal {
			return err
		}
		return out.Flush()
	})
	wipe()
	if err := errors.Join(err, out.Flush()); err != nil {
		return err
	}
	o.format.explain(cmd.ErrOrStderr())
	if found == 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "No changes to %s were found.\n", output.AppendArg(nil, o.Key))
	}
	if !existed && slices.Contains(o.Key, '*') {
		fmt.Fprintln(cmd.ErrOrStderr(), "This command takes one key. For a pattern, use `redoubt changes --from oldest --once --match PATTERN`.")
	}
	if searched.Oldest > 0 && truncated == nil {
		truncated = []string{fmt.Sprintf("The log before entry %d", searched.Oldest)}
	}
	for _, log := range truncated {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s is no longer retained; the nodes' --log-retention sets how long it is kept.\n", log)
	}
	return nil
}

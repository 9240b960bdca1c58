package devcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/importcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/jobs/importer"
	"github.com/redoubtdb/redoubt/jobs/importer/sink"
)

// followOptions is `redoubt dev --from`.
type followOptions struct {
	urls  []string
	login *importcmd.ServerOptions
	dev.Following
}

func addFollowFlags(cmd *cobra.Command) *followOptions {
	o := &followOptions{}
	cmd.Flags().StringArrayVar(&o.urls, "from", nil, "running server to copy and replicate from, as redis://[user:password@]host:port; for a Redis Cluster, any of its nodes")
	cmd.Flags().BoolVar(&o.Switch, "switch", false, "once the copy is complete, pause writes on the --from server and accept writes here")
	cmd.Flags().BoolVar(&o.WritersStopped, "writers-stopped", false, "with --switch: confirm that all writers are stopped, so the source is not paused")
	o.login = importcmd.AddServerFlags(cmd.Flags(), "from", "the source")
	return o
}

// check reads the flags. password is that of the source's redis.conf, for when no other is given.
func (o *followOptions) check(cmd *cobra.Command, c *dev.Config, password string) error {
	switch follows := len(o.urls) > 0; {
	case follows && (c.From.Dir != "" || len(c.Import) > 0):
		return usage.Errorf(cmd, "--from needs an empty cluster: remove --import and --from-dir")
	case follows && c.Pair.StandbyOf != "":
		return usage.Errorf(cmd, "a standby cannot import: remove --from or --standby-of")
	case o.WritersStopped && !o.Switch:
		return usage.Errorf(cmd, "--writers-stopped needs --switch")
	case !follows && o.Switch:
		return usage.Errorf(cmd, "--switch needs --from, the server to switch from")
	}
	c.Follows = len(o.urls) > 0
	for _, url := range o.urls {
		s, err := o.login.Server(cmd, url)
		if err != nil {
			return err
		}
		if s.User == "" && s.Password == "" {
			s.Password = password
		}
		o.Sources = append(o.Sources, s)
	}
	return nil
}

var switchoverAdvice = map[importer.Phase]string{
	importer.PhaseFollowing: "press Ctrl-C and start again with --switch.",
	importer.PhaseCopied:    "stop the writers, press Ctrl-C and start again with --switch --writers-stopped.",
}

// run replicates until the switchover, or until ctx is canceled. An error stops dev.
func (o *followOptions) run(ctx context.Context, cmd *cobra.Command, d *dev.Dev) error {
	if len(o.Sources) == 0 {
		return nil
	}
	out := cmd.OutOrStdout()
	fmt.Fprintln(out)
	line := output.NewProgress(cmd.ErrOrStderr(), "connecting")
	var last importer.Progress
	r, err := d.Follow(ctx, o.Following, func(p importer.Progress) {
		if p.Phase != last.Phase || p.Problem != last.Problem {
			line.Done()
			fmt.Fprintln(out, "Import:", printable.Line(p.String()))
			if how, ready := switchoverAdvice[p.Phase]; ready && p.Phase != last.Phase && !o.Switch {
				fmt.Fprintln(out, "Reads are served and writes are rejected. To cut over,", how)
			}
			line = output.NewProgress(cmd.ErrOrStderr(), "")
		}
		last = p
		line.Set("%s", p)
	})
	line.Done()
	switch {
	case err == nil:
		fmt.Fprintln(out, r)
	case ctx.Err() != nil:
	case errors.Is(err, importer.ErrNoImport):
		fmt.Fprintln(out, "The import into this directory has already ended: its data is kept, and --from is not followed.\nTo start a new import, use a different --dir.")
	case errors.Is(err, sink.ErrTakenOver):
		fmt.Fprintln(out, "Another importer has taken over: this process no longer replicates from --from.")
	case errors.Is(err, importer.ErrNotEmpty):
		return errors.New("--from: the directory already has data, which was not changed: start without --from, or use a different --dir")
	default:
		return fmt.Errorf("--from: %w", err)
	}
	return nil
}

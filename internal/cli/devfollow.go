package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/internal/app/dev"
	"github.com/redoubtdb/redoubt/internal/app/importer"
	"github.com/redoubtdb/redoubt/internal/app/importer/sink"
	"github.com/redoubtdb/redoubt/internal/base/printable"
)

// devFollow is `redoubt dev --from`.
type devFollow struct {
	urls  []string
	login *serverOptions
	dev.Following
}

func addDevFollow(cmd *cobra.Command) *devFollow {
	o := &devFollow{}
	cmd.Flags().StringArrayVar(&o.urls, "from", nil, "running server to copy and follow, redis://[user:password@]host:port; once for each shard")
	cmd.Flags().BoolVar(&o.Switch, "switch", false, "once the copy is whole, pause the writes of --from and take writes here")
	cmd.Flags().BoolVar(&o.WritersStopped, "writers-stopped", false, "with --switch: you have stopped all writers, so nothing is paused")
	o.login = addServerFlags(cmd.Flags(), "from", "the source")
	return o
}

// check reads the flags. password is that of the source's redis.conf, for when no other is given.
func (o *devFollow) check(cmd *cobra.Command, c *dev.Config, password string) error {
	switch follows := len(o.urls) > 0; {
	case follows && (c.From.Dir != "" || len(c.Import) > 0):
		return usagef(cmd, "--from needs an empty cluster: leave out --import and --from-dir")
	case o.WritersStopped && !o.Switch:
		return usagef(cmd, "--writers-stopped goes with --switch")
	case !follows && o.Switch:
		return usagef(cmd, "--switch needs --from, the server to switch from")
	}
	for _, url := range o.urls {
		s, err := o.login.server(cmd, url)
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

var howToSwitch = map[importer.Phase]string{
	importer.PhaseFollowing: "press Ctrl-C and start again with --switch.",
	importer.PhaseCopied:    "stop the writers, press Ctrl-C and start again with --switch --writers-stopped.",
}

// run follows until the switch, or until ctx ends. With an error dev is not what was asked for, and stops.
func (o *devFollow) run(ctx context.Context, cmd *cobra.Command, d *dev.Dev) error {
	if len(o.Sources) == 0 {
		return nil
	}
	out := cmd.OutOrStdout()
	fmt.Fprintln(out)
	line := newProgress(cmd.ErrOrStderr(), "connecting")
	var last importer.Progress
	r, err := d.Follow(ctx, o.Following, func(p importer.Progress) {
		if p.Phase != last.Phase || p.Problem != last.Problem {
			line.done()
			fmt.Fprintln(out, "Import:", printable.Line(p.String()))
			if how, ready := howToSwitch[p.Phase]; ready && p.Phase != last.Phase && !o.Switch {
				fmt.Fprintln(out, "Reads work, writes are refused. To move over,", how)
			}
			line = newProgress(cmd.ErrOrStderr(), "")
		}
		last = p
		line.set("%s", p)
	})
	line.done()
	switch {
	case err == nil:
		fmt.Fprintln(out, r)
	case ctx.Err() != nil:
	case errors.Is(err, importer.ErrNoImport):
		fmt.Fprintln(out, "The import into this directory has ended: its data stays, and --from is not followed.\nTo import anew, choose another --dir.")
	case errors.Is(err, sink.ErrTakenOver):
		fmt.Fprintln(out, "Another importer has taken over: --from is not followed from here any more.")
	case errors.Is(err, importer.ErrNotEmpty):
		return errors.New("--from: the directory has data, which stays as it is: start without --from, or choose another with --dir")
	default:
		return fmt.Errorf("--from: %w", err)
	}
	return nil
}

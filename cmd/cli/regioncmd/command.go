// Package regioncmd implements `redoubt standby`, `redoubt switchover` and `redoubt promote`.
package regioncmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/managed"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/jobs/switchover"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/s3segments"
)

// command is what the commands of this group share.
type command struct {
	*cobra.Command
	other   connect.Remote
	options switchover.Options
	asJSON  *bool
	verb    target.Verb
	managed func(managed.Call) error // the command through the control plane
	// check may refuse the direct route. It may be nil.
	check func(context.Context, *target.Session) error
}

func newCommand(cmd *cobra.Command) *command {
	cmd.Args, cmd.Long = usage.NoArgs, cmd.Long+"\n\n"+exit.Help
	return &command{Command: cmd, asJSON: output.AddJSONFlag(cmd)}
}

func (c *command) addGenerationFlag() {
	c.Flags().Uint64Var(&c.options.Generation, "if-generation", 0, "change nothing unless the pair is in this generation, which \"redoubt standby status\" shows")
}

// addOtherFlags adds the flags for the other region's bucket, which a control plane knows itself.
func (c *command) addOtherFlags(name string) {
	c.other.AddFlags(c.Flags(), name)
	c.verb.DirectFlags = append(c.verb.DirectFlags, name)
}

// runs completes the command.
func (c *command) runs(run func(context.Context, *switchover.Region) error) *cobra.Command {
	c.RunE = target.Run(target.AddVerbFlags(c.Command, c.verb), func(cmd *cobra.Command, s *target.Session, _ []string) error {
		if s.Sources.From["shard"] == flags.FromFlag {
			return usage.Errorf(cmd, "all shards of a cluster have the same role; omit --shard")
		}
		if s.API != nil {
			return c.managed(managed.For(cmd, s, managed.DefaultTimeout))
		}
		ctx, cancel := s.WhileRunning(cmd.Context())
		defer cancel()
		if c.check != nil {
			if err := c.check(ctx, s); err != nil {
				return err
			}
		}
		other, err := c.openOther(ctx, s)
		if err != nil {
			return err
		}
		if other != nil {
			defer other.Close()
		}
		return run(ctx, switchover.Open(switchover.Config{Cluster: s.History(), Other: other}))
	})
	return c.Command
}

// openOther returns nil if neither a flag nor a dev's directory names the other bucket.
func (c *command) openOther(ctx context.Context, s *target.Session) (*s3segments.Store, error) {
	if c.other.URL != "" {
		return c.other.Open(ctx, &s.Conn, s.Log)
	}
	if s.DevPID == 0 {
		return nil, nil
	}
	cfg, ok, err := dev.PeerStore(s.Dir)
	if !ok {
		return nil, err
	}
	return s3segments.OpenStore(ctx, cfg)
}

// request runs a request, and shows its progress.
func (c *command) request(ctx context.Context, do func(context.Context, switchover.Options) (*switchover.Status, error)) (*switchover.Status, error) {
	p := output.NewProgress(c.ErrOrStderr(), "reading the pair's state")
	defer p.Done()
	c.options.Progress = func(doing string) { p.Set("%s", doing) }
	return do(ctx, c.options)
}

// warn prints the findings about a standby, unless the output is JSON.
func (c *command) warn(found fitness.Findings) {
	if *c.asJSON {
		return
	}
	for _, f := range found {
		c.PrintErrln("Warning:", printable.Line(f.Message))
	}
}

// print writes a result as JSON or as a sentence.
func (c *command) print(result any, format string, args ...any) error {
	if *c.asJSON {
		return output.JSON(c.OutOrStdout(), result)
	}
	_, err := fmt.Fprintf(c.OutOrStdout(), format+"\n", args...)
	return err
}

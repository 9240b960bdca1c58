package exportcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/importcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/exporter"
	"github.com/redoubtdb/redoubt/jobs/importer"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

const shardedWarning = "Warning: each shard goes to its own standalone server. Cluster clients cannot use those, and `redoubt import` cannot bring them back.\n" +
	"To move to a Redis Cluster or a managed service, use the files of `redoubt snapshot create` instead."

// options holds the flags of `redoubt export`.
type options struct {
	serving serveOptions
	to      []string
	login   *importcmd.ServerOptions
	targets []importer.Server
	timeout time.Duration

	turn, cancel, resume, allow, status, asJSON, skipIndexes bool
}

// New returns `redoubt export`.
func New() *cobra.Command {
	cmd := &cobra.Command{
		Use: "export", Short: "Migrate to a running Redis or Valkey server",
		Long: `Serves Redis's replication protocol from the cluster's log, on one port per shard, until
it is interrupted. Send REPLICAOF to a Redis or Valkey server to make it follow, which
erases its data, or use "redis-cli --rdb". Either logs in as a user of the cluster who may
run PSYNC and read all keys. The export stops at data that the target cannot hold, and at
a resharding.

A sharded cluster ends in one standalone server per shard. Neither cluster clients nor
"redoubt import" accept those, so move to a Redis Cluster with a snapshot's files instead.

While the export runs, a second command with --switch performs the cutover. It checks the
target, stops the cluster's writes, waits for the last of them, compares the two sides and
promotes the target. Until the promotion, --timeout or --cancel resumes writes. After it,
only --resume-writes does. A switch needs a finalized upgrade to format level 15.
It refuses a target that lacks search indexes of the cluster, which are not exported.

After a switch, remove replicaof from the target's configuration. Exports of the cluster
refuse replicas from then on, so that a restart of the target cannot erase it. To start a
new export, run --allow-sync once with its --to.

` + exit.Help,
		Example: `  redoubt export --cluster shop --to redis://127.0.0.1:7000
  redoubt export --cluster shop --to redis://127.0.0.1:7000 --status
  redoubt export --cluster shop --to redis://127.0.0.1:7000 --switch`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 { // not repeated: it may be a URL with a password
				return usage.Errorf(cmd, "%s takes no arguments: specify the target with --to", cmd.CommandPath())
			}
			return nil
		},
	}
	o, f := new(options), cmd.Flags()
	f.StringArrayVar(&o.to, "to", nil, "target server, as redis[s]://[user:password@]host:port; repeat the flag for each shard, in order")
	f.BoolVar(&o.turn, "switch", false, "stop the cluster's writes, wait for the target, compare, and promote it")
	f.DurationVar(&o.timeout, "timeout", 30*time.Second, "with --switch: how long writes may be stopped before the promotion")
	f.BoolVar(&o.skipIndexes, "skip-indexes", false, "with --switch: continue although the target lacks search indexes of the cluster")
	f.BoolVar(&o.cancel, "cancel", false, "cancel a switch that has stopped writes, unless the target may have been promoted")
	f.BoolVar(&o.resume, "resume-writes", false, "resume writes even after a promotion; the target's writes are not copied back")
	f.BoolVar(&o.allow, "allow-sync", false, "after a switch: allow a new export to the server in --to, which erases its data")
	f.BoolVar(&o.status, "status", false, "show whether writes are stopped, and with --to, the target's lag")
	f.BoolVar(&o.asJSON, "json", false, "with --status: print JSON")
	o.serving.addFlags(f)
	o.login = importcmd.AddServerFlags(f, "to", "the target")
	t := target.AddFlags(cmd)
	t.Prepare = o.check
	cmd.RunE = target.Run(t, o.run)
	return cmd
}

// check validates the flags and parses the targets.
func (o *options) check(cmd *cobra.Command) error {
	actions := len(slices.DeleteFunc([]bool{o.turn, o.cancel, o.resume, o.allow, o.status}, func(set bool) bool { return !set }))
	switch serving := slices.IndexFunc(serveFlags, cmd.Flags().Changed); {
	case actions > 1:
		return usage.Errorf(cmd, "use only one of --switch, --cancel, --resume-writes, --allow-sync and --status")
	case actions > 0 && serving >= 0:
		return usage.Errorf(cmd, "--%s belongs to the command that serves the replicas: leave that running, and omit the flag here", serveFlags[serving])
	case o.turn && len(o.to) == 0:
		return usage.Errorf(cmd, "specify the server to promote, such as --to redis://new.example.com:6379")
	case o.allow && len(o.to) == 0:
		return usage.Errorf(cmd, "specify the server that may be erased, such as --to redis://new.example.com:6379")
	case !o.turn && cmd.Flags().Changed("timeout"):
		return usage.Errorf(cmd, "--timeout needs --switch")
	case !o.turn && o.skipIndexes:
		return usage.Errorf(cmd, "--skip-indexes needs --switch")
	case o.timeout < time.Second || o.timeout > time.Hour:
		return usage.Errorf(cmd, "--timeout must be between 1s and 1h")
	case o.asJSON && !o.status:
		return usage.Errorf(cmd, "--json needs --status")
	case len(o.to) > 0 && cmd.Flags().Changed("to-version"):
		return usage.Errorf(cmd, "--to asks the target for its version: omit --to-version")
	}
	for _, url := range o.to {
		s, err := o.login.Server(cmd, url)
		if err != nil {
			return err
		}
		o.targets = append(o.targets, s)
	}
	return o.serving.check(cmd)
}

func (o *options) run(cmd *cobra.Command, s *target.Session, _ []string) (err error) {
	ctx, cancel := s.WhileRunning(cmd.Context())
	defer cancel()
	serves := !o.turn && !o.cancel && !o.resume && !o.allow && !o.status
	if serves {
		if s.Log, err = output.NewLogger(cmd.ErrOrStderr(), "info", "text"); err != nil {
			return err
		}
	}
	nodes := observer.New(s.Fence())
	defer nodes.Close() // a registration that stays ends with its lease
	c := exporter.Cluster{Log: s.History(), Standalone: s.Shard, DialPrimary: func(ctx context.Context, shard clusterlog.Shard) (net.Conn, error) {
		return nodes.DialShard(ctx, shard.Fence, "export "+auditlog.LocalActor())
	}}
	shards, err := c.Shards(ctx)
	if len(shards) > 1 && (serves || o.turn) {
		cmd.PrintErrln(shardedWarning)
	}
	switch {
	case errors.Is(err, etcdfence.ErrNotInitialized):
		_, missing := s.State(ctx) // names the cluster
		return cmp.Or(missing, err)
	case err != nil:
		return err
	case len(shards) > 1 && s.Select(target.AllUnlessFlag).Only:
		return usage.Errorf(cmd, "an export covers all shards of a sharded cluster: omit --shard")
	case o.allow:
		return allowSync(ctx, cmd, c, shards, o.targets)
	case len(o.targets) > 0 && len(o.targets) != len(shards):
		return usage.Errorf(cmd, "the cluster has %s: give one --to for each, in order", output.Plural(len(shards), "shard", "shards"))
	case serves:
		return o.serving.run(ctx, cmd, s, nodes, c, shards, o.targets)
	case o.status:
		return o.printStatus(ctx, cmd.OutOrStdout(), c, shards)
	case o.turn:
		return runSwitch(ctx, cmd, exporter.Switch{Cluster: c, Shards: shards, Targets: o.targets, Timeout: o.timeout, SkipIndexes: o.skipIndexes})
	}
	if err = c.Resume(ctx, shards, o.resume); err == nil {
		_, err = fmt.Fprintln(cmd.OutOrStdout(), "No export stops the cluster's writes now.")
	}
	return err
}

func allowSync(ctx context.Context, cmd *cobra.Command, c exporter.Cluster, shards []clusterlog.Shard, targets []importer.Server) error {
	if err := c.AllowSync(ctx, shards, targets); err != nil {
		return err
	}
	for _, server := range targets {
		fmt.Fprintf(cmd.OutOrStdout(), "%v may sync now. Its data is erased as soon as it replicates from the export.\n", server)
	}
	return nil
}

func runSwitch(ctx context.Context, cmd *cobra.Command, s exporter.Switch) error {
	progress := log.New(cmd.ErrOrStderr(), "", 0)
	s.Progress = func(text string) { progress.Print(text) }
	r, err := s.Run(ctx)
	if err != nil {
		return fmt.Errorf("%v", err) // not wrapped: after an interrupt too, the text says whether writes are stopped
	}
	for _, note := range r.Notes {
		fmt.Fprintln(cmd.ErrOrStderr(), "Note:", note)
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "Switched in %v, with %s. Point your applications at the target, and stop the export.\n"+
		"Remove any replicaof line from the target's configuration, or it restarts as a read-only replica.\n"+
		"The cluster keeps its data, but refuses writes, and reads except on the reader port or after READONLY.\n"+
		"To release it, run `redoubt export --resume-writes`.\n", r.Stopped.Round(time.Millisecond), output.Plural(r.Keys, "key", "keys"))
	return err
}

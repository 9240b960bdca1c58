package importcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/managed"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/importer"
	"github.com/redoubtdb/redoubt/relay/observer"
)

// options holds the flags of `redoubt import`.
type options struct {
	config           importer.Config
	from             []string
	to               string
	source, target   *ServerOptions
	turn, end, abort bool

	// For an import that the control plane runs:
	background, status bool
	switchesOnly       bool // --switch without --from
	timeout            time.Duration
	asJSON             *bool
}

// New returns `redoubt import`.
func New() *cobra.Command {
	cmd := &cobra.Command{
		Use: "import", Short: "Migrate from a running Redis or Valkey server",
		Long: `Copies a running Redis or Valkey server into an empty cluster and then replicates its
writes, as a replica would. During the import, the cluster serves reads and rejects
writes. The source's data is not modified. You can stop or kill the command at any time:
when you run it again, it resumes or starts a new copy.

The source may be a Redis Cluster, and the target may have any number of shards.

With --switch, the command also performs the cutover. It waits until it has caught up,
pauses writes on the source, applies the last of them, compares the two sides, enables
writes on the cluster, and tells you when to point your applications at it. The source
then refuses writes, or holds them if it cannot be configured, until you release it with
the command that is printed.

If the source does not allow PSYNC, keys are copied with SCAN in two passes. That method
does not replicate writes, so the cutover requires --writers-stopped.

With --background, or with only a token, the control plane runs the import of a managed
cluster, so it continues after the command has exited. Follow it with --status, and
finish it with --switch, which then needs no --from.

To import files, use "redoubt snapshot import".

` + exit.Help,
		Example: `  redoubt import --from redis://old.example.com:6379 --switch
  redoubt import --from rediss://mover@old.example.com --from-password-file ./password --to shop --etcd http://10.0.1.5:2379
  redoubt import --from redis://any-cluster-node:6379 --to redis://shop.example.com:6379
  redoubt import --from redis://old.example.com:6379 --cluster shop --background
  redoubt import --cancel --cluster shop`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 { // not repeated: it may be a URL with a password
				return usage.Errorf(cmd, "%s takes no arguments: specify each server with --from, or pass files to `redoubt snapshot import`", cmd.CommandPath())
			}
			return nil
		},
	}
	o, f := new(options), cmd.Flags()
	f.StringArrayVar(&o.from, "from", nil, "source server, as redis[s]://[user:password@]host:port; for a Redis Cluster, any of its nodes, or repeat the flag for each shard")
	f.StringVar(&o.to, "to", "", "target cluster: its name, or a redis[s]:// URL of its primary or cluster endpoint (default: from --cluster or --dir)")
	f.BoolVar(&o.turn, "switch", false, "once caught up, pause writes on the source, compare, and enable writes on the cluster")
	f.DurationVar(&o.config.Pause, "pause", 0, "let the source accept writes again this long after the switch; they are not copied (default: never)")
	f.BoolVar(&o.config.WritersStopped, "writers-stopped", false, "with --switch: confirm that all writers are stopped, so the source is not paused")
	f.BoolVar(&o.config.Replace, "replace", false, "delete all data in the cluster and start over")
	f.BoolVar(&o.config.SkipUnsupported, "skip-unsupported", false, "skip and list unsupported data, such as module values")
	f.BoolVar(&o.config.SkipUnsupportedIndexes, "skip-unsupported-indexes", false, "skip and list search indexes that cannot be imported, but no keys")
	f.BoolVar(&o.config.Scan, "scan", false, "copy with SCAN without trying PSYNC")
	f.StringVar(&o.config.TempDir, "temp-dir", "", "directory that buffers received data until it is applied (default: the system's temporary directory)")
	f.BoolVar(&o.end, "end", false, "finish an import whose source is lost: keep the data received so far and enable writes")
	f.BoolVar(&o.abort, "cancel", false, "cancel an import: delete the data received so far and enable writes")
	f.BoolVar(&o.background, "background", false, "let the control plane run the import, and return once it has connected to the source")
	f.BoolVar(&o.status, "status", false, "show the phase, keys, throughput and lag of the control plane's import")
	f.DurationVar(&o.timeout, "timeout", managed.DefaultTimeout, "maximum time to wait for the control plane's import")
	o.asJSON = f.Bool("json", false, "print the control plane's import as JSON")
	o.source, o.target = AddServerFlags(f, "from", "the source"), AddServerFlags(f, "to", "the cluster")
	t := target.AddVerbFlags(cmd, o.verb())
	t.NoStore = true
	// In the place of the target's own: an import needs no master key, and with a URL no etcd.
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if err := t.Sources.Fill(cmd); err != nil {
			return err
		}
		o.switchesOnly = o.turn && len(o.from) == 0 && o.mayBeManaged(t)
		if err := o.check(cmd); err != nil || o.toURL() {
			return err
		}
		return o.resolve(cmd, t)
	}
	byName := target.Run(t, func(cmd *cobra.Command, s *target.Session, _ []string) error {
		if s.API != nil {
			return o.runManaged(cmd, s)
		}
		nodes := observer.New(s.Fence())
		defer nodes.Close() // a registration that stays ends with its lease
		if err := o.findTarget(cmd, s, nodes); err != nil {
			return err
		}
		ctx, cancel := s.WhileRunning(cmd.Context())
		defer cancel()
		return o.run(ctx, cmd)
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if !o.toURL() {
			return byName(cmd, args)
		}
		if o.config.Target, err = o.target.Server(cmd, o.to); err != nil {
			return err
		}
		return t.Audit.RunDirect(cmd, &t.Conn, func() error { return o.run(cmd.Context(), cmd) })
	}
	return cmd
}

// findTarget makes the session's cluster the target, with all of its shards.
func (o *options) findTarget(cmd *cobra.Command, s *target.Session, nodes *observer.Observer) error {
	ctx, fence := cmd.Context(), s.Fence().Cluster
	o.config.Target.Cluster = &importer.Cluster{Fence: fence, Standalone: s.Shard, Dial: func(ctx context.Context, shard int) (net.Conn, error) {
		return nodes.DialShard(ctx, s.On(shard).Fence(), "")
	}}
	topology, err := fence.Topology(ctx)
	if err != nil {
		return err
	}
	if topology == nil {
		_, err = s.State(ctx)
		return err
	}
	if (o.end || o.abort) && topology.Has(s.Shard) {
		// A shard with an import of its own cannot join until that has ended.
		slots, err := fence.Slots(ctx)
		if err != nil || slots[s.Shard] == nil {
			o.config.Target = importer.Server{Address: s.Conn.Cluster, Dial: nodes.DialImport}
			return err
		}
	}
	if s.Select(target.AllUnlessFlag).Only && len(topology.Members()) > 1 {
		return usage.Errorf(cmd, "an import covers all shards of a sharded cluster: omit --shard")
	}
	return nil
}

func (o *options) toURL() bool { return strings.ContainsAny(o.to, ":@") }

// check validates the flags and parses the sources.
func (o *options) check(cmd *cobra.Command) error {
	ending := o.end || o.abort
	switch {
	case o.end && o.abort || ending && (o.turn || o.config.Replace):
		return usage.Errorf(cmd, "--end and --cancel cannot be combined with each other, or with --switch or --replace")
	case o.status && (ending || o.turn || o.background || len(o.from) > 0):
		return usage.Errorf(cmd, "--status changes nothing: omit --from, --background, --switch, --end and --cancel")
	case o.background && (ending || o.turn):
		return usage.Errorf(cmd, "--background only starts an import: run --switch, --end or --cancel afterwards")
	case o.toURL() && slices.ContainsFunc(o.verb().APIFlags, cmd.Flags().Changed):
		return usage.Errorf(cmd, "the control plane's import needs the cluster's name instead of a URL in --to")
	case o.timeout <= 0:
		return usage.Errorf(cmd, "--timeout must be greater than 0")
	case o.switchesOnly && slices.ContainsFunc(o.verb().DirectFlags, cmd.Flags().Changed),
		!ending && !o.status && !o.switchesOnly && len(o.from) == 0:
		return usage.Errorf(cmd, "specify the source, such as --from redis://old.example.com:6379")
	case !o.turn && (o.config.WritersStopped || cmd.Flags().Changed("pause")):
		return usage.Errorf(cmd, "--writers-stopped and --pause need --switch")
	case !o.toURL() && (o.target.user+o.target.passwordFile != "" || o.target.wantsTLS()):
		return usage.Errorf(cmd, "credentials and certificates for the cluster need a URL in --to; a cluster given by name is accessed with your etcd permissions")
	case cmd.Flags().Changed("pause") && o.config.Pause < importer.MinPause:
		return usage.Errorf(cmd, "--pause must be at least %v", importer.MinPause)
	}
	for _, url := range o.from {
		if strings.Count(url, "://") > 1 {
			return usage.Errorf(cmd, "--from takes one URL: repeat the flag for each shard")
		}
		s, err := o.source.Server(cmd, url)
		if err != nil {
			return err
		}
		o.config.Sources = append(o.config.Sources, s)
	}
	return nil
}

// resolve finds the control plane or etcd as other commands do, and there the cluster that --to names.
func (o *options) resolve(cmd *cobra.Command, t *target.Target) error {
	if o.to != "" {
		if err := etcdfence.CheckName(o.to); err != nil {
			return usage.Errorf(cmd, "--to: %w", err)
		}
		if t.Sources.From["cluster"] == flags.FromFlag && t.Conn.Cluster != o.to {
			return usage.Errorf(cmd, "--to and --cluster name different clusters: use only one")
		}
		t.Conn.Cluster = o.to
	}
	if err := t.Route(cmd, nil); err != nil || t.API != nil {
		return err
	}
	err := t.Resolve(cmd)
	t.Conn.Cluster = cmp.Or(o.to, t.Conn.Cluster) // a dev's etcd may have others beside its own
	return err
}

func (o *options) run(ctx context.Context, cmd *cobra.Command) error {
	if o.end || o.abort {
		if err := importer.End(ctx, o.config.Target, o.abort); err != nil {
			return err
		}
		return o.printEnded(cmd)
	}
	if o.turn {
		now := make(chan struct{})
		close(now)
		o.config.Switch = now
	}
	d := &progressDisplay{w: cmd.ErrOrStderr()}
	o.config.Progress, o.config.Logger = d.progress, slog.New(d)
	result, err := importer.Run(ctx, o.config)
	d.clearLine()
	if err == nil {
		_, err = fmt.Fprintln(cmd.OutOrStdout(), result)
	} else if !d.shown.IsZero() && !errors.Is(err, importer.ErrNoImport) {
		fmt.Fprintln(d.w, "The cluster rejects writes while an import is in progress. Run this command again to resume, with --switch to finish, or with --cancel to delete the copied data. "+
			"If the source is lost, --end keeps a complete copy and accepts writes.")
	}
	return err
}

const endedText = "The import has ended. The cluster accepts writes, but lacks any data that had not arrived from the source."

// printEnded reports a successful importer.End, which fails if the cluster has no import.
func (o *options) printEnded(cmd *cobra.Command) error {
	text := endedText
	if o.abort {
		text = "The import was aborted. The cluster is empty and accepts writes."
	}
	_, err := fmt.Fprintln(cmd.OutOrStdout(), text)
	return err
}

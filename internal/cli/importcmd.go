package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/importer"
	"github.com/redoubtdb/redoubt/node/observer"
)

// liveImport is the command line of `redoubt import`.
type liveImport struct {
	config           importer.Config
	from             []string
	to               string
	source, target   *serverOptions
	turn, end, abort bool
}

func newLiveImport() *cobra.Command {
	cmd := &cobra.Command{
		Use: "import", Short: "Move in from a running Redis or Valkey",
		Long: `Copies a running Redis or Valkey into an empty cluster and follows its writes, as a
replica does. Meanwhile the cluster answers reads and refuses writes. Nothing is
changed at the source. The command may be stopped or killed at any time: run again,
it goes on or copies anew.

With --switch it waits until it has caught up, pauses the source's writes, applies
the last of them, compares, opens the cluster, and says that applications may turn.

Where the source bars PSYNC, keys are copied by SCAN in two passes. That does not
follow writes, so the switch needs --writers-stopped.

For files there is "redoubt snapshot import".

` + exitHelp,
		Example: `  redoubt import --from redis://old.example.com:6379 --switch
  redoubt import --from rediss://mover@old.example.com --from-password-file ./password --to shop --etcd http://10.0.1.5:2379
  redoubt import --from redis://shard-1:6379 --from redis://shard-2:6379 --to redis://shop.example.com:6379
  redoubt import --abort --config node.yaml`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 { // not repeated: it may be a URL with a password
				return usagef(cmd, "%s takes no arguments: name each server by --from, and give files to `redoubt snapshot import`", cmd.CommandPath())
			}
			return nil
		},
	}
	o, f := new(liveImport), cmd.Flags()
	f.StringArrayVar(&o.from, "from", nil, "the source, as redis[s]://[user:password@]host:port; once for each shard of a Redis Cluster")
	f.StringVar(&o.to, "to", "", "the cluster: its name, or a redis[s]:// URL that leads to its primary (default: that of --cluster or --dir)")
	f.BoolVar(&o.turn, "switch", false, "once caught up, pause the source's writes, compare, and open the cluster")
	f.DurationVar(&o.config.Pause, "pause", importer.DefaultPause, "how long the source's writes stay paused after the switch")
	f.BoolVar(&o.config.WritersStopped, "writers-stopped", false, "with --switch: you have stopped all writers, so nothing is paused")
	f.BoolVar(&o.config.Replace, "replace", false, "drop all that the cluster has, and begin anew")
	f.BoolVar(&o.config.SkipUnsupported, "skip-unsupported", false, "leave out what has no equivalent, such as modules' values, and list it")
	f.BoolVar(&o.config.Scan, "scan", false, "copy by SCAN without trying PSYNC")
	f.StringVar(&o.config.TempDir, "temp-dir", "", "directory for what has arrived and is not applied yet (default: the system's)")
	f.BoolVar(&o.end, "end", false, "end an import whose source is gone: open the cluster with what has arrived")
	f.BoolVar(&o.abort, "abort", false, "give an import up: drop what has arrived and open the cluster, empty")
	o.source, o.target = addServerFlags(f, "from", "the source"), addServerFlags(f, "to", "the cluster")
	t := addTarget(cmd)
	t.noStore = true
	// In the place of the target's own: an import needs no master key, and with a URL no etcd.
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if err := o.check(cmd); err != nil {
			return err
		}
		if err := t.sources.fill(cmd); err != nil || o.toURL() {
			return err
		}
		return o.resolve(cmd, t)
	}
	byName := withTarget(t, func(cmd *cobra.Command, s *session, _ []string) error {
		if _, err := s.state(cmd.Context()); err != nil {
			return err
		}
		nodes := observer.New(s.fence())
		defer nodes.Close() // a registration that stays ends with its lease
		o.config.Target = importer.Server{Address: s.conn.cluster, Dial: nodes.DialImport}
		ctx, cancel := s.whileRunning(cmd.Context())
		defer cancel()
		return o.run(ctx, cmd)
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if !o.toURL() {
			return byName(cmd, args)
		}
		if o.config.Target, err = o.target.server(cmd, o.to); err != nil {
			return err
		}
		return t.audit.direct(cmd, &t.conn, func() error { return o.run(cmd.Context(), cmd) })
	}
	return cmd
}

func (o *liveImport) toURL() bool { return strings.ContainsAny(o.to, ":@") }

// check judges the flags and reads the sources.
func (o *liveImport) check(cmd *cobra.Command) error {
	ending := o.end || o.abort
	switch {
	case o.end && o.abort || ending && (o.turn || o.config.Replace):
		return usagef(cmd, "--end and --abort go neither together nor with --switch or --replace")
	case !ending && len(o.from) == 0:
		return usagef(cmd, "name the source, as in --from redis://old.example.com:6379")
	case !o.turn && (o.config.WritersStopped || cmd.Flags().Changed("pause")):
		return usagef(cmd, "--writers-stopped and --pause need --switch")
	case !o.toURL() && (o.target.user+o.target.passwordFile != "" || o.target.wantsTLS()):
		return usagef(cmd, "a login and certificates for the cluster go with a URL in --to; by its name it is reached with the rights that you have in etcd")
	case o.config.Pause < importer.MinPause:
		return usagef(cmd, "--pause must be at least %v", importer.MinPause)
	}
	for _, url := range o.from {
		if strings.Count(url, "://") > 1 {
			return usagef(cmd, "--from takes one URL: give the flag once for each shard")
		}
		s, err := o.source.server(cmd, url)
		if err != nil {
			return err
		}
		o.config.Sources = append(o.config.Sources, s)
	}
	return nil
}

// resolve finds etcd as other commands do, and in it the cluster that --to names.
func (o *liveImport) resolve(cmd *cobra.Command, t *target) error {
	if o.to == "" {
		return t.resolve(cmd)
	}
	if err := etcdfence.CheckName(o.to); err != nil {
		return usagef(cmd, "--to: %w", err)
	}
	if t.sources.from["cluster"] == fromFlag && t.conn.cluster != o.to {
		return usagef(cmd, "--to and --cluster name different clusters: give one")
	}
	t.conn.cluster = o.to
	err := t.resolve(cmd)
	t.conn.cluster = o.to // a dev's etcd may have others beside its own
	return err
}

func (o *liveImport) run(ctx context.Context, cmd *cobra.Command) error {
	if o.end || o.abort {
		if err := importer.End(ctx, o.config.Target, o.abort); err != nil {
			return err
		}
		text := "The import has ended. The cluster takes writes, and lacks whatever had not arrived from the source."
		if o.abort {
			text = "The import is given up. The cluster is empty and takes writes."
		}
		_, err := fmt.Fprintln(cmd.OutOrStdout(), text)
		return err
	}
	if o.turn {
		now := make(chan struct{})
		close(now)
		o.config.Switch = now
	}
	d := &importDisplay{w: cmd.ErrOrStderr()}
	o.config.Progress, o.config.Logger = d.progress, slog.New(d)
	result, err := importer.Run(ctx, o.config)
	d.wipe()
	if err == nil {
		_, err = fmt.Fprintln(cmd.OutOrStdout(), result)
	} else if !d.shown.IsZero() && !errors.Is(err, importer.ErrNoImport) {
		fmt.Fprintln(d.w, "While an import is under way the cluster takes no writes. Run this again to go on, with --switch to finish, or with --abort to give it up.")
	}
	return err
}

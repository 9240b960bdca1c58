package mirrorcmd

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/daemon"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/region/mirror"
)

const help = `Continuously copies a cluster's segments, snapshots, wrapped data keys, users and
parameters to a second bucket, together with the control plane's state. The cluster never
waits for it. It starts at the newest snapshot, verifies everything without the master
key, and resumes on any machine. With --encryption-key it also encrypts the users'
password hashes. Users in a node's own files are not copied.

The mirror has its own retention: deletions of segments and snapshots are not copied.
Removed users, passwords and tokens are. "redoubt status" shows the lag. A node's
--config file can only lengthen the retention. The mirror's own file, which has "to" and
no keys that only a node uses, can set every flag but --once and --forget.

To recover from the mirror, run "redoubt recover" with an empty etcd and the mirror as
--store. For a pair of regions ("redoubt standby"), run this command in both, each with
the other's bucket. It copies in whichever direction the roles require.

`

type options struct {
	to     connect.Remote
	config mirror.Config

	once, forget        bool
	metrics             daemon.Metrics
	logLevel, logFormat string
}

// New returns `redoubt mirror`.
func New() *cobra.Command {
	cmd := &cobra.Command{
		Use: "mirror", Short: "Continuously copy a cluster to another bucket or region", Long: help + exit.Help,
		Example: `  redoubt mirror --config node.yaml --to s3://shop-dr/prod --to-region eu-west-1
  redoubt mirror --to s3://backup/dev --to-endpoint https://s3.example.com --to-profile backup --once`,
		Args: usage.NoArgs,
	}
	o := &options{config: mirror.Config{Retention: mirror.DefaultRetention, CheckStore: true}}
	o.addFlags(cmd.Flags())
	t := target.AddFlags(cmd)
	t.Sources.Names = append(t.Sources.Names, "log-level", "log-format", "keep", "backup-retention", "temp-dir", flags.Retention)
	t.Prepare = func(cmd *cobra.Command) error {
		o.keepRetention(cmd, t.Sources)
		return nil
	}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Name == "to" || strings.HasPrefix(f.Name, "to-") {
			t.Sources.Names = append(t.Sources.Names, f.Name)
		}
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if t.Log, err = output.NewLogger(cmd.ErrOrStderr(), o.logLevel, o.logFormat); err == nil {
			err = o.check(t)
		}
		if err != nil {
			return usage.Errorf(cmd, "%w", err)
		}
		return target.Run(t, o.run)(cmd, args)
	}
	return cmd
}

func (o *options) addFlags(set *pflag.FlagSet) {
	o.to.AddFlags(set, "to")
	r := &o.config.Retention
	set.IntVar(&r.Keep, "keep", r.Keep, "number of each shard's newest snapshots that the mirror keeps; 0 disables its clean-up")
	flags.AddRetention(set, &r.Log)
	set.Var(flags.Days(&r.Backups), "backup-retention", "how long the mirror keeps named snapshots and those of all shards; 0 means no limit")
	set.StringVar(&o.config.TempDir, "temp-dir", "", "directory that holds a snapshot's file until it is uploaded (default: the system's temporary directory)")
	set.BoolVar(&o.once, "once", false, "copy what is sealed now, and exit")
	set.BoolVar(&o.forget, "forget", false, "remove a stopped mirror from the status and the metrics, and exit; its objects stay")
	o.metrics.AddFlags(set, "address for /metrics and /healthz")
	set.StringVar(&o.logLevel, "log-level", "info", "log level: debug, info, warn or error")
	set.StringVar(&o.logFormat, "log-format", "text", "log format: text or json")
}

// keepRetention keeps a node's log-retention from shortening the mirror's, which is meant to outlast it.
func (o *options) keepRetention(cmd *cobra.Command, src *flags.Sources) {
	from, window := src.From[flags.Retention], &o.config.Retention.Log.For
	if shared := from == flags.FromEnv || from == flags.FromFile && !src.OwnFile; shared && *window < mirror.DefaultRetention.Log.For {
		*window = mirror.DefaultRetention.Log.For
		cmd.PrintErrf("Note: %s is taken as a node's setting, and the mirror keeps %v; to shorten that, use --%[1]s\n", flags.Retention, flags.Days(window))
	}
}

func (o *options) check(t *target.Target) error {
	switch {
	case o.to.URL == "":
		return errors.New("specify the other bucket with --to s3://bucket/prefix")
	case o.config.Retention.Keep < 0:
		return errors.New("--keep must not be negative")
	case o.once && o.forget:
		return errors.New("--once and --forget cannot be combined")
	case t.Sources.From["shard"] == flags.FromFlag:
		return errors.New("a mirror copies all shards: omit --shard")
	}
	return nil
}

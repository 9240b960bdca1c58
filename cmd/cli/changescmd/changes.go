package changescmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/jobs/changes"
	"github.com/redoubtdb/redoubt/jobs/changes/postgres"
	"github.com/redoubtdb/redoubt/jobs/changes/webhook"
	"github.com/redoubtdb/redoubt/snapshot/logread"
)

// webhookSecretEnv has the secret where no file does. It is no flag, which others on the machine could read.
const webhookSecretEnv = "REDOUBT_WEBHOOK_SECRET"

// changesOptions are the flags of `redoubt changes`.
type changesOptions struct {
	changes.Options
	from, to, table          string
	positionFile, secretFile string
	logLevel, logFormat      string
	maxValue                 bytesize.Size
	format                   changeFormat
	plain, lost              bool
	promotion                uint64
}

// NewChanges returns `redoubt changes`.
func NewChanges() *cobra.Command {
	cmd := &cobra.Command{
		Use: "changes", Short: "Stream changes (change data capture) to stdout, PostgreSQL or a webhook",
		Long: `Change data capture (CDC): continuously prints every committed change, in order, with
the client that made it. Changes that were made atomically stay together. The command
reads from object storage and etcd and puts no load on the nodes.

--to postgres://... writes each change to a table exactly once and stores its position
in the same database. --to https://... posts signed batches with at-least-once delivery.
If a position is stored, the command resumes from it; --from and --snapshot apply only
to the first run.

--deltas adds the fields, elements or bytes that each command changed. --values instead
repeats the whole value of a key at every change, so use it only for small values. Both
flags keep the keys that --match and --db select in memory. --snapshot sorts the keys in
temporary files instead. With a token or on a server, the control plane does this work,
within its --changes-memory.

In a sharded cluster, the command reads all shards and keeps each key's changes in order
while slots move. --from then takes now, a time or a position, and oldest as long as no
part of the log has been deleted.

A stream ends with code 3 at a repair that has replaced the data, because no change
describes that. Start over with --snapshot, and a new table or position file.

--lost lists the writes that "redoubt promote" has lost, shard by shard, and exits. Run it
in the former primary region once that has rejoined. If the list is incomplete, the
command names the missing log entries and exits with code 3.

` + exit.Help,
		Example: `  redoubt changes --match 'user:*' --deltas
  redoubt changes --from -10m --once --json
  redoubt changes --lost
  redoubt changes --snapshot --to postgres://app@localhost/shop
  redoubt changes --to https://example.com/hook --webhook-secret-file secret --position-file position`,
		Args: usage.NoArgs,
	}
	o := changesOptions{maxValue: changes.DefaultMaxValue}
	f := cmd.Flags()
	f.StringVar(&o.from, "from", "now", "where to start: now, oldest, an entry number, a time (2026-12-18T14:31:59Z, -10m), or a position to resume after")
	f.StringArrayVar(&o.Match, "match", nil, "include only keys that match this pattern; can be repeated")
	f.IntSliceVar(&o.DBs, "db", nil, "include only these databases")
	f.BoolVar(&o.Deltas, "deltas", false, "include the parts of each key that changed")
	f.BoolVar(&o.Values, "values", false, "include each key's whole value after every change")
	f.Var(&o.maxValue, "max-value", "omit values that use more memory than this")
	f.BoolVar(&o.Snapshot, "snapshot", false, "start with a snapshot of all keys that exist at --from")
	f.BoolVar(&o.Once, "once", false, "exit at the current end of the log")
	f.BoolVar(&o.lost, "lost", false, "list the writes that were lost when another region was promoted")
	f.Uint64Var(&o.promotion, "promotion", 0, "with --lost: the number of the promotion (default: the latest)")
	o.format.addFlags(f)
	f.StringVar(&o.positionFile, "position-file", "", "file that stores the position between runs")
	f.StringVar(&o.to, "to", "", "send to postgres://... or https://... instead of printing")
	f.StringVar(&o.table, "table", postgres.DefaultTable, "PostgreSQL table, created if it does not exist")
	f.StringVar(&o.secretFile, "webhook-secret-file", "", "file with the secret that signs requests (default: $"+webhookSecretEnv+")")
	f.BoolVar(&o.plain, "webhook-plain", false, "allow plain http:// to a remote host")
	f.StringVar(&o.logLevel, "log-level", "info", "log level: debug, info, warn or error")
	f.StringVar(&o.logFormat, "log-format", "text", "log format: text or json")
	t := target.AddFlagsWithAPI(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if t.Log, err = output.NewLogger(cmd.ErrOrStderr(), o.logLevel, o.logFormat); err == nil {
			err = o.check(cmd.Flags().Changed)
		}
		if err != nil {
			return usage.Errorf(cmd, "%w", err)
		}
		return classChanges(cmd, target.Run(t, o.run)(cmd, args))
	}
	return cmd
}

func (o *changesOptions) toPostgres() bool {
	return strings.HasPrefix(o.to, "postgres://") || strings.HasPrefix(o.to, "postgresql://")
}

func (o *changesOptions) toWebhook() bool {
	return strings.HasPrefix(o.to, "https://") || strings.HasPrefix(o.to, "http://")
}

// check completes the options, and refuses flags that would do nothing.
func (o *changesOptions) check(given func(flag string) bool) (err error) {
	if err := o.checkLost(given); err != nil {
		return err
	}
	if o.From, err = changes.ParseStart(o.from, time.Now()); err != nil {
		return fmt.Errorf("--from: %w", err)
	}
	switch o.MaxValue = int64(o.maxValue); {
	case given("to") && !o.toPostgres() && !o.toWebhook():
		return errors.New("--to must be a URL that begins with postgres:// or https://")
	case o.to != "" && o.format.json:
		return errors.New("--json applies only to printed output and cannot be combined with --to")
	case o.to != "" && o.format.full:
		return errors.New("--full applies only to printed output and cannot be combined with --to")
	case o.Values && o.Deltas:
		return errors.New("use only one of --values and --deltas")
	case o.toPostgres() && o.positionFile != "":
		return errors.New("--position-file cannot be used with PostgreSQL, which stores the position itself")
	case o.toWebhook() && o.positionFile == "":
		return errors.New("a webhook needs --position-file; without it, a restart would skip changes")
	case !o.toPostgres() && given("table"):
		return errors.New("--table needs --to postgres://HOST/DATABASE")
	case !o.toWebhook() && (o.secretFile != "" || o.plain):
		return errors.New("--webhook-secret-file and --webhook-plain need --to with a webhook URL")
	case given("max-value") && (!o.Values || o.MaxValue <= 0):
		return errors.New("--max-value needs --values and must be greater than 0")
	}
	return o.Check()
}

// classChanges gives the errors of package changes their exit codes.
func classChanges(cmd *cobra.Command, err error) error {
	switch {
	case errors.Is(err, changes.ErrOptions):
		return usage.Errorf(cmd, "%w", err)
	case errors.Is(err, changes.ErrOtherLog), errors.Is(err, changes.ErrNoPromotion), errors.Is(err, logread.ErrBeyond):
		return fmt.Errorf("%w: %w", admin.ErrNotFound, err)
	}
	return err
}

// openSource returns the changes of the shard, or of the whole cluster if it is sharded.
func openSource(ctx context.Context, cmd *cobra.Command, s *target.Session) (changeSource, error) {
	if s.API != nil {
		return apiChanges{s.API.Clusters, s.Conn.Cluster, s.Log}, nil
	}
	switch t, err := s.Fence().Topology(ctx); {
	case err != nil:
		return nil, err
	case t == nil:
	case s.Select(target.AllUnlessNonzeroFlag).Only:
		return nil, usage.Errorf(cmd, "the cluster is sharded, and keys move between its shards: omit --shard to read all of them")
	default:
		return changes.NewSource(s.History(), 0), nil
	}
	_, err := s.State(ctx)
	return changes.NewSource(s.History(), s.Shard), err
}

func (o *changesOptions) run(cmd *cobra.Command, s *target.Session, _ []string) error {
	ctx, cancel := s.WhileRunning(cmd.Context())
	defer cancel()
	source, err := openSource(ctx, cmd, s)
	if err != nil {
		return err
	}
	if o.lost {
		return o.printLost(ctx, cmd, source)
	}
	sink, err := o.sink(cmd, s, source.Describe(o.Options))
	if err != nil {
		return err
	}
	// Records and not a line that is redrawn: this mostly runs as a service.
	var told time.Time
	o.Progress = func(text string) {
		if time.Since(told) > 2*time.Second {
			told = time.Now()
			s.Log.Info(text)
		}
	}
	counted := &countingSink{changesSink: sink}
	if err = source.Pump(ctx, o.Options, counted); !o.Once {
		err = exit.IgnoreCanceled(cmd.Context(), err)
	} else if err == nil {
		s.Log.Info("reached the end of the log: " + o.summary(counted))
	}
	o.format.explain(cmd.ErrOrStderr())
	return errors.Join(err, sink.Close())
}

// changesSink is where the command's changes go.
type changesSink interface {
	changes.Sink
	io.Closer
}

// countingSink counts the changes that a sink has accepted.
type countingSink struct {
	changesSink
	changes int
}

func (c *countingSink) Deliver(ctx context.Context, b changes.Batch) error {
	err := c.changesSink.Deliver(ctx, b)
	if err == nil {
		c.changes += len(b.Changes)
	}
	return err
}

// summary says how much a run has delivered.
func (o *changesOptions) summary(c *countingSink) string {
	if table, ok := c.changesSink.(*postgres.Sink); ok {
		return fmt.Sprintf("wrote %s to %s", output.Plural(table.Written(), "row", "rows"), o.table)
	}
	verb := "printed "
	if o.toWebhook() {
		verb = "sent "
	}
	return verb + output.Plural(c.changes, "change", "changes")
}

func (o *changesOptions) sink(cmd *cobra.Command, s *target.Session, stream string) (changesSink, error) {
	o.format.fitTo(cmd.OutOrStdout())
	printer := &changePrinter{w: bufio.NewWriterSize(cmd.OutOrStdout(), 256<<10), format: &o.format, log: s.Log}
	switch {
	case o.toPostgres():
		return postgres.New(o.to, o.table, stream, s.Log)
	case o.toWebhook():
		secrets, err := o.secrets()
		if err != nil {
			return nil, usage.Errorf(cmd, "--webhook-secret-file: %w", err)
		}
		hook, err := webhook.New(webhook.Config{URL: o.to, Secrets: secrets, Plain: o.plain, Cluster: s.Conn.Cluster, Shard: s.Shard, Logger: s.Log})
		if err != nil {
			return nil, err
		}
		return changes.OpenFileSink(o.positionFile, stream, hook.Send)
	case o.positionFile != "":
		return changes.OpenFileSink(o.positionFile, stream, printer.Deliver)
	}
	return printer, nil
}

func (o *changesOptions) secrets() (string, error) {
	if o.secretFile == "" {
		return os.Getenv(webhookSecretEnv), nil
	}
	const most = 4096
	b, err := textfile.Read(o.secretFile)
	if len(b) > most {
		return "", fmt.Errorf("%s is larger than %d bytes, too large for a secret file", o.secretFile, most)
	}
	return string(b), err
}

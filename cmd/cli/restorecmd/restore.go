package restorecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/nodeconn"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/jobs/restore"
)

// New returns `redoubt restore`.
func New() *cobra.Command {
	cmd := &cobra.Command{
		Use: "restore", Short: "Bring keys of the running cluster back to an earlier state",
		Long: `Brings keys back to their state at an earlier moment, in the running cluster. It prints a
plan and asks before it changes anything.

By default it only creates keys that existed then and are missing now. --overwrite also
resets keys that have changed, and --exact also deletes keys that did not exist then. In
every mode, a key that is written after the plan was made is skipped and reported.

The result counts the keys that keep a newer value. With --before-flush, their data from
before the flush is still missing, so the command says how to get it and exits with 3.

The keys are ordinary logged writes, so "redoubt history" shows them and another restore
can undo them. The command continues through a failover. If it is interrupted, or stops at
maxmemory, continue with --resume or give up with --cancel.

In a sharded cluster it restores all shards to one moment, wherever the keys were then.
It is refused while its shards are moving slots.

` + exit.Help,
		Example: `  redoubt restore --before-flush
  redoubt restore --at -10m --match 'user:*' --dry-run
  redoubt restore --at 2026-12-18T14:31:59Z --match user:42 --db 0 --overwrite --yes
  redoubt restore --at-seq 2:8114 --match user:42 --exact
  redoubt restore --resume`,
		Args: usage.NoArgs,
	}
	o := addRestoreFlags(cmd)
	var access nodeconn.Access
	cmd.Flags().StringVar(&access.Node, "address", "", "host:port that always reaches the primary (default: the primary's own address, from etcd)")
	access.AddFlags(cmd)
	t := target.AddFlagsWithAPI(cmd)
	t.Sources.Names = append(t.Sources.Names, "requirepass")
	resolve := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if err := o.check(cmd); err != nil {
			return err
		}
		return resolve(cmd, args)
	}
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, _ []string) error {
		if s.API != nil {
			return o.run(cmd.Context(), cmd, newAPIRestore(s, cmd.ErrOrStderr()))
		}
		ctx, cancel := s.WhileRunning(cmd.Context())
		defer cancel()
		b, err := openDirectRestore(ctx, cmd, s, access, o.resume || o.cancel || o.status)
		if err != nil {
			return err
		}
		defer b.close()
		if o.dryRun {
			b.restorer.Hold = 0
		}
		if err = o.run(ctx, cmd, b); errors.Is(err, restore.ErrDenied) {
			return fmt.Errorf("%w\nGive the password as REDISCLI_AUTH and the user with --user. The user needs +liverestore, +restore and, for --exact, +del", err)
		}
		return err
	})
	return cmd
}

// restoreBackend does the work of a restore command.
type restoreBackend interface {
	plan(context.Context, restore.Request, restore.Progress) (restore.Summary, error)
	// resume is plan for the unfinished restore.
	resume(context.Context, restore.Progress) (restore.Summary, error)
	// apply applies what plan or resume returned last.
	apply(context.Context, restore.Progress) (restore.Result, error)
	status(context.Context) (*restore.Status, error)
	cancel(context.Context) (*restore.Status, error)
}

// restoreOptions are the flags that say what to restore.
type restoreOptions struct {
	restore.Request
	overwrite, exact       bool
	escaped                bool
	yes, dryRun            bool
	resume, cancel, status bool
	json                   *bool
}

func addRestoreFlags(cmd *cobra.Command) *restoreOptions {
	o, f := &restoreOptions{}, cmd.Flags()
	flags.AddAt(cmd, &o.At, &o.AtSeq)
	atSeq := f.Lookup("at-seq")
	atSeq.Value = shardEntries{atSeq.Value, &o.AtShards}
	atSeq.Usage += "; in a sharded cluster SHARD:ENTRY, or several of those separated by commas"
	f.IntVar(&o.AtUnits, "at-units", 0, "with --at-seq, also include this many commands or transactions of the next entry")
	f.BoolVar(&o.BeforeFlush, "before-flush", false, "restore to just before the last FLUSHALL or FLUSHDB, instead of --at")
	f.StringArrayVar((*[]string)(&o.Match), "match", nil, "restore only keys that match this `pattern`, as for KEYS; can be repeated")
	f.BoolVar(&o.escaped, "escaped", false, `interpret escapes such as \x00 and \n in --match`)
	f.IntSliceVar(&o.DBs, "db", nil, "restore only these databases (default: all)")
	f.BoolVar(&o.overwrite, "overwrite", false, "also reset keys that have changed since")
	f.BoolVar(&o.exact, "exact", false, "like --overwrite, and also delete keys that did not exist then")
	f.BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	f.BoolVar(&o.dryRun, "dry-run", false, "print the plan and change nothing")
	f.BoolVar(&o.resume, "resume", false, "continue the unfinished restore")
	f.BoolVar(&o.cancel, "cancel", false, "end the unfinished restore; the keys that it has written stay")
	f.BoolVar(&o.status, "status", false, "show the last restore")
	o.json = output.AddJSONFlag(cmd)
	return o
}

// shardEntries is the value of --at-seq that also takes the entries of shards.
type shardEntries struct {
	pflag.Value
	points *restore.Points
}

func (v shardEntries) Set(text string) (err error) {
	if !strings.Contains(text, ":") {
		return v.Value.Set(text)
	}
	*v.points, err = restore.ParsePoints(text)
	return err
}

// check validates the flags and completes the request.
func (o *restoreOptions) check(cmd *cobra.Command) error {
	chosen := 0
	for _, set := range []bool{!o.At.IsZero(), o.AtSeq != 0, len(o.AtShards) > 0, o.BeforeFlush, o.resume, o.cancel, o.status} {
		if set {
			chosen++
		}
	}
	switch {
	case chosen == 0:
		return usage.Errorf(cmd, "specify the moment to restore to, such as --at -10m or --before-flush")
	case chosen > 1:
		return usage.Errorf(cmd, "use only one of --at, --at-seq, --before-flush, --resume, --cancel and --status")
	case o.cancel && o.dryRun:
		return usage.Errorf(cmd, "--cancel has no dry run; --status shows what it would cancel")
	case o.resume || o.cancel || o.status:
		if len(o.Match)+len(o.DBs) > 0 || o.AtUnits != 0 || o.overwrite || o.exact {
			return usage.Errorf(cmd, "--resume, --cancel and --status refer to the last restore, whose keys and mode are fixed: remove --match, --db, --overwrite and --exact")
		}
		return nil
	case o.exact:
		o.Mode = restore.Exact
	case o.overwrite:
		o.Mode = restore.Overwrite
	}
	if at := o.AtShards; len(at) > 0 && o.AtUnits != 0 {
		if len(at) > 1 || at[0].Units > 0 {
			return usage.Errorf(cmd, "--at-units needs a single SHARD:ENTRY; in a list, write SHARD:ENTRY+UNITS")
		}
		at[0].Units, o.AtUnits = o.AtUnits, 0
	}
	for i := 0; o.escaped && i < len(o.Match); i++ {
		var err error
		if o.Match[i], err = strconv.Unquote(`"` + o.Match[i] + `"`); err != nil {
			return usage.Errorf(cmd, `with --escaped, write a byte as \xff, a backslash as \\ and a quote as \"`)
		}
	}
	if err := o.Check(); err != nil {
		return usage.Errorf(cmd, "%w", err)
	}
	return nil
}

func (o *restoreOptions) run(ctx context.Context, cmd *cobra.Command, b restoreBackend) (err error) {
	if o.status || o.cancel {
		err = o.showLast(ctx, cmd.OutOrStdout(), b)
	} else {
		err = o.planAndApply(ctx, cmd, b)
	}
	switch {
	case errors.Is(err, restore.ErrUnfinished):
		return fmt.Errorf("%w\nSee it with --status, continue it with --resume, or end it with --cancel", err)
	case errors.Is(err, restore.ErrNone), errors.Is(err, restore.ErrNoFlush):
		return fmt.Errorf("%w: %w", admin.ErrNotFound, err)
	}
	return err
}

func (o *restoreOptions) showLast(ctx context.Context, w io.Writer, b restoreBackend) error {
	get := b.status
	if o.cancel {
		get = b.cancel
	}
	last, err := get(ctx)
	switch {
	case err != nil:
		return err
	case *o.json:
		return output.JSON(w, last)
	}
	return printRestoreStatus(w, last)
}

// Report is what --json prints.
type Report struct {
	Plan   restore.Summary `json:"plan"`
	Result *Result         `json:"result,omitempty"` // nil in a dry run
}

// Result is the outcome of a restore, including the keys for which its plan had no step.
type Result struct {
	restore.Result
	// LeftKeys have changed since the restore point, and keep their newer values.
	LeftKeys restore.Keys `json:"left_keys"`
}

func (o *restoreOptions) planAndApply(ctx context.Context, cmd *cobra.Command, b restoreBackend) (err error) {
	var report Report
	out, asks := cmd.OutOrStdout(), !o.yes && !o.dryRun && !o.resume
	p := output.NewProgress(cmd.ErrOrStderr(), "planning")
	if o.resume {
		report.Plan, err = b.resume(ctx, p.Count)
	} else {
		report.Plan, err = b.plan(ctx, o.Request, p.Count)
	}
	if p.Done(); err != nil {
		return err
	}
	if !*o.json {
		err = printRestorePlan(out, report.Plan)
	} else if asks {
		err = printRestorePlan(cmd.ErrOrStderr(), report.Plan)
	}
	if err == nil && asks && !report.Plan.Empty() {
		err = output.Confirm(ctx, cmd, restoreQuestion(report.Plan))
	}
	if err != nil {
		return err
	}
	if !o.dryRun {
		p = output.NewProgress(cmd.ErrOrStderr(), "restoring")
		applied, failed := b.apply(ctx, p.Count)
		p.Done()
		report.Result = &Result{Result: applied, LeftKeys: report.Plan.Changed}
		err = explainResult(cmd.ErrOrStderr(), *report.Result, failed)
	}
	switch r := report.Result; {
	case *o.json:
		return errors.Join(err, output.JSON(out, report))
	case r != nil && r.Steps+r.LeftKeys.Count > 0 && r.State != "":
		return errors.Join(err, printRestoreResult(out, *r))
	}
	return err
}

// explainResult says how to continue, and returns the command's error.
func explainResult(w io.Writer, r Result, err error) error {
	newer := r.LeftKeys.Count + r.Skipped
	switch {
	case errors.Is(err, restore.ErrMemory):
		return fmt.Errorf("%w, and nothing was evicted for it\nRaise maxmemory (on servers, with `redoubt cluster update NAME --node-memory SIZE`) or free memory.\n"+
			"Then continue with --resume, or give up with --cancel", err)
	case err != nil && r.State == restore.Unfinished:
		// Not a part of the error, which is replaced after Ctrl-C.
		fmt.Fprintln(w, "The restore is unfinished. Continue it with --resume, or give up with --cancel.")
	case err == nil && r.Denied > 0:
		return fmt.Errorf("the user's ACL rules did not allow restoring %s", output.Plural(r.Denied, "key", "keys"))
	case err == nil && newer > 0 && r.Basis.Request.BeforeFlush:
		// After another restore point, newer values are the application's normal work. After a flush, they began from nothing.
		// The advice names single keys, because a second restore of all keys would undo the writes since this one.
		return fmt.Errorf("%w: the restore left %s that had been written again\n"+
			"To keep both values of a key, RENAME it, repeat the restore with --match KEY as its only pattern, and merge the two.\n"+
			"To discard the new value, repeat it with --match KEY --overwrite", exit.ErrKeysLeft, output.Plural(newer, "key", "keys"))
	}
	return err
}

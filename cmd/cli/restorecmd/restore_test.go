package restorecmd

import (
	"context"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/jobs/restore"
)

// fixedRestore is a restoreBackend with one plan, of whose steps some are skipped.
type fixedRestore struct {
	restoreBackend
	summary restore.Summary
	skipped int
}

func (f fixedRestore) plan(context.Context, restore.Request, restore.Progress) (restore.Summary, error) {
	return f.summary, nil
}

func (f fixedRestore) resume(context.Context, restore.Progress) (restore.Summary, error) {
	return f.summary, nil
}

func (f fixedRestore) apply(context.Context, restore.Progress) (restore.Result, error) {
	steps := f.summary.Steps()
	status := restore.Status{Basis: f.summary.Basis, State: restore.Finished, Steps: steps, Created: steps - f.skipped, Skipped: f.skipped}
	return restore.Result{Status: status}, nil
}

func TestResultCountsTheKeysThatWereLeft(t *testing.T) {
	jobs := restore.Keys{Count: 1, Examples: []restore.Key{{Name: "jobs"}}}
	for name, c := range map[string]struct {
		flags           string
		flush           bool
		create, skipped int
		changed         restore.Keys
		code            int
		want            string
	}{
		"all restored":         {flags: "--yes", flush: true, create: 1, want: "Restored 1 of 1 key"},
		"one left":             {flags: "--yes", flush: true, create: 1, changed: jobs, code: exit.NotFound, want: "Restored 1 of 2 keys"},
		"the only key left":    {flags: "--yes", flush: true, changed: jobs, code: exit.NotFound, want: "Restored 0 of 1 key"},
		"written meanwhile":    {flags: "--yes", flush: true, create: 2, skipped: 1, code: exit.NotFound, want: "skipped 1 key"},
		"resumed":              {flags: "--resume", flush: true, create: 1, changed: jobs, code: exit.NotFound, want: "left 1 key"},
		"as JSON":              {flags: "--yes --json", flush: true, create: 1, changed: jobs, code: exit.NotFound, want: `"left_keys"`},
		"a dry run":            {flags: "--dry-run", flush: true, create: 1, changed: jobs, want: "leave      1 key"},
		"changed since a time": {flags: "--yes", create: 1, changed: jobs, want: "left 1 key changed since (--overwrite resets them): jobs"},
	} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			cmd := &cobra.Command{}
			cmd.SetOut(&out)
			cmd.SetErr(&out)
			o := addRestoreFlags(cmd)
			if err := cmd.ParseFlags(strings.Fields(c.flags)); err != nil {
				t.Fatal(err)
			}
			b := fixedRestore{skipped: c.skipped}
			b.summary.Basis.Request.BeforeFlush = c.flush
			b.summary.Create.Count, b.summary.Changed = c.create, c.changed

			err := o.run(t.Context(), cmd, b)
			if exit.Code(err) != c.code || !strings.Contains(out.String(), c.want) {
				t.Fatalf("want exit code %d and %q, got %v and:\n%s", c.code, c.want, err, out.String())
			}
			if err != nil && !strings.Contains(err.Error(), "RENAME") {
				t.Errorf("no next step in %v", err)
			}
		})
	}
}

package controlapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/output"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/base/printable"
)

// recentOperations is how many of a cluster's operations are searched for an unfinished update.
const recentOperations = 20

// Waiter holds the flags of a command that starts an asynchronous operation.
type Waiter struct {
	Wait    bool
	Timeout time.Duration
}

// AddWait adds --wait and its timeout.
func AddWait(cmd *cobra.Command) *Waiter {
	w := AlwaysWait(cmd)
	cmd.Flags().BoolVar(&w.Wait, "wait", false, "wait for the operation to finish")
	return w
}

// AlwaysWait is like AddWait, for a command that always waits.
func AlwaysWait(cmd *cobra.Command) *Waiter {
	w := &Waiter{Wait: true}
	cmd.Flags().DurationVar(&w.Timeout, "timeout", time.Hour, "maximum time to wait")
	return w
}

// Follow waits for an operation and shows its progress, if waiting was requested.
func (w *Waiter) Follow(cmd *cobra.Command, c *apiclient.Client, operation string) error {
	if !w.Wait || operation == "" {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(cmd.Context(), w.Timeout, fmt.Errorf("timed out after %v", w.Timeout))
	defer cancel()
	p := output.NewProgress(cmd.ErrOrStderr(), "waiting")
	reasons, stopLog := new(waitLog), func() {}
	if asJSON, _ := cmd.Flags().GetBool("json"); !asJSON && !output.IsTerminal(cmd.ErrOrStderr()) {
		stopLog = reasons.start(cmd.ErrOrStderr())
	}
	seen := false
	err := c.Wait(ctx, operation, func(o wire.Operation) {
		seen = true
		p.Set("%s", OperationText(o))
		if o.Progress.Text != "" { // it is empty during another attempt
			reasons.set(printable.Line(o.Progress.Text))
		}
	})
	stopLog()
	p.Done()
	if _, failed := errors.AsType[*apiclient.OperationError](err); err != nil && seen && !failed {
		fmt.Fprintf(cmd.ErrOrStderr(), "The operation continues in the background: `redoubt operation wait %s`\n", operation)
	}
	return err
}

// OperationOf returns the operation that carries out an update of a cluster. A repeated update changes nothing and has
// none of its own, so it gets that of the earlier one, unless that has ended.
func OperationOf[S any](ctx context.Context, c *apiclient.Client, cluster string, updated *wire.Resource[S]) (string, error) {
	if updated.Operation != "" {
		return updated.Operation, nil
	}
	recent, err := c.Operations(ctx, "clusters/"+cluster, recentOperations)
	for _, o := range recent {
		if o.Kind == wire.OpUpdate && !o.State.Ended() {
			return o.ID, nil
		}
	}
	return "", err
}

// OperationText describes the progress of an operation in one line.
func OperationText(o wire.Operation) string {
	text := fmt.Sprintf("%s of %s is %s", o.Kind, o.Resource, o.State)
	if o.Progress.Total > 0 {
		text += fmt.Sprintf(", step %d of %d", o.Progress.Done, o.Progress.Total)
	}
	if o.Progress.Text != "" {
		text += ": " + o.Progress.Text
	}
	return printable.Line(text)
}

// Report prints that a change was requested or, after waiting, completed.
func (w *Waiter) Report(out io.Writer, what, asked, done, operation string) error {
	var err error
	switch {
	case operation == "":
		_, err = fmt.Fprintf(out, "%s is unchanged.\n", what)
	case w.Wait:
		_, err = fmt.Fprintf(out, "%s %s.\n", what, done)
	default:
		_, err = fmt.Fprintf(out, "%s %s: `redoubt operation wait %s`\n", what, asked, operation)
	}
	return err
}

package controlapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

// recentOperations is how many of a cluster's operations are searched for an unfinished update.
const recentOperations = 20

// The search for the warnings of an operation reads at most recentEvents, for at most eventsWithin.
const (
	recentEvents = 1000
	eventsWithin = 10 * time.Second
)

// Waiter holds the flags of a command that starts an asynchronous operation.
type Waiter struct {
	Wait    bool
	Timeout time.Duration
}

// AddWait adds --wait and its timeout.
func AddWait(cmd *cobra.Command) *Waiter {
	w := new(Waiter)
	cmd.Flags().DurationVar(&w.Timeout, "timeout", time.Hour, "maximum time to wait")
	cmd.Flags().BoolVar(&w.Wait, "wait", false, "wait for the operation to finish")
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
	var last *wire.Operation
	err := c.Wait(ctx, operation, func(o wire.Operation) {
		last = &o
		p.Set("%s", OperationText(o))
		if o.Progress.Text != "" { // it is empty during another attempt
			reasons.set(printable.Line(o.Progress.Text))
		}
	})
	stopLog()
	p.Done()
	if last == nil {
		return err
	}

	if cmd.Context().Err() == nil {
		warnOfDroppedReplies(cmd, c, *last)
	}
	if _, failed := errors.AsType[*apiclient.OperationError](err); err != nil && !failed {
		fmt.Fprintf(cmd.ErrOrStderr(), "The operation continues in the background: `redoubt operation wait %s`\n", operation)
	}
	return err
}

// warnOfDroppedReplies prints the events of nodes that dropped a reply while an operation was running. The operation
// succeeds all the same, and such a node is gone, so no later status shows that a job may be lost.
func warnOfDroppedReplies(cmd *cobra.Command, c *apiclient.Client, o wire.Operation) {
	about := o.Resource
	if !strings.HasPrefix(about, "clusters/") {
		about = "" // a change to another resource can replace the nodes of any cluster
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), eventsWithin)
	defer cancel()
	events, err := c.Events(ctx, about, recentEvents)
	if err != nil {
		fmt.Fprintln(cmd.ErrOrStderr(), "Warning: cannot check the events for dropped replies:", printable.Line(err.Error()))
		return
	}

	for _, e := range slices.Backward(events) {
		during := !e.Time.Before(o.Started) && (o.Ended.IsZero() || !e.Time.After(o.Ended))
		if during && e.Reason == condition.RepliesDropped {
			fmt.Fprintf(cmd.ErrOrStderr(), "Warning: %s: %s\n", e.Reason, printable.Line(e.Message))
		}
	}
}

// OperationOf returns the operation that carries out an update of a cluster. A repeated update may have none of its own,
// and then gets an earlier one that is still open, or that has failed for a reason that persists.
func OperationOf[S any](ctx context.Context, c *apiclient.Client, cluster string, updated *wire.Resource[S]) (string, error) {
	if updated.Operation != "" {
		return updated.Operation, nil
	}
	var status spec.ClusterStatus
	_ = json.Unmarshal(updated.Status, &status) // a new cluster has none

	recent, err := c.Operations(ctx, "clusters/"+cluster, recentOperations)
	for _, o := range recent {
		if o.Kind != wire.OpUpdate && o.Kind != wire.OpCreate && o.Kind != wire.OpRestore {
			continue
		}
		// It has failed since the request, or the control plane is too old to start another one.
		blocked := o.State == wire.Failed && o.Version == updated.Version && status.Reason != ""
		if !o.State.Ended() || blocked {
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

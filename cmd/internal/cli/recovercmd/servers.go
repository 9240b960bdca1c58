package recovercmd

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/output"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/target"
	"github.com/redoubtdb/redoubt/internal/app/machine"
	"github.com/redoubtdb/redoubt/internal/app/machine/home"
)

// servers are the machines of `redoubt server`, whose etcd a recovery replaces. The zero value stands for an etcd that
// the operator runs.
type servers struct {
	in   *machine.Installation
	loss machine.Loss
}

func findServers(ctx context.Context, t *target.Target) (s servers, err error) {
	if t.OnServer {
		if s.in, err = machine.Open(ctx, home.Find()); err == nil {
			s.loss = s.in.EtcdLoss(ctx)
		}
	}
	return s, err
}

func (s servers) close() {
	if s.in != nil {
		s.in.Close()
	}
}

func (s servers) needed() bool { return s.loss.Lost || s.loss.Recovering }

func (s servers) printPlan(w io.Writer) {
	if s.loss.Lost && s.loss.Certain {
		fmt.Fprintln(w, "etcd has lost its data, and will be replaced with an empty one.")
	} else if s.loss.Lost {
		fmt.Fprintln(w, "etcd has no quorum, but may regain it if its machines return. Replacing it with an empty one needs --force.")
	}
	if len(s.loss.Unreachable) > 0 {
		fmt.Fprintf(w, "Servers that do not answer: %s.\n", strings.Join(s.loss.Unreachable, ", "))
	}
}

// checkAbandoned refuses before the plan recommends --force.
func (s servers) checkAbandoned(cmd *cobra.Command) error {
	if !s.needed() {
		return nil
	}
	defer output.NewProgress(cmd.ErrOrStderr(), "watching the bucket for servers that are still running").Done()
	return s.in.CheckAbandoned(cmd.Context())
}

func (s servers) resetEtcd(cmd *cobra.Command, force bool) error {
	if !s.needed() {
		return nil
	}
	defer output.NewProgress(cmd.ErrOrStderr(), "starting a new etcd").Done()
	return s.in.ResetEtcd(cmd.Context(), force)
}

func (s servers) finish(ctx context.Context) error {
	if !s.needed() {
		return nil
	}
	return s.in.FinishRecovery(ctx)
}

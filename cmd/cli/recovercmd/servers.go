package recovercmd

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/operator"
)

// servers are the machines of `redoubt server`, whose etcd a recovery replaces. The zero value stands for an etcd that
// the operator runs.
type servers struct {
	in   *operator.Installation
	loss etcdstate.Loss
}

func findServers(cmd *cobra.Command, t *target.Target) (s servers, err error) {
	if ctx := cmd.Context(); t.OnServer {
		defer output.NewStep(cmd.ErrOrStderr(), "asking etcd and the other servers").Done()
		if s.in, err = operator.Open(ctx, home.Find()); err == nil {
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
		if s.needed() {
			fmt.Fprintln(w, "Acknowledged writes that only they hold will be lost. If one of their etcd disks has survived, add it with --etcd-data-dir.")
		}
	}
}

// checkAbandoned refuses before the plan recommends --force.
func (s servers) checkAbandoned(cmd *cobra.Command) error {
	if !s.needed() {
		return nil
	}
	defer output.NewStep(cmd.ErrOrStderr(), "watching the bucket for servers that are still running (up to 15 s)").Done()
	return s.in.CheckAbandoned(cmd.Context())
}

func (s servers) resetEtcd(cmd *cobra.Command, force bool) error {
	if !s.needed() {
		return nil
	}
	p := output.NewStep(cmd.ErrOrStderr(), "starting a new etcd, unless the quorum has returned")
	defer p.Done()
	s.in.Progress = func(why string) { p.Step("starting a new etcd: %s", why) }
	return s.in.ResetEtcd(cmd.Context(), force)
}

func (s servers) finish(ctx context.Context, step func(format string, args ...any)) error {
	if !s.needed() {
		return nil
	}
	step("starting the control planes")
	s.in.Progress = func(why string) { step("starting the control planes: %s", why) }
	return s.in.FinishRecovery(ctx, s.loss.Unreachable...)
}

package restorecmd

import (
	"context"
	"net"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/nodeconn"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/jobs/restore"
)

// directRestore is the restoreBackend that reads etcd and object storage itself, and writes as a client.
type directRestore struct {
	restorer *restore.Restorer
	planned  *restore.Plan
}

// openDirectRestore opens the backend. begun says that the command is about a restore that has already begun.
func openDirectRestore(ctx context.Context, cmd *cobra.Command, s *target.Session, a nodeconn.Access, begun bool) (*directRestore, error) {
	if _, _, err := net.SplitHostPort(a.Node); err != nil && a.Node != "" {
		return nil, usage.Errorf(cmd, "--address: %q is not host:port", a.Node)
	}
	shard := s.Shard
	t, err := s.Fence().Topology(ctx)
	switch {
	case err != nil:
	case t == nil:
		_, err = s.State(ctx)
	case s.Select(target.AllUnlessFlag).Only && !begun:
		err = usage.Errorf(cmd, "the cluster is sharded, and a restore covers all shards: omit --shard. Name a log entry as --at-seq SHARD:ENTRY")
	case a.Node != "" && len(t.Members()) > 1 && !begun:
		err = usage.Errorf(cmd, "the cluster is sharded, and a restore connects to the primary of each shard: omit --address")
	default:
		shard = 0 // which has any restore from before the cluster was sharded
	}
	if err != nil {
		return nil, err
	}
	if s.DevPID != 0 {
		if err := a.UseDev(s.Dir); err != nil {
			return nil, err
		}
	}
	if _, err := a.Files.Config(); err != nil {
		return nil, usage.Errorf(cmd, "%w", err)
	}
	primary := restore.Primary{User: a.User, Password: a.Password(), Dial: func(ctx context.Context, shard int) (net.Conn, error) {
		return a.DialPrimary(ctx, s.On(shard))
	}}
	return &directRestore{restorer: restore.Open(s.History(), shard, primary)}, nil
}

func (d *directRestore) keep(p *restore.Plan, err error) (restore.Summary, error) {
	if d.planned = p; err != nil {
		return restore.Summary{}, err
	}
	return p.Summary, nil
}

func (d *directRestore) plan(ctx context.Context, r restore.Request, p restore.Progress) (restore.Summary, error) {
	return d.keep(d.restorer.Plan(ctx, r, p))
}

func (d *directRestore) resume(ctx context.Context, p restore.Progress) (restore.Summary, error) {
	return d.keep(d.restorer.Resume(ctx, p))
}

func (d *directRestore) apply(ctx context.Context, p restore.Progress) (restore.Result, error) {
	return d.planned.Apply(ctx, p)
}

func (d *directRestore) status(ctx context.Context) (*restore.Status, error) {
	return d.restorer.Status(ctx)
}

func (d *directRestore) cancel(ctx context.Context) (*restore.Status, error) {
	return d.restorer.Cancel(ctx)
}

func (d *directRestore) close() {
	if d.planned != nil {
		d.planned.Close()
	}
}

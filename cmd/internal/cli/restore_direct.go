package cli

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/dev"
	"github.com/redoubtdb/redoubt/internal/app/restore"
)

// directRestore is the restoreBackend that reads etcd and object storage itself, and writes as a client.
type directRestore struct {
	restorer *restore.Restorer
	planned  *restore.Plan
}

// openDirectRestore opens the backend. begun says that the command is about a restore that has already begun.
func openDirectRestore(ctx context.Context, cmd *cobra.Command, s *session, a nodeAccess, begun bool) (*directRestore, error) {
	if _, _, err := net.SplitHostPort(a.node); err != nil && a.node != "" {
		return nil, usagef(cmd, "--address: %q is not host:port", a.node)
	}
	shard := s.shard
	t, err := s.fence().Topology(ctx)
	switch {
	case err != nil:
	case t == nil:
		_, err = s.state(ctx)
	case s.sources.from["shard"] == fromFlag && !begun:
		err = usagef(cmd, "the cluster is sharded, and a restore covers all shards: omit --shard. Name a log entry as --at-seq SHARD:ENTRY")
	case a.node != "" && len(t.Members()) > 1 && !begun:
		err = usagef(cmd, "the cluster is sharded, and a restore connects to the primary of each shard: omit --address")
	default:
		shard = 0 // which has any restore from before the cluster was sharded
	}
	if err != nil {
		return nil, err
	}
	if s.devPID != 0 {
		if err := a.useDev(s.dir); err != nil {
			return nil, err
		}
	}
	if _, err := a.files.Config(); err != nil {
		return nil, usagef(cmd, "%w", err)
	}
	primary := restore.Primary{User: a.user, Password: a.password(), Dial: func(ctx context.Context, shard int) (net.Conn, error) {
		return a.dialPrimary(ctx, s.on(shard))
	}}
	return &directRestore{restorer: restore.Open(s.cluster(), shard, primary)}, nil
}

// useDev takes the password and the CA of a dev as defaults.
func (a *nodeAccess) useDev(dir string) error {
	e, err := dev.ReadEndpoints(dir)
	a.files.CAFile = cmp.Or(a.files.CAFile, e.TLSCA)
	if err != nil || e.PasswordFile == "" {
		return err
	}
	password, err := os.ReadFile(e.PasswordFile)
	a.requirePass = strings.TrimSuffix(string(password), "\n")
	return err
}

// dialPrimary connects to the address that was given, or else to the node that is the primary now.
func (a *nodeAccess) dialPrimary(ctx context.Context, s *session) (net.Conn, error) {
	addr, overTLS := a.node, a.overTLS
	if addr == "" {
		ctx, cancel := context.WithTimeout(ctx, reachTimeout)
		defer cancel()
		st, err := s.fence().State(ctx)
		switch l := st.Leader; {
		case err != nil:
			return nil, err
		case l == nil:
			return nil, etcdfence.ErrNoLeader
		case l.TLSAddress != "" && (overTLS || l.TLSAddress == l.Address):
			addr, overTLS = l.TLSAddress, true
		default:
			addr = l.Address
		}
	}
	nc, err := a.dial(ctx, s, addr, overTLS)
	if err != nil && overTLS && a.files.Refused(err) {
		return nil, fmt.Errorf("%w: %w", restore.ErrDenied, err)
	}
	return nc, err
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

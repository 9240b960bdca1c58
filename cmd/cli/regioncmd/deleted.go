package regioncmd

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

// checkNotDeleted refuses to promote a cluster that no node will serve. A deleted standby leaves its mirror, so it
// looks like one whose etcd was lost. That one may be promoted where an operator starts the nodes, but not on a server.
func checkNotDeleted(ctx context.Context, s *target.Session) error {
	name := s.Conn.Cluster
	switch c, err := store.ReadCluster(ctx, s.Etcd, name); {
	case err == nil && c.Deleting != nil:
		return fmt.Errorf("cluster %s is being deleted, and cannot be promoted", name)
	case err == nil, errors.Is(err, rpctypes.ErrPermissionDenied): // the etcd user of an unmanaged cluster
		return nil
	case !errors.Is(err, store.ErrNotFound):
		return err
	case !s.OnServer:
		return nil
	}
	topology, err := etcdfence.OpenCluster(s.Etcd, name, etcdfence.Options{}).Topology(ctx)
	if err != nil {
		return err
	}
	for _, n := range topology.Members() { // nodes that are run by hand may use a server's etcd
		if st, err := etcdfence.Open(s.Etcd, name, n, etcdfence.Options{}).State(ctx); err != nil || st.Initialized {
			return err
		}
	}
	return fmt.Errorf("cluster %s: %w; `redoubt cluster ls` lists the clusters.\n"+
		"To promote a deleted standby's mirror, first run `redoubt standby create --cluster %[1]s --mirror-store none`", name, admin.ErrNotFound)
}

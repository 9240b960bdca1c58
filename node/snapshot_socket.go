package node

import (
	"context"
	"io"

	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/snapsocket"
)

// serveSnapshotSocket returns nil if the node has no such socket. A full or read-only disk must not keep a node from
// serving, so a failure is only logged.
func serveSnapshotSocket(n *Node) *snapsocket.Server {
	cfg := &n.cfg
	if cfg.SnapshotSocket == "" {
		return nil
	}
	s, err := snapsocket.Serve(cfg.SnapshotSocket, snapsocket.Node{
		Log: n.log,
		Identity: func() snapsocket.Identity {
			return snapsocket.Identity{
				Cluster: cfg.Cluster, Shard: cfg.Shard, Node: cfg.NodeID, Addresses: []string{n.announce.any, n.announce.tls},
				Owner: n.owner.Load(), EncryptionKeys: cfg.EncryptionKeys, EncryptSnapshots: cfg.EncryptSnapshots,
			}
		},
		Admit: n.admin.AdmitReader,
		Dump: func(ctx context.Context, primary bool, w io.Writer) (snapshot.Shard, error) {
			role := RoleReplica
			if primary {
				role = RolePrimary
			}
			cfg.Audit.Record(audit.Event{Action: "command", Actor: "(snapshot-socket)", Command: []string{"snapshot", "begin"}})
			n.log.Warn("a snapshot is being read from memory; changes to the data are paused until it ends", "role", role.String())
			return n.admin.DumpAs(ctx, role, w)
		},
	})
	if err != nil {
		n.log.Error("cannot create the snapshot socket, so saving this node's memory needs etcd and a login", "path", cfg.SnapshotSocket, "err", err)
	}
	return s
}

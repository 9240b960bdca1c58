package member

import (
	"reflect"
	"slices"

	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"

	"github.com/redoubtdb/redoubt/server/roster"
)

// routes lets a member without a leader reach others that have moved. Changing etcd's member list takes a quorum, which
// is missing if all addresses have changed. Only connections change here, never the replicated list.
type routes struct {
	server    *etcdserver.EtcdServer
	transport rafthttp.Transporter
	diverted  map[types.ID]bool
}

func newRoutes(server *etcdserver.EtcdServer) routes {
	// etcd does not export its transport. If an update renames the field, no member starts in any test.
	field := reflect.ValueOf(server).Elem().FieldByName("r").FieldByName("transport")
	transport := reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().Interface().(rafthttp.Transporter)
	return routes{server, transport, map[types.ID]bool{}}
}

// needed reports whether follow could change anything.
func (r routes) needed() bool { return r.server.Lead() == 0 || len(r.diverted) > 0 }

// follow uses the addresses that the supervisor has found, until it agrees with etcd's list again.
func (r routes) follow(v roster.View) {
	for _, m := range v.Members {
		id := types.ID(m.ID)
		switch listed := r.server.Cluster().Member(id); {
		case listed == nil:
		case slices.Contains(listed.PeerURLs, m.RaftURL):
			if r.diverted[id] {
				r.transport.UpdatePeer(id, listed.PeerURLs)
				delete(r.diverted, id)
			}
		case r.server.Lead() == 0:
			r.transport.UpdatePeer(id, []string{m.RaftURL})
			r.diverted[id] = true
		}
	}
}

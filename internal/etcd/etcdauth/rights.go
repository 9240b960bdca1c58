// Package etcdauth keeps the users and roles by which etcd holds the parts of Redoubt apart. etcd
// knows a client by the common name of its certificate:
//
//	root, redoubt-control          everything
//	redoubt-node:<cluster>:<made>  /redoubt/<cluster>/
//	redoubt-relay                  reads endpoints, and who leads and serves each cluster; writes relays/
//	redoubt-host:<host>            as a relay; reads that host's assignments, writes its status and preflights
//	redoubt-host                   the same for all hosts
//
// All of them read the registry of etcd clusters, which only the first two may write. Mirror gives an
// additional etcd the same users.
//
// Everything may be repeated, and changes only what is not as it should be: each change makes etcd
// turn away the requests that are under way, which its clients then send again.
// None of it has any effect before Enable.
package etcdauth

import (
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// Names of users. Each but Control has a role of the same name.
const (
	Root    = "root"
	Control = "redoubt-control"
	Relay   = "redoubt-relay"
	AnyHost = "redoubt-host"
)

// anyNode begins the names of the clusters' users.
const anyNode = "redoubt-node"

// Host is the user of one host's agent.
func Host(id string) string { return AnyHost + ":" + id }

// IsHost reports whether the agent of a host can work as this user.
func IsHost(user, id string) bool { return user == AnyHost || user == Host(id) }

// Cluster is a cluster, and not a later one of its name.
type Cluster struct {
	Name    string
	Created time.Time
	Shards  int
}

// User is that of the cluster's nodes. Certificates outlive a cluster, and must be of no use in the
// next one of the same name.
func (c Cluster) User() string {
	return anyNode + ":" + c.Name + ":" + strconv.FormatInt(c.Created.UnixMilli(), 36)
}

func (c Cluster) prefix() string { return etcdkeys.Cluster(c.Name) }

// right is to one key, or to all below one that ends with a slash.
type right struct {
	key  string
	kind clientv3.PermissionType
}

func reads(key string) right  { return right{key, clientv3.PermissionType(clientv3.PermRead)} }
func writes(key string) right { return right{key, clientv3.PermissionType(clientv3.PermReadWrite)} }

func (r right) end() string {
	if strings.HasSuffix(r.key, "/") {
		return clientv3.GetPrefixRangeEnd(r.key)
	}
	return ""
}

// hostRights are those of one host's agent; with "", of any.
func hostRights(id string) []right {
	folder := id
	if id != "" {
		folder += "/"
	}
	return []right{
		writes(etcdkeys.ControlHosts + id), reads(etcdkeys.ControlAssigned + folder), writes(etcdkeys.ControlStatus + folder),
		writes(etcdkeys.ControlPreflight + folder),
	}
}

// relayRights are what it takes to lead clients to a cluster: neither its log nor its users.
func (c Cluster) relayRights() []right {
	all := []right{reads(c.prefix() + etcdkeys.Nodes), reads(c.prefix() + etcdkeys.Placement), writes(c.prefix() + etcdkeys.Relays)}
	for i := range c.Shards {
		for _, key := range []string{etcdkeys.ShardLeader, etcdkeys.ShardRenewed, etcdkeys.ShardSealed} {
			all = append(all, reads(etcdkeys.Shard(c.Name, i)+key))
		}
	}
	return all
}

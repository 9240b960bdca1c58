package probe

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"net"
	"slices"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/relay/observer"
)

const etcdTimeout = 2 * time.Second

// targets are what a cluster's clients are told.
type targets struct {
	serves    bool // it has been created, and is not being deleted
	status    spec.ClusterStatus
	roots     *x509.CertPool             // nil: no TLS
	primaries map[int]etcdfence.NodeInfo // by shard; the zero value if it has none
}

func readTargets(ctx context.Context, etcd *clientv3.Client, name string) (t targets, _ error) {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	r, err := store.Attach(etcd, store.Options{}).Clusters.Get(ctx, name)
	if err != nil {
		return t, err
	}
	_ = json.Unmarshal(r.Status, &t.status) // a new cluster has none
	if t.serves = t.status.ObservedVersion > 0 && r.Deleting == nil; !t.serves {
		return t, nil
	}
	if r.Spec.TLSEnabled {
		t.roots = x509.NewCertPool()
		t.roots.AppendCertsFromPEM([]byte(t.status.CACertificate)) // with an unreadable one, clients trust nothing either
	}
	t.primaries, err = readPrimaries(ctx, etcd, name)
	return t, err
}

func readPrimaries(ctx context.Context, etcd *clientv3.Client, name string) (map[int]etcdfence.NodeInfo, error) {
	cluster := etcdfence.OpenCluster(etcd, name, etcdfence.Options{})
	topology, err := cluster.Topology(ctx)
	if err != nil {
		return nil, err
	}
	nodes, err := cluster.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	primaries := map[int]etcdfence.NodeInfo{}
	for _, shard := range topology.Members() {
		claims := slices.DeleteFunc(slices.Clone(nodes), func(n etcdfence.NodeInfo) bool { return n.Shard != shard || n.Role != "primary" })
		if len(claims) > 1 { // a dead primary stays registered for a few seconds
			state, err := etcdfence.Open(etcd, name, shard, etcdfence.Options{}).State(ctx)
			if err != nil {
				return nil, err
			}
			claims = slices.DeleteFunc(claims, func(n etcdfence.NodeInfo) bool { return state.Leader == nil || n.ID != state.Leader.NodeID })
		}
		// A shard that a resharding adds or removes is without nodes for a while, and then has no clients either.
		if len(claims) > 0 || topology.Shard(shard).State == etcdfence.Active {
			primaries[shard] = cmp.Or(claims...)
		}
	}
	return primaries, nil
}

// endpoint returns the endpoint on one machine. A name that all machines share is only checked in the certificate,
// because a server may be unable to resolve or reach it.
func (t targets) endpoint(e fleet.Endpoint, machine string) observer.ProbeTarget {
	to := observer.ProbeTarget{Addr: net.JoinHostPort(machine, strconv.Itoa(e.Port())), Roots: t.roots, Name: machine}
	if told := t.status.ClusterEndpoint; told.Port == e.Port() && len(t.status.EndpointHosts) == 0 {
		to.Name = told.Address
	}
	return to
}

// node returns the port to which cluster clients, Sentinel clients and sidecars are sent.
func (t targets) node(n etcdfence.NodeInfo) observer.ProbeTarget {
	to := observer.ProbeTarget{Addr: n.Address, Key: n.Key, Roots: t.roots}
	if t.roots != nil {
		to.Addr = cmp.Or(n.TLSAddress, n.Address)
		to.Name, _, _ = net.SplitHostPort(to.Addr) // dialing reports a malformed address
	}
	return to
}

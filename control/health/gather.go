package health

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/issuerkeys"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/scrub"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

const (
	// GatherTimeout bounds Gather.
	GatherTimeout  = 12 * time.Second
	clustersAtOnce = 16
	// A shard has no primary for a moment of each planned failover. Gather looks again during its first handoverTime.
	handoverTime = 2 * time.Second
	handoverPoll = 250 * time.Millisecond
	// candidatesPrefix has a key for each running control plane, of which the oldest is elected.
	candidatesPrefix = etcdkeys.ControlCandidates
)

// Gather reads the facts of the managed clusters, or only of the one that is named. observerOf is not called
// concurrently, and the observers stay the caller's to close.
func Gather(ctx context.Context, etcd *clientv3.Client, only string, observerOf func(cluster string) *observer.Observer) *Fleet {
	ctx, cancel := context.WithTimeout(ctx, GatherTimeout)
	defer cancel()
	f, err := readFleet(ctx, etcd)
	if err != nil {
		return &Fleet{Err: err}
	}
	f.Clusters = slices.DeleteFunc(f.Clusters, func(c Cluster) bool { return only != "" && c.Spec.Name != only })
	settled := time.Now().Add(handoverTime)
	var reads errgroup.Group
	reads.SetLimit(clustersAtOnce)
	for i := range f.Clusters {
		if c := &f.Clusters[i]; c.ShouldServe() {
			o := observerOf(c.Spec.Name)
			reads.Go(func() error {
				c.Err = c.readLive(ctx, etcd, o, settled)
				return nil
			})
		}
	}
	_ = reads.Wait() // each cluster has its own error
	if slices.ContainsFunc(f.Clusters, Cluster.lacksNodes) {
		f.catchUp(ctx, etcd)
	}
	return f
}

// catchUp adds the steps that the control plane has taken while the nodes were being asked.
func (f *Fleet) catchUp(ctx context.Context, etcd *clientv3.Client) {
	later, err := readFleet(ctx, etcd)
	if err != nil {
		return // the first reading stands
	}
	for i, c := range f.Clusters {
		if at := slices.IndexFunc(later.Clusters, func(l Cluster) bool { return l.Spec.Name == c.Spec.Name }); at >= 0 {
			f.Clusters[i].addSteps(later.Clusters[at])
		}
	}
}

// GatherNodes is Gather without the nodes' answers and the reports of jobs. It is enough for [Fragility].
func GatherNodes(ctx context.Context, etcd *clientv3.Client) *Fleet {
	f, err := readFleet(ctx, etcd)
	if err != nil {
		return &Fleet{Err: err}
	}

	var reads errgroup.Group
	reads.SetLimit(clustersAtOnce)
	for i := range f.Clusters {
		c := &f.Clusters[i]
		if !c.ShouldServe() {
			continue
		}
		reads.Go(func() error {
			var nodes []etcdfence.NodeInfo
			c.Live, nodes, c.Err = admin.Open(clusterlog.Open(etcd, nil, nil, c.Spec.Name, nil)).Overview(ctx)
			for _, n := range nodes {
				c.Nodes = append(c.Nodes, Node{NodeInfo: n})
			}
			return nil
		})
	}
	_ = reads.Wait() // each cluster has its own error
	return f
}

func readFleet(ctx context.Context, etcd *clientv3.Client) (*Fleet, error) {
	resources := store.Attach(etcd, store.Options{})
	clusters, err := resources.Clusters.All(ctx)
	if err != nil {
		return nil, err
	}
	snapshots, err := resources.Snapshots.All(ctx)
	if err != nil {
		return nil, err
	}
	hosts, err := fleet.Open(etcd, fleet.Options{}).Overview(ctx)
	if err != nil {
		return nil, err
	}
	candidates, err := etcd.Get(ctx, candidatesPrefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return nil, err
	}
	acls, err := readACLs(ctx, resources)
	if err != nil {
		return nil, err
	}
	backups := map[string][]spec.SnapshotStatus{}
	for _, s := range snapshots {
		var status spec.SnapshotStatus
		if json.Unmarshal(s.Status, &status) == nil && s.Deleting == nil {
			backups[s.Spec.ClusterName] = append(backups[s.Spec.ClusterName], status)
		}
	}
	f := &Fleet{Elected: candidates.Count > 0, Hosts: hosts.Hosts}
	if f.Control, err = ReadControlFindings(ctx, etcd); err != nil {
		return nil, err
	}
	for _, r := range clusters {
		name := r.Spec.Name
		c := Cluster{Spec: r.Spec, Created: r.Created, Deleting: r.Deleting != nil, Backups: backups[name], Certificates: certificatesOf(name, hosts)}
		c.Version, c.Updated, c.Processes = r.Version, r.Updated, processesOf(name, hosts)
		c.LockedACL, c.TokenUsers = acls[r.Spec.ACLName].locked, acls[r.Spec.ACLName].tokens
		c.CAExpiry = signerExpiry(hosts.Endpoints[name].TLS)
		_ = json.Unmarshal(r.Status, &c.Status) // a new cluster has none
		f.Clusters = append(f.Clusters, c)
	}
	return f, nil
}

// signerExpiry returns when the CA that has signed a certificate expires. certificatesOf reports what cannot be parsed.
func signerExpiry(tls *fleet.TLS) time.Time {
	if tls == nil {
		return time.Time{}
	}
	chain, _ := pki.ParseCertificates([]byte(tls.Certificate))
	authorities, _ := pki.ParseCertificates([]byte(tls.CA))
	for _, ca := range authorities {
		if len(chain) > 0 && chain[0].CheckSignatureFrom(ca) == nil {
			return ca.NotAfter
		}
	}
	return time.Time{}
}

// certificatesOf returns the certificates that the control plane has issued for a cluster.
func certificatesOf(cluster string, hosts fleet.Overview) (all []Certificate) {
	issued := map[string]*fleet.TLS{"the endpoint's certificate": hosts.Endpoints[cluster].TLS}
	unattended := map[string]string{}
	for host, assigned := range hosts.Assigned {
		for node, a := range assigned {
			if a.Cluster == cluster && a.Goal == fleet.Run {
				own, etcd := "the certificate of "+node, "the etcd certificate of "+node
				issued[own], issued[etcd] = a.TLS, a.Etcd
				if _, up := hosts.Hosts[host]; !up {
					unattended[own], unattended[etcd] = node, node
				}
			}
		}
	}
	add := func(name, text string, authorities bool) {
		parsed, err := pki.ParseCertificates([]byte(text))
		c := Certificate{Of: name, Err: err, Authorities: authorities, Unattended: unattended[name]}
		for _, one := range parsed {
			c.All = append(c.All, Validity{From: one.NotBefore, Until: one.NotAfter})
		}
		all = append(all, c)
	}
	for _, name := range slices.Sorted(maps.Keys(issued)) {
		if tls := issued[name]; tls != nil {
			add(name, tls.Certificate, false)
		}
	}
	if tls := hosts.Endpoints[cluster].TLS; tls != nil {
		add("the cluster's CA", tls.CA, true)
	}
	return all
}

func (c *Cluster) readLive(ctx context.Context, etcd *clientv3.Client, o *observer.Observer, settled time.Time) error {
	cluster := admin.Open(clusterlog.Open(etcd, nil, nil, c.Spec.Name, nil))
	live, nodes, err := cluster.Overview(ctx)
	for err == nil && betweenPrimaries(live, nodes) && time.Now().Before(settled) && backoff.Sleep(ctx, handoverPoll) == nil {
		live, nodes, err = cluster.Overview(ctx)
	}
	if err != nil {
		return err
	}
	return c.ReadReports(ctx, cluster, o, live, nodes)
}

// ReadReports sets Live, and the facts that come from the nodes and from their reports in etcd.
func (c *Cluster) ReadReports(ctx context.Context, cluster admin.Cluster, o *observer.Observer, live *admin.Status, nodes []etcdfence.NodeInfo) (err error) {
	etcd := cluster.Etcd
	for i := range live.Shards {
		if shard := &live.Shards[i]; shard.EtcdError == "" {
			if shard.Memory, err = cluster.Shard(shard.Shard).MemoryStatus(ctx, nodes); err != nil {
				return err
			}
		}
	}
	scrubs, err := scrub.Read(ctx, etcd, c.Spec.Name)
	if err != nil {
		return err
	}
	if c.Mirrors, err = mirror.Statuses(ctx, etcd, c.Spec.Name); err != nil {
		return err
	}
	if c.Standby, err = pairstore.Findings(ctx, etcd, c.Spec.Name); err != nil {
		return err
	}
	if c.inheritsUsers() {
		c.Users, err = ReadUsers(ctx, etcd, c.Spec.Name)
		if err != nil {
			return err
		}
	}
	if c.TokenUsers || c.Status.Region != nil || c.Spec.Drill { // the latter two may have users that are not in the ACL
		c.IssuerKeys, err = issuerkeys.RecordsOf(ctx, etcd, c.Spec.Name)
		if err != nil {
			return err
		}
	}
	unchanged := func(h level.Hold) level.Hold { return h } // so nothing is written
	if c.Hold, err = etcdfence.OpenCluster(etcd, c.Spec.Name, etcdfence.Options{}).UpdateHold(ctx, unchanged); err != nil && !errors.Is(err, wal.ErrCorrupt) {
		return err // a damaged hold finalizes nothing
	}
	c.Live, c.Scrubs, c.Asked = live, scrubs.Shards, time.Now()
	for i, answer := range o.Vitals(ctx, nodes) {
		c.Nodes = append(c.Nodes, Node{nodes[i], answer})
	}
	c.Answered = time.Now()
	return nil
}

package issuerkeys

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

const (
	recordsPrefix  = etcdkeys.ControlIssuerKeys
	issuersPrefix  = etcdkeys.ControlIssuers
	clustersPrefix = etcdkeys.ControlClusters
)

func usersPrefix(cluster string) string    { return etcdkeys.Cluster(cluster) + etcdkeys.Users }
func copiesPrefix(cluster string) string   { return etcdkeys.Cluster(cluster) + etcdkeys.IssuerKeys }
func requestsPrefix(cluster string) string { return etcdkeys.Cluster(cluster) + etcdkeys.KeyRequests }

var errDeposed = errors.New("this control plane is no longer the leader")

// Records returns the control plane's records, by idtoken.Issuer.ID.
func Records(ctx context.Context, etcd clientv3.KV) (map[string]idtoken.Record, error) {
	return readRecords(ctx, etcd, recordsPrefix)
}

// RecordsOf returns the records that a cluster's nodes have.
func RecordsOf(ctx context.Context, etcd clientv3.KV, cluster string) (map[string]idtoken.Record, error) {
	return readRecords(ctx, etcd, copiesPrefix(cluster))
}

func readRecords(ctx context.Context, etcd clientv3.KV, prefix string) (map[string]idtoken.Record, error) {
	resp, err := etcd.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return nil, fmt.Errorf("read the keys of issuers: %w", err)
	}
	records := map[string]idtoken.Record{}
	for id, value := range valuesOf(prefix, resp.Kvs) {
		records[id] = idtoken.DecodeRecord([]byte(value))
	}
	return records, nil
}

func valuesOf(prefix string, kvs []*mvccpb.KeyValue) map[string]string {
	values := map[string]string{}
	for _, kv := range kvs {
		values[strings.TrimPrefix(string(kv.Key), prefix)] = string(kv.Value)
	}
	return values
}

// readFacts also returns a revision after which a watch misses no change.
func readFacts(ctx context.Context, etcd clientv3.KV, resources *store.Store) (_ facts, revision int64, _ error) {
	resp, err := etcd.Txn(ctx).Then(
		clientv3.OpGet(recordsPrefix, clientv3.WithPrefix()),
		clientv3.OpGet(clustersPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly()),
	).Commit()
	if err != nil {
		return facts{}, 0, err
	}
	f := facts{records: valuesOf(recordsPrefix, resp.Responses[0].GetResponseRange().Kvs), clusters: map[string]clusterFacts{}}

	issuers, err := resources.Issuers.All(ctx)
	if err != nil {
		return f, 0, err
	}
	for _, issuer := range issuers {
		f.registered = append(f.registered, issuer.Spec.Source())
	}

	for name := range valuesOf(clustersPrefix, resp.Responses[1].GetResponseRange().Kvs) {
		f.clusters[name], err = readCluster(ctx, etcd, name)
		if err != nil {
			return f, 0, err
		}
	}
	return f, resp.Header.Revision, nil
}

func readCluster(ctx context.Context, etcd clientv3.KV, name string) (c clusterFacts, _ error) {
	resp, err := etcd.Txn(ctx).Then(
		clientv3.OpGet(usersPrefix(name), clientv3.WithPrefix()),
		clientv3.OpGet(copiesPrefix(name), clientv3.WithPrefix()),
		clientv3.OpGet(requestsPrefix(name), clientv3.WithPrefix()),
	).Commit()
	if err != nil {
		return c, err
	}

	for _, user := range resp.Responses[0].GetResponseRange().Kvs {
		if trust := idtoken.TrustOf(string(user.Value)); trust != nil {
			c.issuers = append(c.issuers, trust.Issuer)
		}
	}
	c.copies = valuesOf(copiesPrefix(name), resp.Responses[1].GetResponseRange().Kvs)
	c.requests = slices.Sorted(maps.Keys(valuesOf(requestsPrefix(name), resp.Responses[2].GetResponseRange().Kvs)))
	return c, nil
}

// commit makes a write while leader holds.
func commit(ctx context.Context, etcd clientv3.KV, leader clientv3.Cmp, w write) error {
	op := clientv3.OpPut(w.key, w.value)
	switch {
	case w.value == "":
		op = clientv3.OpDelete(w.key)
	case w.cluster != "":
		// The cluster may have been deleted since it was read, and must leave no key behind.
		hasUsers := clientv3.Compare(clientv3.CreateRevision(usersPrefix(w.cluster)), ">", 0).WithPrefix()
		op = clientv3.OpTxn([]clientv3.Cmp{hasUsers}, []clientv3.Op{op}, nil)
	}

	resp, err := etcd.Txn(ctx).If(leader).Then(op).Commit()
	if err == nil && !resp.Succeeded {
		return errDeposed
	}
	return err
}

// watchFacts closes changed when the facts may have changed after a revision. stop ends its goroutines.
func watchFacts(ctx context.Context, etcd clientv3.Watcher, f facts, revision int64) (changed <-chan struct{}, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watch := func(prefix string, matters func(*clientv3.Event) bool) {
		watching.Go(func() {
			defer cancel() // also if the watch fails
			for resp := range etcd.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(revision+1)) {
				if slices.ContainsFunc(resp.Events, matters) {
					return
				}
			}
		})
	}

	always := func(*clientv3.Event) bool { return true }
	watch(issuersPrefix, always)
	watch(clustersPrefix, (*clientv3.Event).IsCreate)
	for name := range f.clusters {
		watch(usersPrefix(name), always)
		watch(requestsPrefix(name), func(ev *clientv3.Event) bool { return ev.Type == clientv3.EventTypePut })
	}
	return ctx.Done(), func() {
		cancel()
		watching.Wait()
	}
}

package store

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// ImportsPrefix has each cluster's import. It is no part of the cluster's resource, which an older
// control plane would write back without it.
const ImportsPrefix = etcdkeys.ControlImports

// Import is a cluster's import from running servers, as it is kept.
type Import struct {
	wire.Import
	// ClusterCreated tells its cluster from another one of the same name.
	ClusterCreated time.Time `json:"cluster_created"`
	// Order counts the requests after which whoever carries it out must begin again.
	Order int64       `json:"order"`
	Login ImportLogin `json:"login,omitzero"`
	// Begun: the cluster was closed for it. From then on it is only ever resumed.
	Begun bool `json:"begun,omitempty"`
	// SwitchAsked is when the last switch was.
	SwitchAsked    time.Time `json:"switch_asked,omitzero"`
	WritersStopped bool      `json:"writers_stopped,omitempty"`
	// InDoubt: a switch was begun, and may have opened the cluster.
	InDoubt bool `json:"in_doubt,omitempty"`
}

// ImportLogin is how the sources are logged in to.
type ImportLogin struct {
	CACertificate     string `json:"ca_certificate,omitempty"`
	ClientCertificate string `json:"client_certificate,omitempty"`
	// WrappedBy is the key that has wrapped Password and ClientKey; "": they are plain.
	WrappedBy string      `json:"wrapped_by,omitempty"`
	Password  wire.Secret `json:"password,omitempty"`
	ClientKey wire.Secret `json:"client_key,omitempty"`
}

// ImportRevisions has, by cluster, a number that changes with its import.
func (s *Store) ImportRevisions(ctx context.Context) (map[string]int64, error) {
	resp, err := s.etcd.Get(ctx, ImportsPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return nil, fmt.Errorf("list imports: %w", err)
	}
	all := map[string]int64{}
	for _, kv := range resp.Kvs {
		all[strings.TrimPrefix(string(kv.Key), ImportsPrefix)] = kv.ModRevision
	}
	return all, nil
}

// ChangeImport has change alter a cluster's import, which has no Phase if there is none, and stores
// that together with the event that change returns, if any. What stays the same is only read. change
// may be called again. f is nil for others than the elected control plane.
//
// A cluster that is gone (ErrNotFound) or being deleted (DeletingError) has no import.
func (s *Store) ChangeImport(ctx context.Context, f *Fence, cluster string, change func(*Import) (*wire.Event, error)) (*Import, error) {
	var next Import
	err := retry(ctx, func() (bool, error) {
		was, cmps, err := s.readImport(ctx, cluster)
		if err != nil {
			return false, err
		}
		next = was
		event, err := change(&next)
		if err != nil || same(was, next) {
			return true, err
		}
		next.Updated = s.time()
		ops := []clientv3.Op{put(ImportsPrefix+cluster, next)}
		if event != nil {
			event.ID, event.Time, event.Resource = newID(), next.Updated, s.Clusters.ref(cluster)
			ops = append(ops, put(s.Events.key(event.ID), event))
			defer s.Events.trim(ctx)
		}
		if f != nil {
			return s.fenced(ctx, *f, cmps, ops...)
		}
		resp, err := s.etcd.Txn(ctx).If(cmps...).Then(ops...).Commit()
		return err == nil && resp.Succeeded, err
	})
	if err != nil {
		return nil, err
	}
	return &next, nil
}

// readImport also returns the comparisons that say that all is still as it was read.
func (s *Store) readImport(ctx context.Context, cluster string) (i Import, _ []clientv3.Cmp, _ error) {
	c, clusterMod, err := s.Clusters.get(ctx, cluster)
	if err == nil {
		err = s.Clusters.deleting(c, cluster)
	}
	if err != nil {
		return i, nil, err
	}
	key, mod := ImportsPrefix+cluster, int64(0)
	resp, err := s.etcd.Get(ctx, key)
	if err == nil && len(resp.Kvs) > 0 {
		mod, err = resp.Kvs[0].ModRevision, json.Unmarshal(resp.Kvs[0].Value, &i)
	}
	if err != nil {
		return i, nil, fmt.Errorf("read the import of %s: %w", cluster, err)
	}
	if !i.ClusterCreated.Equal(c.Created) {
		i = Import{Import: wire.Import{Cluster: cluster}, ClusterCreated: c.Created}
	}
	return i, []clientv3.Cmp{unchanged(key, mod), unchanged(s.Clusters.key(cluster), clusterMod)}, nil
}

// DropImport removes an import whose cluster an older control plane has deleted, if it still has a revision.
func (s *Store) DropImport(ctx context.Context, f Fence, cluster string, revision int64) error {
	_, err := s.fenced(ctx, f, []clientv3.Cmp{unchanged(ImportsPrefix+cluster, revision)}, clientv3.OpDelete(ImportsPrefix+cluster))
	return err
}

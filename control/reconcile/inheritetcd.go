package reconcile

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

const inheritanceVersion = 1

// storedInheritance is the value of inheritanceKey.
type storedInheritance struct {
	Version int `json:"version"`
	Inheritance
}

func inheritanceKey(cluster string) string { return etcdkeys.Cluster(cluster) + etcdkeys.Inherited }

var errRoleChanged = errors.New("the cluster's role between the regions, or what it inherits, has just changed")

var _ Heir = EtcdShards{}

// While implements Heir.
func (s EtcdShards) While(conditions []clientv3.Cmp) Heir {
	s.conditions = &conditions
	return s
}

// Inherited implements Heir.
func (s EtcdShards) Inherited(ctx context.Context, cluster string) (h Inheritance, keys map[string]string, err error) {
	resp, err := s.Client.Get(ctx, inheritanceKey(cluster))
	if err == nil && len(resp.Kvs) > 0 {
		h, err = decodeInheritance(resp.Kvs[0].Value)
		h.revision = resp.Kvs[0].ModRevision
	}
	if err != nil {
		return h, nil, fmt.Errorf("read the inherited settings of %s: %w", cluster, err)
	}
	keys, err = s.readProjected(ctx, cluster)
	return h, keys, err
}

func decodeInheritance(value []byte) (Inheritance, error) {
	var stored storedInheritance
	err := json.Unmarshal(value, &stored)
	if stored.Version > inheritanceVersion {
		err = fmt.Errorf("their format version is %d: upgrade this control plane", stored.Version)
	}
	return stored.Inheritance, err
}

// SetInheritance implements Heir.
func (s EtcdShards) SetInheritance(ctx context.Context, cluster string, h Inheritance) error {
	return s.commit(ctx, []clientv3.Op{h.Put(cluster)})
}

// Put returns the operation that stores a cluster's inheritance.
func (h Inheritance) Put(cluster string) clientv3.Op {
	return clientv3.OpPut(inheritanceKey(cluster), encode(storedInheritance{inheritanceVersion, h}))
}

// Unchanged holds until the inheritance that Inherited has returned is replaced. Both the reconciler and the API write it.
func (h Inheritance) Unchanged(cluster string) clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(inheritanceKey(cluster)), "=", h.revision)
}

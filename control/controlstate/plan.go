package controlstate

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// wanted returns the copied keys as Restore leaves them.
func (s survey) wanted() (values, error) {
	want := values{}
	maps.Copy(want, s.saved.Keys)
	// leave keeps what etcd has below a prefix.
	leave := func(prefix string) {
		want.drop(prefix)
		want.add(s.live.Keys, prefix)
	}
	leave(assignedPrefix) // Finish writes them, once the shards exist
	clusters, err := clustersIn(s.saved.Keys)
	if err != nil {
		return nil, err
	}
	for _, c := range clusters {
		leave(etcdkeys.Cluster(c.Spec.Name) + topologyKey)
		if !usersPublished(c, s.saved.Keys) {
			want.drop(etcdkeys.Cluster(c.Spec.Name) + etcdkeys.Users) // the reconciler publishes them again
		}
	}
	dropped, err := s.dropped()
	for _, c := range dropped {
		want.add(s.live.Keys, etcdkeys.Cluster(c.Spec.Name)+topologyKey) // it goes with the cluster's log, if that does
	}
	for id, token := range s.live.Keys.under(tokensPrefix) {
		if timesOf(token).Created.After(s.newest.Saved) { // the copy cannot have revoked it
			leave(tokensPrefix + id)
			leave(newTokensPrefix + id)
		}
	}
	if s.origin() == Lost {
		want.add(s.live.Keys, etcdkeys.Etcds) // registered since the loss, perhaps at new addresses
	}
	return want, err
}

// usersPublished reports whether the users that a cluster's nodes read are those of its ACL. They follow a change
// a moment later, so a copy can have a revocation in one place only.
func usersPublished(c cluster, keys values) bool {
	for resource, applied := range c.status.Applied {
		if !strings.HasPrefix(resource, wire.ParameterGroups+"/") && !timesOf(keys[controlPrefix+resource]).Updated.Equal(applied) {
			return false
		}
	}
	_, ok := c.status.Applied[wire.ACLs+"/"+c.Spec.ACLName]
	return ok
}

func (v values) drop(prefix string) {
	maps.DeleteFunc(v, func(key string, _ []byte) bool { return strings.HasPrefix(key, prefix) })
}

func (v values) add(from values, prefix string) {
	for name, value := range from.under(prefix) {
		v[prefix+name] = value
	}
}

// difference returns the operations that turn have into want, deletions first.
func difference(have, want values) (ops []clientv3.Op) {
	for _, key := range slices.Sorted(maps.Keys(have)) {
		if _, ok := want[key]; !ok {
			ops = append(ops, clientv3.OpDelete(key))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(want)) {
		if value, ok := have[key]; !ok || !bytes.Equal(value, want[key]) {
			ops = append(ops, clientv3.OpPut(key, string(want[key])))
		}
	}
	return ops
}

package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// errOvertaken reports that another process has applied a catalog meanwhile, which may be a newer one.
var errOvertaken = errors.New("another process is applying the mirror's catalog")

// writer changes etcd according to one catalog, which must be read after newWriter.
type writer struct {
	cluster *clusterlog.Cluster
	guards  []clientv3.Cmp
	number  uint64 // of the catalog

	key  string       // has the number of the last writer's catalog
	last clientv3.Cmp // holds while that is unchanged
}

func newWriter(ctx context.Context, c *clusterlog.Cluster, guards []clientv3.Cmp) (*writer, error) {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	w := &writer{cluster: c, guards: guards, key: etcdkeys.Cluster(c.Name) + etcdkeys.Catalog}
	resp, err := c.Etcd.Get(ctx, w.key)
	if err != nil {
		return nil, fmt.Errorf("read %s from etcd: %w", w.key, err)
	}
	if w.last = clientv3.Compare(clientv3.CreateRevision(w.key), "=", 0); len(resp.Kvs) > 0 {
		w.last = clientv3.Compare(clientv3.Value(w.key), "=", string(resp.Kvs[0].Value))
	}
	return w, nil
}

// commit runs one transaction, and stops the writers of earlier catalogs. Errors: etcdfence.ErrGuard, errOvertaken.
func (w *writer) commit(ctx context.Context, ops ...clientv3.Op) error {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	number := strconv.FormatUint(w.number, 10)
	change := clientv3.OpTxn([]clientv3.Cmp{w.last}, append(slices.Clip(ops), clientv3.OpPut(w.key, number)), nil)
	switch resp, err := w.cluster.Etcd.Txn(ctx).If(w.guards...).Then(change).Commit(); {
	case err != nil:
		return fmt.Errorf("apply the mirror's catalog: %w", err)
	case !resp.Succeeded:
		return fmt.Errorf("apply the mirror's catalog: %w", etcdfence.ErrGuard)
	case !resp.Responses[0].GetResponseTxn().Succeeded:
		return errOvertaken
	}
	w.last = clientv3.Compare(clientv3.Value(w.key), "=", number)
	return nil
}

// applySettings is putSettings for a standby, which does not take a source without users for their deletion.
func (w *writer) applySettings(ctx context.Context, c *Catalog) error {
	if c.UsersUnknown && !hasUsers(c.Settings) {
		if have, err := readSettings(ctx, w.cluster); err != nil || hasUsers(have) {
			return err
		}
	}
	return w.putSettings(ctx, c.Settings)
}

// putSettings makes etcd's users, ACLs and parameters equal to want.
func (w *writer) putSettings(ctx context.Context, want map[string]string) error {
	if err := w.commit(ctx); err != nil {
		return err
	}
	have, err := readSettings(ctx, w.cluster)
	for ops := difference(etcdkeys.Cluster(w.cluster.Name), have, want); err == nil && len(ops) > 0; {
		n := 0
		for size := 0; n < min(len(ops), maxOps) && size < maxBytes; n++ {
			size += len(ops[n].ValueBytes())
		}
		err, ops = w.commit(ctx, ops[:n]...), ops[n:]
	}
	return err
}

// difference returns the operations that turn have into want, deletions first. It ignores keys that are no settings.
func difference(prefix string, have, want map[string]string) (ops []clientv3.Op) {
	for _, key := range slices.Sorted(maps.Keys(have)) {
		if _, ok := want[key]; !ok {
			ops = append(ops, clientv3.OpDelete(prefix+key))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(want)) {
		folder, _, ok := strings.Cut(key, "/")
		if value, had := have[key]; ok && slices.Contains(settingFolders, folder+"/") && (!had || value != want[key]) {
			ops = append(ops, clientv3.OpPut(prefix+key, want[key]))
		}
	}
	return ops
}

package etcdfence

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdlist"
)

// watchFolder calls fn with the values of all keys of a cluster that begin with prefix, by
// what follows it, now and after each change, until ctx ends. It survives etcd being
// away. fn may keep the map, but not change it.
func (c *conn) watchFolder(ctx context.Context, prefix string, fn func(map[string]string)) error {
	return c.keepCurrent(ctx, &folderView{c: c, prefix: prefix, fn: fn}, prefix, clientv3.WithPrefix())
}

// watchShardFolder is watchFolder for a folder with a key per shard.
func (c *conn) watchShardFolder(ctx context.Context, prefix string, fn func(map[string]string)) error {
	return c.keepCurrent(ctx, &folderView{c: c, prefix: prefix, fn: fn, perShard: true}, prefix, clientv3.WithPrefix())
}

// watchSettings is watchFolder for users or parameters. If etcd loses the whole folder, as opposed to a client deleting
// it, fn is not called until it has a key again. Shards in other etcd clusters still serve with those settings.
func (c *conn) watchSettings(ctx context.Context, prefix string, fn func(map[string]string)) error {
	v := &folderView{c: c, prefix: prefix}
	v.fn = func(values map[string]string) {
		if len(values) == 0 && v.wentBack {
			c.log.Warn("etcd has lost these settings; keeping the last known ones until any is stored again", "prefix", prefix)
			return
		}
		fn(values)
	}
	return c.keepCurrent(ctx, v, prefix, clientv3.WithPrefix())
}

// readFolder returns the values of all keys that begin with prefix, by what follows it.
func (c *conn) readFolder(ctx context.Context, prefix string) (map[string]string, error) {
	v := folderView{c: c, prefix: prefix, fn: func(map[string]string) {}}
	_, err := v.Sync(ctx)
	return v.values, err
}

func folderOf(prefix string, kvs []*mvccpb.KeyValue) map[string]string {
	values := make(map[string]string, len(kvs))
	for _, kv := range kvs {
		values[strings.TrimPrefix(string(kv.Key), prefix)] = string(kv.Value)
	}
	return values
}

// folderView is the view behind watchFolder.
type folderView struct {
	c        *conn
	prefix   string
	fn       func(map[string]string)
	perShard bool

	known  etcdlist.Listing // of values, if they are of several shards
	values map[string]string
	told   map[string]string

	rev      int64 // of values
	wentBack bool  // rev is below that of the previous values: etcd was replaced or restored
}

func (v *folderView) Sync(ctx context.Context) (int64, error) {
	l, changed, err := v.known.Refresh(ctx, v.c.readIf, v.prefix)
	if err != nil {
		return 0, fmt.Errorf("list %s: %w", v.prefix, err)
	}
	v.rev, v.wentBack = l.Revision, l.Revision < v.rev
	if !changed {
		return l.Revision, nil
	}
	v.values, v.known = folderOf(v.prefix, l.KVs), etcdlist.Listing{}
	if v.perShard && len(l.KVs) > 1 {
		v.known = l
	}
	v.tell()
	return l.Revision, nil
}

func (v *folderView) Apply(_ context.Context, events []*clientv3.Event, last bool) error {
	v.known = etcdlist.Listing{} // a watch can have skipped other events if etcd was restored
	for _, ev := range events {
		v.rev, v.wentBack = ev.Kv.ModRevision, false
		if ev.Type == clientv3.EventTypePut {
			v.values[v.name(ev.Kv.Key)] = string(ev.Kv.Value)
		} else {
			delete(v.values, v.name(ev.Kv.Key))
		}
	}
	if last {
		v.tell()
	}
	return nil
}

func (v *folderView) name(key []byte) string { return strings.TrimPrefix(string(key), v.prefix) }

// tell calls fn when there is something new.
func (v *folderView) tell() {
	if v.told != nil && maps.Equal(v.values, v.told) {
		return
	}
	v.told = maps.Clone(v.values)
	v.fn(v.told)
}

package mirror

import (
	"bytes"
	"context"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/storage/clusterlog"
)

func clusterPrefix(cluster string) string { return "/redoubt/" + cluster + "/" }

// settingFolders are the folders in a cluster's part of etcd that are mirrored.
var settingFolders = []string{"acls/", "parameters/", "users/"}

// readSettings reads them at one revision. The result is not nil.
func readSettings(ctx context.Context, c *clusterlog.Cluster) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	var ops []clientv3.Op
	for _, folder := range settingFolders {
		ops = append(ops, clientv3.OpGet(clusterPrefix(c.Name)+folder, clientv3.WithPrefix()))
	}
	resp, err := c.Etcd.Txn(ctx).Then(ops...).Commit()
	if err != nil {
		return nil, fmt.Errorf("read the users and parameters from etcd: %w", err)
	}
	values := map[string]string{}
	for _, r := range resp.Responses {
		for _, kv := range r.GetResponseRange().Kvs {
			values[strings.TrimPrefix(string(kv.Key), clusterPrefix(c.Name))] = string(kv.Value)
		}
	}
	return values, nil
}

// copySettings replaces the catalog's Content as a whole, so a removal is copied like any other change.
func (d *destination) copySettings(ctx context.Context) error {
	encrypt := d.Source.Keys.MasterKey() != ""
	return d.update(ctx, catalogAge, func(c *Catalog) (err error) {
		var now Content
		if now.Settings, err = readSettings(ctx, d.Source); err == nil && d.Extra != nil {
			now.Extra, err = d.Extra(ctx)
		}
		if err != nil {
			return err
		}
		if was, err := c.decrypted(ctx, d.Source.Keys); err == nil && bytes.Equal(encode(was.Content), encode(now)) {
			return nil
		}
		if c.Content, c.Encrypted = now, nil; encrypt {
			return d.encrypt(ctx, c)
		}
		return nil
	})
}

// encrypt hides the Content, if the cluster has a data key.
func (d *destination) encrypt(ctx context.Context, c *Catalog) (err error) {
	ring := d.Source.Keys.Shard(0)
	if err := ring.Refresh(ctx); err != nil || ring.Held().Generation == 0 {
		return err
	}
	if c.Encrypted, err = ring.Encrypt(contentPurpose, encode(c.Content)); err != nil {
		return err
	}
	c.Content = Content{}
	return d.copyKeys(ctx, 0) // if that appends a catalog, the caller's update is repeated
}

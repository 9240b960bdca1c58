package mirror

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// settingFolders are the folders in a cluster's part of etcd that are mirrored.
var settingFolders = []string{etcdkeys.ACLs, etcdkeys.Parameters, etcdkeys.Users}

// readSettings reads them at one revision. The result is not nil.
func readSettings(ctx context.Context, c *clusterlog.Cluster) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	var ops []clientv3.Op
	for _, folder := range settingFolders {
		ops = append(ops, clientv3.OpGet(etcdkeys.Cluster(c.Name)+folder, clientv3.WithPrefix()))
	}
	resp, err := c.Etcd.Txn(ctx).Then(ops...).Commit()
	if err != nil {
		return nil, fmt.Errorf("read the users and parameters from etcd: %w", err)
	}
	values := map[string]string{}
	for _, r := range resp.Responses {
		for _, kv := range r.GetResponseRange().Kvs {
			values[strings.TrimPrefix(string(kv.Key), etcdkeys.Cluster(c.Name))] = string(kv.Value)
		}
	}
	return values, nil
}

func hasUsers(settings map[string]string) bool {
	for key := range settings {
		if strings.HasPrefix(key, etcdkeys.Users) {
			return true
		}
	}
	return false
}

// readContent also identifies the source's etcd, by its claim on the bucket, which a recovery replaces.
func (d *destination) readContent(ctx context.Context) (now Content, etcd string, err error) {
	bounded, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	claim, err := d.Source.Shard(0).Fence.Claim(bounded)
	if err != nil {
		return now, "", err
	}
	if now.Settings, err = readSettings(ctx, d.Source); err == nil && d.Extra != nil {
		now.Extra, err = d.Extra(ctx)
	}
	return now, fmt.Sprintf("%.8x", sha256.Sum256([]byte(claim.Value))), err
}

// trackUsers records where the users come from. It returns false if the source has lost them together with its etcd.
func (c *Catalog) trackUsers(settings map[string]string, etcd string) bool {
	switch {
	case hasUsers(settings):
		c.UsersFrom, c.UsersUnknown = etcd, false
	case c.UsersFrom == etcd:
		c.UsersFrom = ""
	case c.UsersFrom != "" || hasUsers(c.Settings):
		return false
	case c.Settings == nil && c.Encrypted == nil:
		c.UsersUnknown = true
	}
	return true
}

// lastPlain is the number of the last catalog with readable users, or 0.
func (c Catalog) lastPlain() uint64 {
	if hasUsers(c.Settings) {
		return c.Number
	}
	return c.PlainUpTo
}

// hidden reports whether the Content is encrypted, and enough catalogs have followed a plain one to have it pruned.
func (c Catalog) hidden() bool {
	return c.Encrypted != nil && (c.PlainUpTo == 0 || c.Number >= c.PlainUpTo+2*keptNumbers)
}

// copySettings replaces the catalog's Content as a whole, so a removal is copied like any other change.
func (d *destination) copySettings(ctx context.Context) error {
	encrypt := d.Source.Keys.MasterKey() != ""
	return d.update(ctx, catalogAge, func(c *Catalog) error {
		now, etcd, err := d.readContent(ctx)
		if err != nil {
			return err
		}
		if !c.trackUsers(now.Settings, etcd) {
			if !d.usersLost.Swap(true) {
				d.log.Warn("the recovered cluster has no users; the mirror keeps the earlier users and parameters until it has some")
			}
			return nil
		}
		settled := c.Encrypted == nil
		if encrypt {
			settled = c.hidden() || time.Since(time.Unix(d.keyless.Load(), 0)) < catalogAge
		}
		if was, err := c.decrypted(ctx, d.Source.Keys); settled && err == nil && bytes.Equal(encode(was.Content), encode(now)) {
			return nil
		}
		c.PlainUpTo = c.lastPlain()
		if c.Content, c.Encrypted = now, nil; encrypt {
			return d.encrypt(ctx, c)
		}
		c.PlainUpTo = 0
		d.warnIfExposed(ctx, now)
		return nil
	})
}

// warnIfExposed logs that the users of an encrypted cluster are copied in plain text.
func (d *destination) warnIfExposed(ctx context.Context, now Content) {
	if !hasUsers(now.Settings) {
		return
	}
	if key, _ := newestKey(ctx, d.Source.Store, 0); key.Generation > 0 {
		d.log.Warn("password hashes are readable in the mirror: pass --encryption-key")
	}
}

// encrypt hides the Content, if the cluster has a data key.
func (d *destination) encrypt(ctx context.Context, c *Catalog) (err error) {
	ring := d.Source.Keys.Shard(0)
	if err := ring.Refresh(ctx); err != nil {
		return err
	}
	if ring.Held().Generation == 0 {
		d.keyless.Store(time.Now().Unix())
		c.PlainUpTo = 0
		return nil
	}
	if c.Encrypted, err = ring.Encrypt(contentPurpose, encode(c.Content)); err != nil {
		return err
	}
	c.Content = Content{}
	return d.copyKeys(ctx, 0) // if that appends a catalog, the caller's update is repeated
}
